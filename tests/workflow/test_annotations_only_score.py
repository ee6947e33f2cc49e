"""Annotations give a folder's default table its scores, and change no network or mask."""

import cv2
import pytest
import yaml

from lrtl.commands.init import init
from lrtl.files.images import write_mask
from lrtl.files.tables import read_csv
from tests.conftest import snakemake
from tests.recordings import walk
from tests.workflow.helpers import save_random_dinov2

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("small_networks")]

TINY = {
    "folder": "data",
    "flow": {"estimator": "dis_fast", "size": [48, 80]},
    "tracks": {"size": [48, 80]},
    "network": {"input_size": [32, 48]},
    "training": {"steps": 3},
}
MASKS = "results/masks/mine/lrtl_self_trained/seed0/walk"


def train(project, annotated, target):
    """Make a target, and give the bytes of the teacher, the student and the student's masks."""
    init(project)
    config = {"preset": "laptop", "datasets": {"mine": TINY}}
    config["experiments"] = {"lrtl_self_trained": {"self_training": {"fixed_camera_steps": 20}}}
    (project / "config.yaml").write_text(yaml.safe_dump(config))
    (project / "data/JPEGImages/walk").mkdir(parents=True)
    frames, truth = walk(6, speed=20)
    for t, frame in enumerate(frames):
        cv2.imwrite(project / f"data/JPEGImages/walk/{t}.jpg", frame[..., ::-1])
    for t in annotated:
        write_mask(project / f"data/Annotations/walk/{t}.png", truth[t])
    save_random_dinov2(project)
    done = snakemake(project, target, config=["preset=laptop"])
    assert done.returncode == 0, done.stdout + done.stderr
    runs = (f"results/runs/mine/{name}/seed0" for name in ("lrtl_rescaled", "lrtl_self_trained"))
    names = [
        *(f"{run}/weights.safetensors" for run in runs),
        "results/runs/mine/lrtl_self_trained/seed0/fixed_camera.safetensors",
        *(f"{MASKS}/{t}.png" for t in range(6)),
    ]
    return {name: (project / name).read_bytes() for name in names}


def test_self_training_gives_the_same_weights_with_and_without_annotations(tmp_path):
    without = train(tmp_path / "without", (), MASKS)
    with_some = train(tmp_path / "with", (1, 3, 4), table := "results/mine_table.csv")
    assert [name for name in without if without[name] != with_some[name]] == []
    scores = read_csv(tmp_path / "with" / table).set_index("experiment")["J"]
    assert {*scores.index} == {"proposals", "lrtl", "lrtl_self_trained"}
    assert scores.notna().all() and scores["proposals"] > 50
