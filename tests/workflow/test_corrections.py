"""A call says which corrections it trains on, before it touches a network."""

import numpy as np
import pytest
import yaml

from lrtl.activity.mask_fit import fits
from lrtl.clips.provenance import provenance
from lrtl.files.images import write_mask
from lrtl.postprocess.doubts import ADD_VIDEO, advice_on_network
from tests.dry_runs import dry_run
from tests.recordings import CAR, DARK, RED, WALKER, record, write_h264

pytestmark = pytest.mark.long


def scene():
    """A car drives, and a walker rests."""
    return record(12, lambda t: [(40 + 20 * t, 130, CAR, RED), (200, 60, WALKER, DARK)])


@pytest.fixture
def project(tmp_path):
    datasets = {"mine": {"folder": "videos"}, "season": {"folder": "season"}}
    config = {"preset": "laptop", "datasets": datasets}
    config["experiments"] = {"lrtl_self_trained": {"trained_on": "mine"}}
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(config))
    for name, step in (("videos/cam/a.mp4", 1), ("season/a.mp4", -1)):
        (tmp_path / name).parent.mkdir(parents=True)
        write_h264(tmp_path / name, scene()[0][::step])
    return tmp_path


def test_an_added_sleeper_and_an_erased_object_fit_but_other_frames_do_not():
    frames, truth = scene()
    masks = [truth[5] > 0, truth[5] == 1, truth[5] == 2, truth[5] > 2]
    assert all(fits(mask, frames[5], frames[::11]) for mask in masks)
    masks = [truth[9] == 1, truth[5] == 0, truth[5] >= 0, truth[5, ::-1] > 0]
    assert not any(fits(mask, frames[5], frames[::11]) for mask in masks)


def test_one_message_names_all_that_are_not_used(project):
    truth = scene()[1]
    for name, mask in {
        "videos/Corrections/cam_a/00005.png": truth[5],
        "videos/Corrections/cam_a/00009.png": truth[2] == 1,
        "videos/cam/Corrections/a/00003.png": truth[3],
        "season/Corrections/a/00001.png": truth[10],
    }.items():
        write_mask(project / name, np.uint8(mask))
    text = dry_run(project, "season_predicted", "-p").text
    command, message = text.split("Training uses 1 of 4 corrections.")
    assert "cam_a/00005.png" in command and "00009.png" not in command
    misplaced, misfit, other = message.split("\n- ")[1:4]
    assert "videos/Corrections/cam_a/:" in misplaced and "cam/Corrections/a/00003" in misplaced
    assert "another video or frame" in misfit and "cam_a/00009.png" in misfit
    assert "videos/Corrections/a/:" in other and "season/Corrections/a/00001.png" in other


@pytest.mark.parametrize(
    ("name", "rows", "remedy"), [("00005", 90, "resize or remove"), ("00012", 180, "rename or")]
)
def test_another_size_or_a_missing_frame_stops_the_call(project, name, rows, remedy):
    write_mask(project / f"videos/Corrections/cam_a/{name}.png", np.zeros((rows, 320), np.uint8))
    run = dry_run(project, "mine_network", really=True)
    assert run.status and remedy in run.text and f"{name}.png" in run.text
    assert "Traceback" not in run.text and not (project / "results").exists()


def test_a_video_that_was_trained_on_is_not_asked_for(project):
    (run := project / "results/runs/mine/lrtl_self_trained/seed0").mkdir(parents=True)
    (run / "config.yaml").write_text("sequences: [cam_a]")
    (copy := project / "copy.mp4").write_bytes((project / "videos/cam/a.mp4").read_bytes())
    assert "correct a few" in advice_on_network(provenance(run, copy))
    assert advice_on_network(provenance(run, project / "season/a.mp4")) == ADD_VIDEO
