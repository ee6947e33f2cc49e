"""docs/tutorial.md, followed with fewer training steps in an empty folder, with the wheel."""

import re

import numpy as np
import pandas as pd
import pytest

from bench.arena import VIDEOS, draw
from bench.tutorial import BLOCK, TUTORIAL, follow
from lrtl.files.images import read_mask
from tests.dry_runs import dry_run
from tests.test_wheel import install_wheel

pytestmark = pytest.mark.long

BRIEF = "training: {steps: 150, decay_steps: 150}"
STUDENT = f"lrtl_self_trained: {{{BRIEF}, self_training: {{fixed_camera_steps: 450}}}}"
SHORTER = f"+datasets: {{mine: {{folder: videos, {BRIEF}}}}}\n+experiments: {{{STUDENT}}}\n"


@pytest.mark.usefixtures("dinov2_weights")
def test_the_tutorial_gives_a_row_for_each_mouse_and_gains_from_corrections(
    mirror, tmp_path, tmp_path_factory
):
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
    bodies = np.stack([ids for _, ids in draw(VIDEOS["later"])])
    before, after = (
        np.stack([read_mask(path) > 0 for path in sorted(project.glob(f"{out}/later/*.png"))])
        for out in ("out", "corrected")
    )
    scores = [(one & (bodies > 0)).sum() / (one | (bodies > 0)).sum() for one in (before, after)]
    assert scores[0] > 0.75 and scores[1] > scores[0] + 0.02, scores
    centres = np.array([[np.argwhere(ids == n).mean(0) for ids in bodies] for n in (1, 2, 3)])
    tracks = [rows for _, rows in pd.read_csv(project / "objects.csv").groupby("id")]
    assert [len(rows) for rows in tracks] == [len(bodies)] * 3
    for rows in tracks:
        distances = np.linalg.norm(centres - rows[["y", "x"]].to_numpy(), axis=2)
        assert np.median(distances, axis=1).min() < 5.5  # a body is 38 pixels long


def test_a_collection_of_the_last_section_reuses_the_network(tmp_path):
    (config,) = (body for kind, body, _ in BLOCK.findall(TUTORIAL.read_text()) if kind == "yaml")
    arena = TUTORIAL.parents[1] / "lrtl/datasets/data/arena"
    (tmp_path / "videos").symlink_to(arena)
    (tmp_path / "config.yaml").write_text(
        "preset: laptop\n" + config.replace("/data/season", str(arena))
    )
    run = dry_run(tmp_path, "season_predicted", "mine_network")
    assert run.jobs["predict"] == 2 and run.jobs["self_train"] == 1, run.text
