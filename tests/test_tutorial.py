"""The tutorial, and the page on training with fewer steps, followed with the wheel."""

import json
import os
import re
import shutil

import numpy as np
import pandas as pd
import pytest

from bench.arena import VIDEOS, draw, position
from bench.tutorial import BLOCK, TRAINING, TUTORIAL, follow
from lrtl.files.images import read_mask
from tests.dry_runs import dry_run
from tests.helpers import install_wheel

pytestmark = pytest.mark.long


def follow_training(folder, wheel, mirror, steps, fixed_camera_steps, **settings):
    """Follow the page on training with fewer steps, and other settings for both networks."""
    settings["training"] = {"steps": steps, "decay_steps": steps}
    student = settings | {"self_training": {"fixed_camera_steps": fixed_camera_steps}}
    shorter = f"+datasets: {json.dumps({'mine': {'folder': 'videos'} | settings})}\n"
    shorter += f"+experiments: {json.dumps({'lrtl_self_trained': student})}\n"
    page = re.sub(r"(?m)^\+datasets: .*\n", shorter, TRAINING.read_text())
    return follow(folder, page, **wheel, LRTL_FETCH_MIRROR=str(mirror))


@pytest.fixture(scope="module")
def wheel(tmp_path_factory):
    """The variables by which commands use the installed wheel, also in `tests/warm`."""
    site = str(install_wheel(tmp_path_factory))
    modules = os.pathsep.join([site, os.environ.get("PYTHONPATH", "")])
    return {"PYTHONPATH": modules, "LRTL_TEST_COPY": site}


def check_printed(step):
    """Find the page's lines in a step's output. Only estimates and measurements may differ."""
    for line in step.shown.splitlines():
        pattern = re.sub(r"\d+\\\.\d|\d+(?=\\ CPU)", r"[\\d.]+", re.escape(line))
        assert re.search(pattern.replace("…", ".*"), step.printed), step.printed


@pytest.mark.skipif(not shutil.which("python3.14"), reason="movement needs Python 3.14")
def test_the_tutorial_ends_with_the_true_distances_of_the_mice(tmp_path, wheel):
    for step in follow(tmp_path, TUTORIAL.read_text(), **wheel):
        check_printed(step)
    distances = pd.read_csv(tmp_path / "distances.csv", index_col=0)["cm"]
    for name, times in VIDEOS.items():
        table = pd.read_csv(tmp_path / f"poses/{name}.csv", header=[0, 1, 2, 3], index_col=0)
        found = table.to_numpy().reshape(len(times), 3, 3)[..., :2]
        true = np.array([[position(mouse, t) for mouse in range(3)] for t in times])
        assert np.quantile(np.linalg.norm(found - true, axis=2), 0.9) < 5  # a body has 38 pixels
        lengths = np.linalg.norm(np.diff(true, axis=0), axis=2).sum(0) * 40 / 320
        assert distances[name].tolist() == pytest.approx(lengths, rel=0.1)


def scores(folder):
    """Give the marked fraction of the ball, and the IoU with the mice's bodies."""
    masks = np.stack([read_mask(path) > 0 for path in sorted(folder.glob("*.png"))])
    frames, bodies = map(np.stack, zip(*draw(VIDEOS[folder.name]), strict=True))
    is_ball = (frames[..., 1] > 150) & (frames[..., 0] < 100)
    return masks[is_ball].mean(), (masks & (bodies > 0)).sum() / (masks | (bodies > 0)).sum()


@pytest.mark.usefixtures("dinov2_weights")
def test_the_commands_of_the_page_on_training_run(mirror, wheel, tmp_path):
    """After so few steps, the numbers of objects differ from the page's."""
    small = {"network": {"input_size": [48, 80]}}
    for step in follow_training(tmp_path, wheel, mirror, steps=4, fixed_camera_steps=4, **small):
        check_printed(step._replace(shown=re.sub(r"(?m)^(\w+:) \d objects.*", r"\1 …", step.shown)))
        if step.code == "snakemake --cores 2 mine_network\n":
            lines = [line for line in step.printed.splitlines() if "% |" not in line]
            assert len(lines) <= 10, step.printed
    assert len([*tmp_path.glob("project/out/later/*.png")]) == len(VIDEOS["later"])


@pytest.mark.full_training
@pytest.mark.usefixtures("dinov2_weights")
def test_corrections_remove_the_ball_and_keep_the_mice(mirror, wheel, tmp_path):
    for step in follow_training(tmp_path, wheel, mirror, steps=150, fixed_camera_steps=450):
        check_printed(step)
    ball_before, iou_before = scores(tmp_path / "project/out/first")
    ball_after, iou_after = scores(tmp_path / "project/out/later")
    assert ball_before > 0.5 > 0.1 > ball_after
    assert iou_after > max(iou_before + 0.05, 0.65)  # the masks also have the tails


def test_a_collection_of_the_manual_reuses_the_network(tmp_path):
    blocks = BLOCK.findall(TUTORIAL.with_name("datasets.md").read_text())
    (config,) = (body for _, body, _ in blocks if "archive:" in body)
    arena = TUTORIAL.parents[1] / "lrtl/datasets/data/arena"
    (tmp_path / "config.yaml").write_text(
        "preset: laptop\n" + re.sub(r"/data/[\w-]+", str(arena), config)
    )
    run = dry_run(tmp_path, "archive_predicted", "mine_network")
    assert run.jobs["predict"] == 2 and run.jobs["self_train"] == 1, run.text
