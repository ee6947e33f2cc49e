"""Recordings of fixed cameras through `lrtl segment` and `lrtl.segment`."""

import json
import random
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch
from PIL import Image

import lrtl
from lrtl.clips.cuts import mark_cuts
from lrtl.commands.segment import segment_clips
from lrtl.evaluate.metrics import jaccard
from lrtl.files.images import read_ids
from lrtl.inference import proposals, streaming
from tests.clips.fakes import clip_at, contents, segmented  # noqa: F401
from tests.datasets.test_clips import write_video
from tests.recordings import CAR, GREEN, RED, WALKER, at_dusk, id_on, record, turned, walk, yard

OUT = Path("out")


@pytest.fixture(autouse=True)
def in_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def written(folder):
    return np.stack([read_ids(path) for path in sorted((OUT / folder).glob("*.png"))])


@pytest.mark.long
def test_a_car_that_waits_is_found_throughout_in_a_large_frame(monkeypatch):
    """The driver fidgets, so no frame is idle, and the first window shows no motion of the car."""
    monkeypatch.setattr(streaming, "WINDOW_BYTES", 0)
    frames, truth = record(
        66,
        lambda t: [(x := 100 + 6 * max(0, t - 54), 120, CAR, RED), (x + t % 3, 120, (3, 3), GREEN)],
    )
    result = lrtl.segment([cv2.resize(frame, (1280, 720)) for frame in frames], cores=1)
    masks = np.stack([ids[2::4, 2::4] for ids in result.objects])
    assert masks.max() == 1 and min(map(jaccard, masks > 0, truth > 0)) > 0.8
    assert np.array_equal(result.soft[9] > 0.5, result.masks[9])
    assert np.array_equal(result.objects[9] > 0, result.masks[9])


@pytest.mark.long
@pytest.mark.parametrize("event", ["turn", "dusk", "dawn", "switch"])
def test_a_walker_keeps_mask_and_id_through_a_new_background(event):
    frames, truth = walk(44, yard(400 if event == "turn" else 320))
    if event == "turn":
        frames, truth = (turned(images, 18, 26, 6) for images in (frames, truth))
    else:
        frames = at_dusk(frames, 18, 1 if event == "switch" else 8)
    order = np.s_[:: -1 if event == "dawn" else 1]
    ids = np.asarray(lrtl.segment(frames[order], cores=1).objects)[order]
    assert ids.max() == 1
    assert min(jaccard(ids[part] > 0, truth[part] > 0) for part in (np.s_[:18], np.s_[27:])) > 0.85


@pytest.mark.long
@pytest.mark.parametrize("speed", [0, 2])
def test_a_newcomer_gets_its_own_id_whether_the_camera_stands_or_turns(speed):
    def things(t):
        return [(250 + (6 + speed) * t, 120, CAR, RED), (404 + (speed - 4) * t, 110, WALKER, GREEN)]

    frames, truth = (turned(one, 0, 99, speed) for one in record(40, things, yard(480)))
    ids = lrtl.segment(frames, cores=1).objects
    assert len({0, id_on(ids, truth, 1), id_on(ids, truth, 2)}) == 3


@pytest.mark.long
def test_idle_frames_and_a_plain_scene_need_no_flow(monkeypatch):
    monkeypatch.setattr(streaming, "MIN_FLOWLESS_FRAMES", 50)
    calls, propose = [], proposals.propose_by_gaps
    monkeypatch.setattr(proposals, "propose_by_gaps", lambda *a: calls.append(1) or propose(*a))
    places = np.cumsum([not 40 < t < 160 for t in range(200)])
    frames, truth = record(200, lambda t: [(40 + 3 * int(places[t]), 120, CAR, RED)])
    ids = np.asarray(lrtl.segment(frames, cores=1).objects)
    assert ids.max() == 1 and min(map(jaccard, ids > 0, truth > 0)) > 0.85
    assert len(calls) < 60  # for the samples and the motion sheet


@pytest.mark.long
@pytest.mark.parametrize("speed", [0, 3])
def test_an_ignored_region_has_no_masks_and_changes_none_elsewhere(speed):
    frames, truth = (turned(one, 0, 99, speed) for one in walk(14, yard(400), 4 + speed))
    frames[:, :60, :200] = np.random.default_rng(0).integers(0, 255, (14, 1, 200, 3))  # a screen
    write_video("a.mp4", frames)
    region = np.zeros((90, 160), np.uint8)
    region[:31, :101] = 255
    Image.fromarray(region).save("screen.png")
    segment_clips([Path("a.mp4")], out=OUT, ignore=Path("screen.png"), threads=1)
    ids = written("a_objects")
    assert not written("a")[:, :62, :202].any()
    assert ids.max() == 1 and jaccard(ids > 0, truth > 0) > 0.7


@pytest.mark.parametrize(
    "image",
    [np.eye(40) > 0, np.zeros((32, 48), bool), np.ones((32, 48), bool), b"text", None],
    ids=["square", "black", "white", "text", "missing"],
)
def test_a_mask_that_cannot_be_used_is_named(segmented, image):  # noqa: F811
    if isinstance(image, bytes):
        Path("road.png").write_bytes(image)
    elif image is not None:
        Image.fromarray(image).save("road.png")
    with pytest.raises(ValueError, match=r"road\.png"):
        segment_clips([clip_at(Path("a.mp4"))], out=OUT, ignore=Path("road.png"))
    assert not OUT.exists()


def test_another_region_makes_the_masks_again(segmented):  # noqa: F811
    clip = clip_at(Path("a.mp4"))
    for rows, name in ((4, "a.png"), (4, "b.png"), (9, "b.png")):
        Image.fromarray(np.indices((32, 48))[0] < rows).save(name)
        segment_clips([clip], out=OUT, ignore=Path(name))
    segment_clips([clip], out=OUT)
    assert segmented == ["a"] * 3


@pytest.mark.parametrize("bad", [[0], [3, 4], [7]])
def test_damaged_frames_are_skipped_and_named(bad, caplog):
    Path("a").mkdir()
    for t, frame in enumerate(walk(8)[0][:, 90:, :160]):
        Image.fromarray(frame).save(path := Path(f"a/{t}.png"))
        path.write_bytes(path.read_bytes()[: 999 if t in bad else None])
    with pytest.raises(ValueError, match="--skip-damaged"):
        segment_clips([Path("a")], out=OUT)
    segment_clips([Path("a")], out=OUT, skip_damaged=True, threads=1)
    assert {int(path.stem) for path in OUT.glob("a/*.png")} == {*range(8)} - {*bad}
    about = json.loads((OUT / "a_objects/objects.json").read_text())
    assert about["damaged"] == [[bad[0], bad[-1]]] and f" {bad[0]}" in caplog.text


@pytest.mark.parametrize(
    "text",
    [
        "objects:\n\tshortest: 4\n",
        "objects:\n\u00a0 shortest: 4\n",
        "```yaml\nobjects:\n  shortest: 4\n```\n",
        "objects\n  shortest: 4\n",
        "objects: {shortest: 4\n",
        "objects:\n  shortest: 4\nobjects:\n  gap: 5\n",
        "objects:\nshortest: 4\n",
        "\x00\x01 [ not a config at all",
    ],
)
def test_a_config_with_a_typo_replaces_no_results(segmented, text):  # noqa: F811
    Path("config.yaml").write_text("objects:\n  shortest: 4\n")
    segment_clips([clip := clip_at(Path("a.mp4"))], out=OUT)
    before = contents(OUT)
    Path("config.yaml").write_text(text, "utf-8")
    with pytest.raises(ValueError, match=r"config\.yaml"):
        segment_clips([clip], out=OUT)
    assert contents(OUT) == before and segmented == ["a"]


@pytest.mark.parametrize(
    ("text", "is_ours"), [("merge:\n\tsteady: 2", True), ("db:\n\thost: a", False)]
)
def test_a_typo_stops_a_first_call_only_in_a_config_of_lrtl(segmented, text, is_ours):  # noqa: F811
    Path("config.yaml").write_text(text)
    try:
        segment_clips([clip_at(Path("a.mp4"))], out=OUT)
    except ValueError as error:
        assert "config.yaml" in str(error)
    assert segmented == ["a"] * (not is_ours)


def test_shots_that_an_earlier_release_cut_elsewhere_are_kept(segmented, monkeypatch):  # noqa: F811
    clip = clip_at(Path("a.mp4"), 16)
    with monkeypatch.context() as patch:
        patch.setattr(
            "lrtl.clips.survey.mark_cuts",
            lambda *a: ((one, one.number == 8) for one, _ in mark_cuts(*a)),
        )
        segment_clips([clip], out=OUT)
    before = contents(OUT)
    segment_clips([clip], out=OUT)
    assert contents(OUT) == before
    segment_clips([clip], out=OUT, drop_parallax=True)
    assert segmented == ["a_1", "a_2", "a"] and not (OUT / "a_1").exists()


def test_the_function_selects_frames_like_the_command_and_leaves_the_process_alone():
    frames = walk(12)[0][:, 90:, :160]
    expected = lrtl.segment(frames=frames[2:9:2], cores=1).masks

    def state():
        generators = (
            random.getstate(),
            np.random.get_state()[1].tolist(),
            torch.get_rng_state().tolist(),
        )
        return (
            generators,
            torch.get_num_threads(),
            cv2.getNumThreads(),
            torch.backends.cudnn.allow_tf32,
        )

    before = state()
    found = lrtl.segment(frames, frames="2:9", every=2, device="cpu", cores=1).masks
    assert state() == before and (found.shape, found.dtype) == ((4, 90, 160), bool)
    np.testing.assert_array_equal(found, expected)
    for bad, name in (
        ({"frames": "2-9"}, "frames"),
        ({"every": 0}, "every"),
        ({"device": "x"}, "device"),
    ):
        with pytest.raises(ValueError, match=name):
            lrtl.segment(frames, **bad)
    with pytest.raises(ValueError, match="two"):
        lrtl.segment(frames, frames=slice(11, None))
