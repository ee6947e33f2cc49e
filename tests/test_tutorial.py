"""docs/tutorial.md, followed with fewer training steps in an empty folder, with the wheel."""

import re

import numpy as np
import pandas as pd
import pytest

from bench.arena import VIDEOS, draw, position
from bench.tutorial import BLOCK, TUTORIAL, follow
from lrtl.files.images import read_mask
from tests.dry_runs import dry_run
from tests.helpers import install_wheel

pytestmark = pytest.mark.long

BRIEF = "training: {steps: 150, decay_steps: 150}"
STUDENT = f"lrtl_self_trained: {{{BRIEF}, self_training: {{fixed_camera_steps: 450}}}}"
SHORTER = f"+datasets: {{mine: {{folder: videos, {BRIEF}}}}}\n+experiments: {{{STUDENT}}}\n"


@pytest.mark.usefixtures("dinov2_weights")
def test_the_tutorial_ends_with_the_true_paths_of_the_mice(mirror, tmp_path, tmp_path_factory):
    site = str(install_wheel(tmp_path_factory))
    variables = {"PYTHONPATH": site, "LRTL_TEST_COPY": site, "LRTL_FETCH_MIRROR": str(mirror)}
    page = re.sub(r"(?m)^\+datasets: .*\n", SHORTER, TUTORIAL.read_text())
    for step in follow(tmp_path, page, **variables):
        for line in step.shown.splitlines():  # numbers may differ between processors
            pattern = re.sub(r"\d+", r"\\d+", re.escape(line)).replace("…", ".*")
            assert re.search(pattern, step.printed), step.printed
        if step.code == "snakemake --cores 2 mine_network\n":
            lines = [line for line in step.printed.splitlines() if "% |" not in line]
            assert len(lines) <= 10, step.printed

    project = tmp_path / "project"
    masks = np.stack([read_mask(path) > 0 for path in sorted(project.glob("out/later/*.png"))])
    is_ball = np.stack([(f[..., 1] > 150) & (f[..., 0] < 100) for f, _ in draw(VIDEOS["later"])])
    assert masks[is_ball].mean() < 0.1
    table = pd.read_csv(project / "later.csv", header=[0, 1, 2, 3], index_col=0)
    found = table.to_numpy().reshape(60, 3, 3)[..., :2]
    true = np.array([[position(mouse, t) for mouse in range(3)] for t in VIDEOS["later"]])
    assert np.quantile(np.linalg.norm(found - true, axis=2), 0.9) < 10  # a body is 38 pixels long
    printed = [float(pixels) for pixels in re.findall(r"(\d+) px", step.printed)]
    lengths = np.linalg.norm(np.diff(true, axis=0), axis=2).sum(0)
    assert printed == pytest.approx(lengths, rel=0.15) and (project / "paths.png").exists()


def test_a_collection_of_the_manual_reuses_the_network(tmp_path):
    blocks = BLOCK.findall(TUTORIAL.with_name("datasets.md").read_text())
    (config,) = (body for _, body, _ in blocks if "archive:" in body)
    arena = TUTORIAL.parents[1] / "lrtl/datasets/data/arena"
    (tmp_path / "config.yaml").write_text(
        "preset: laptop\n" + re.sub(r"/data/[\w-]+", str(arena), config)
    )
    run = dry_run(tmp_path, "archive_predicted", "mine_network")
    assert run.jobs["predict"] == 2 and run.jobs["self_train"] == 1, run.text
