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
from lrtl.activity.cuts import mark_cuts
from lrtl.commands.segment import segment_clips
from lrtl.evaluate.metrics import jaccard
from lrtl.files.images import read_ids
from lrtl.files.journal import Journal
from lrtl.inference import streaming
from lrtl.motion.estimators.dis import DisFlow
from tests.clips.fakes import clip_at, contents, segmented  # noqa: F401
from tests.datasets.videos import write_video
from tests.recordings import (
    CAR,
    DARK,
    GREEN,
    RED,
    WALKER,
    at_dusk,
    id_on,
    lit,
    record,
    shaken,
    turned,
    walk,
    write_h264,
    yard,
)

OUT = Path("out")
SEEDS = range(3)  # of the scenes; a fault can depend on the scene's colours


@pytest.fixture(autouse=True)
def in_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def written(folder):
    return np.stack([read_ids(path) for path in sorted((OUT / folder).glob("*.png"))])


def ids_in_video(frames, milliseconds=None):
    """Segment frames as a compressed video."""
    write_h264("a.mp4", frames, milliseconds)
    segment_clips([Path("a.mp4")], out=OUT, threads=1)
    return written("a_objects")


def count_flows(monkeypatch):
    """List the flows between consecutive frames that are estimated from now on."""
    flows, estimate = [], DisFlow.flow

    def counted(estimator, first, second):
        flows.extend(one for one in first if one.size > 30_000)  # distant frames are smaller
        return estimate(estimator, first, second)

    monkeypatch.setattr(DisFlow, "flow", counted)
    return flows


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
@pytest.mark.parametrize(
    ("event", "seed"),
    [("turn", 0), ("dusk", 1), ("dawn", 2), ("switch", 3)],
)
def test_a_walker_keeps_mask_and_id_through_a_new_background(event, seed):
    scene = yard(400 if event == "turn" else 320, seed=seed)
    scene[20:42, 140:170] = 170, 40, 30  # a sign that infrared light makes as grey as the yard
    frames, truth = walk(40, scene)
    if event == "turn":
        frames, truth = (turned(images, 18, 26, 6) for images in (frames, truth))
    else:
        frames = at_dusk(frames, 18, 1 if event == "switch" else 8)
    order = np.s_[:: -1 if event == "dawn" else 1]
    ids = np.asarray(lrtl.segment(frames[order], cores=1).objects)[order]
    assert ids.max() == 1
    assert min(jaccard(ids[part] > 0, truth[part] > 0) for part in (np.s_[:18], np.s_[27:])) > 0.85


@pytest.mark.long
def test_the_still_scene_before_and_after_a_visit_has_no_object():
    scene = yard(160, 90)
    frames, truth = record(60, lambda t: [(16 * t - 410, 60, (12, 7), RED)], scene)
    ids = ids_in_video(frames)
    assert ids.max() == 1 and not ids[:24].any() and not ids[38:].any()
    assert jaccard(ids > 0, truth > 0) > 0.85


@pytest.mark.long
@pytest.mark.parametrize(("seed", "colour"), [*zip(SEEDS, (GREEN, RED, DARK), strict=True)])
def test_only_an_object_that_rests_keeps_its_id_through_a_pause(seed, colour, caplog):
    def things(t):
        resting = 40 + 8 * (min(t, 4) + max(t - 15, 0))
        return [(30 + 9 * t, 130, CAR, RED if t < 12 else colour), (resting, 70, WALKER, DARK)]

    frames, truth = record(22, things, yard(seed=seed))
    with caplog.at_level("INFO"):
        ids = ids_in_video(frames, [40 * t + 900_000 * (t >= 12) for t in range(22)])
    cars, walkers = (
        {id_on(ids[part], truth[part], number) for part in (np.s_[:12], np.s_[12:])}
        for number in (1, 2)
    )
    assert len(cars) == 2 and len(walkers) == 1 and len({0} | cars | walkers) == 4
    assert "frame 12" in caplog.text


@pytest.mark.long
@pytest.mark.parametrize(("event", "seed"), [("glare", 0), ("dimming", 1), ("shake", 2)])
def test_a_car_stays_the_only_object_of_a_disturbed_camera(event, seed):
    times, scene = np.arange(16), yard(330, 190, seed)
    if event == "dimming":  # a lamp lights the middle of a dark yard
        lamp = cv2.circle(np.full(scene.shape, 0.03), (165, 95), 140, (1.5,) * 3, -1)
        scene = (scene * lamp).clip(0, 255).astype(np.uint8)
    frames, truth = record(16, lambda t: [(80 + 10 * t, 120, CAR, RED)], scene)
    if event == "shake":
        frames, truth = (shaken(images, 5, seed) for images in (frames, truth))
    glare = 1 + 0.9 * np.exp(-(((times - 8) / 3) ** 2))
    gains = {"glare": glare, "dimming": np.where(times < 8, 1, 0.25), "shake": 1}[event]
    ids = ids_in_video(lit(frames, gains, seed))
    assert ids.max() == 1 and min(map(jaccard, ids > 0, truth > 0)) > 0.75
    scene = json.loads((OUT / "a_objects/objects.json").read_text())["scene"]
    assert scene["fixed_camera"] == [[0, 15]] and "masked_view" not in scene


@pytest.mark.long
def test_a_recording_that_grew_after_an_interruption_says_why_it_starts_again(monkeypatch, caplog):
    frames, commit = walk(8)[0][:, 90:, :160], Journal.commit

    def interrupt(journal):
        commit(journal)
        if journal.path.suffix == ".masks":
            raise KeyboardInterrupt

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(Journal, "commit", interrupt)
        ids_in_video(frames[:5])
    with caplog.at_level("INFO"):
        assert len(ids_in_video(frames)) == 8
    assert "starting again" in caplog.text and "grown" in caplog.text


@pytest.mark.long
@pytest.mark.parametrize(("speed", "seed"), [(0, 1), (2, 2)])
def test_a_newcomer_gets_its_own_id_whether_the_camera_stands_or_turns(speed, seed):
    def things(t):
        return [(250 + (6 + speed) * t, 120, CAR, RED), (404 + (speed - 4) * t, 110, WALKER, GREEN)]

    frames, truth = (turned(one, 0, 99, speed) for one in record(40, things, yard(480, seed=seed)))
    ids = lrtl.segment(frames, cores=1).objects
    assert len({0, id_on(ids, truth, 1), id_on(ids, truth, 2)}) == 3


@pytest.mark.long
def test_idle_frames_and_a_plain_scene_need_no_flow(monkeypatch):
    monkeypatch.setattr(streaming, "MIN_FLOWLESS_FRAMES", 50)
    flows = count_flows(monkeypatch)
    places = np.cumsum([not 40 < t < 160 for t in range(200)])
    frames, truth = record(200, lambda t: [(40 + 3 * int(places[t]), 120, CAR, RED)])
    ids = np.asarray(lrtl.segment(frames, cores=1).objects)
    assert ids.max() == 1 and min(map(jaccard, ids > 0, truth > 0)) > 0.85
    assert len(flows) < 60  # for the samples and the motion sheet


@pytest.mark.long
@pytest.mark.parametrize(("seed", "window_bytes"), [(0, 2**28), (1, 0)])
def test_key_frames_complete_an_object_that_resembles_the_ground(seed, window_bytes, monkeypatch):
    monkeypatch.setattr(streaming, "WINDOW_BYTES", window_bytes)
    monkeypatch.setattr(streaming, "MIN_FLOWLESS_FRAMES", 50)
    scene = yard(seed=seed)
    scene[90:] = cv2.blur(np.random.default_rng(seed).normal(130, 40, (90, 320, 1)), (3, 3))[
        ..., None
    ]
    frames, truth = record(70, lambda t: [(60 + 3 * t, 130, (40, 25), (130, 130, 130))], scene)
    flows, result = count_flows(monkeypatch), lrtl.segment(frames, cores=1)
    assert np.asarray(result.objects).max() == 1 and result.stability > 0.9
    assert jaccard(np.asarray(result.masks), truth > 0) > 0.75
    assert len(flows) < 100  # flow in every frame would take 138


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


@pytest.mark.long
def test_another_region_makes_the_masks_again(segmented):  # noqa: F811
    clip = clip_at(Path("a.mp4"))
    for rows, name in ((4, "a.png"), (4, "b.png"), (9, "b.png")):
        Image.fromarray(np.indices((32, 48))[0] < rows).save(name)
        segment_clips([clip], out=OUT, ignore=Path(name))
    segment_clips([clip], out=OUT)
    assert segmented == ["a"] * 3


@pytest.mark.long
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


@pytest.mark.long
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


@pytest.mark.long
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


@pytest.mark.long
def test_no_cuts_replaces_the_cut_shots_and_the_reverse(segmented, monkeypatch):  # noqa: F811
    clip = clip_at(Path("a.mp4"), 16)
    monkeypatch.setattr(
        "lrtl.clips.survey.mark_cuts",
        lambda *a: ((one, one.number == 8) for one, _ in mark_cuts(*a)),
    )
    for no_cuts in (False, True, True, False):
        segment_clips([clip], out=OUT, no_cuts=no_cuts)
        assert (OUT / "a").exists() == no_cuts != (OUT / "a_1").exists()
    assert segmented == ["a_1", "a_2", "a", "a_1", "a_2"]


@pytest.mark.long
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
