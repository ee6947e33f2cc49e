"""`--quality instant`: a clip whose truth is known, cameras that move alone, and streams."""

import json
import pickle
import shutil
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch
from PIL import Image
from sklearn.datasets import load_sample_image
from threadpoolctl import threadpool_info

import lrtl
from lrtl.commands.clip_masks import find_clips
from lrtl.commands.delivery import remark
from lrtl.commands.instant import Instant, write_shot
from lrtl.commands.segment import segment_shots
from lrtl.evaluate.metrics import jaccard
from lrtl.figures.videos import write_video
from lrtl.files.images import read_mask, write_mask
from lrtl.files.verify import verify
from lrtl.machine.clock import Clock
from lrtl.masks import instant
from lrtl.masks.objects import Linking
from lrtl.media.bars import Bars
from lrtl.synthetic.render import apply, similarity
from tests.benchmarks.parallax import foreground_share, still_scenes

LENGTH = 24
NAME = 'it\'s "²" of $HOME, '  # of frames, and of their masks


@pytest.fixture(scope="module")
def frames(comet):
    return np.stack([comet.frame(t) for t in range(LENGTH)])


def test_a_clip_becomes_masks_objects_and_pictures(comet, frames, tmp_path):
    clip, out = tmp_path / "clip", tmp_path / "out"
    clip.mkdir()
    for t, frame in enumerate(frames):
        Image.fromarray(frame).save(clip / f"{NAME}{t}.png")
    segment_shots([clip], out, "instant", (0, None), {}, 2)
    masks = [read_mask(out / "clip" / f"{NAME}{t}.png") > 0 for t in range(LENGTH)]
    found = [jaccard(mask, comet.mask(t) > 0) for t, mask in enumerate(masks)]
    assert np.mean(found) > 0.8
    assert json.loads((out / "clip_objects/objects.json").read_text())["objects"] == 1
    assert {path.name for path in out.iterdir()} == {
        *("clip", "clip_objects", "clip.mp4", "clip.png", "clip_motion.png", "index.html"),
        "pipeline",
    }
    assert not verify(out)["damaged"] + verify(out)["missing"]
    for given in (frames, clip):
        found = lrtl.segment(given)
        np.testing.assert_array_equal(found.masks, np.stack(masks))
        np.testing.assert_array_equal(np.asarray(found.soft) > 0.5, found.masks)
        assert found.stability > 0.8
        assert list(found.timings) == ["flow", "proposals", "outlines", "objects"]


@pytest.mark.parametrize("times", [2, 3])
def test_frames_may_be_shown_several_times(comet, frames, times, tmp_path):
    """As those of a drawn film, or of a slow camera; a coder leaves some noise in each."""
    write_video(iter(np.repeat(frames[:12], times, 0)), tmp_path / "clip.mp4", 25)
    found = lrtl.segment(tmp_path / "clip.mp4")
    truth = [comet.mask(t) > 0 for t in np.repeat(np.arange(12), times)]
    assert np.mean(list(map(jaccard, found.masks, truth))) > 0.8


def test_black_bars_are_none_of_a_picture(comet, frames, tmp_path):
    """They stand still before a moving camera, and masks are those of whole frames."""
    bars = Bars(0, 0, 60, 50)
    shown = np.stack([bars.put_back(frame) for frame in frames])
    found = lrtl.segment(shown)
    truth = [bars.put_back(comet.mask(t) > 0) for t in range(LENGTH)]
    assert np.mean(list(map(jaccard, found.masks, truth))) > 0.8
    write_video(iter(shown), tmp_path / "clip.mp4", 25)
    (shot,) = segment_shots([tmp_path / "clip.mp4"], tmp_path / "out", "instant", (0, None), {}, 2)
    assert shot.bars == bars
    mask = read_mask(tmp_path / "out/clip/00009.png") > 0
    assert jaccard(mask, truth[9]) > 0.8
    same = pickle.loads(pickle.dumps(found))  # from another process, for one
    np.testing.assert_array_equal(same.masks, found.masks)


def test_masks_of_another_clip_are_kept_and_those_of_other_cuts_are_not(frames, tmp_path):
    cut = np.concatenate([frames[:8], 255 - frames[:8, ::-1]])
    for day, shown in {"1": cut, "2": frames[:4]}.items():
        (tmp_path / day).mkdir()
        write_video(iter(shown), tmp_path / day / "clip.mp4", 25)
    first, out = tmp_path / "1/clip.mp4", tmp_path / "out"
    segment_shots([first], out, "instant", (0, None), {}, 2)
    segment_shots([first], out, "instant", (0, 6), {}, 2)
    pictures = {f"clip{end}" for end in ("", "_objects", ".mp4", ".png", "_motion.png")}
    assert {path.name for path in out.iterdir()} == pictures | {"index.html", "pipeline"}
    with pytest.raises(ValueError, match=r"has the masks of .*1/clip.mp4.*name another folder"):
        segment_shots([tmp_path / "2/clip.mp4"], out, "instant", (0, None), {}, 2)
    assert len([*(out / "clip").glob("*.png")]) == 6
    write_video(iter(frames[:4]), first, 25)  # it was changed
    segment_shots([first], out, "instant", (0, None), {}, 2)
    assert len([*(out / "clip").glob("*.png")]) == 4
    copy = Path(shutil.copy(first, tmp_path / "copy.mp4"))
    segment_shots([copy], out, "instant", (0, None), {}, 2)
    assert {"clip", "copy"} < {path.name for path in out.iterdir()}


def test_clips_that_are_called_by_numbers_are_no_shots(frames, tmp_path):
    """Of the same content, too; and a name that ends in a number may have shots itself."""
    cut = np.concatenate([frames[:8], 255 - frames[:8, ::-1]])
    write_video(iter(cut), tmp_path / "cam_1.mp4", 25)
    for name in ("cam_2", "cam"):
        shutil.copy(tmp_path / "cam_1.mp4", tmp_path / f"{name}.mp4")
    out = tmp_path / "out"
    for name, length in (("cam_1", 8), ("cam_2", 8), ("cam_2", None), ("cam", 8)):
        segment_shots([tmp_path / f"{name}.mp4"], out, "instant", (0, length), {}, 2)
    assert {clip.name for clip in find_clips(out)} == {"cam", "cam_1", "cam_2_1", "cam_2_2"}


def test_what_cannot_be_written_of_a_clip_stops_no_other(frames, tmp_path, monkeypatch):
    for name in ("a", "b"):
        write_video(iter(frames[:4]), tmp_path / f"{name}.mp4", 25)

    def write(shot, *rest):
        if shot.name == "a":
            raise ValueError("no video shows it")
        write_shot(shot, *rest)

    monkeypatch.setattr("lrtl.commands.segment.write_shot", write)
    clips, out = [tmp_path / "a.mp4", tmp_path / "b.mp4"], tmp_path / "out"
    with pytest.raises(ValueError, match=r"1 of 2 were not done:\na: no video shows it"):
        segment_shots(clips, out, "instant", (0, None), {}, 2)
    assert [clip.name for clip in find_clips(out)] == ["b"] and (out / "index.html").exists()


def test_a_call_that_is_stopped_leaves_nothing_that_seems_done(frames, tmp_path, monkeypatch):
    write_video(iter(frames), tmp_path / "clip.mp4", 25)
    clip, out = tmp_path / "clip.mp4", tmp_path / "out"
    segment_shots([clip], out, "instant", (0, None), {}, 2)
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(Linking, "save", stop)
        segment_shots([clip], out, "instant", (0, 4), {}, 2)
    assert len([*(out / "clip").glob("*.png")]) == 4
    segment_shots([clip], out, "instant", (0, None), {}, 2)
    assert len([*(out / "clip").glob("*.png")]) == LENGTH


def stop(*_):
    raise KeyboardInterrupt


def test_calls_side_by_side_leave_the_threads_as_they_were(frames, request):
    request.addfinalizer(partial(torch.set_num_threads, torch.get_num_threads()))
    torch.set_num_threads(2)
    before = cv2.getNumThreads(), torch.get_num_threads(), threadpool_info()
    with ThreadPoolExecutor(2) as pool:
        found = [*pool.map(lrtl.segment, [frames[:6], frames[:9]])]
    assert [len(one.masks) for one in found] == [6, 9]
    assert (cv2.getNumThreads(), torch.get_num_threads(), threadpool_info()) == before


def test_what_is_done_needs_no_weights(frames, tmp_path, monkeypatch, capsys):
    write_video(iter(frames[:4]), tmp_path / "a.mp4", 25)
    given = [tmp_path / "a.mp4"], tmp_path / "out", "instant", (0, None), {}, 2
    segment_shots(*given)
    monkeypatch.setattr(Instant, "ready", stop)
    segment_shots(*given)
    assert "1 of 1 were there" in capsys.readouterr().out


def test_what_is_done_and_what_people_changed_stays(frames, tmp_path, capsys):
    for name in ("a", "b"):
        write_video(iter(frames[:4]), tmp_path / f"{name}.mp4", 25)
    first, out = tmp_path / "a.mp4", tmp_path / "out"
    segment_shots([first], out, "instant", (0, None), {}, 2)
    corrected = out / "a/00002.png"
    write_mask(corrected, np.ones(frames.shape[1:3], np.uint8))
    segment_shots([first, tmp_path / "b.mp4"], out, "instant", (0, None), {}, 2)
    assert "1 of 2 were there from an earlier call" in capsys.readouterr().out
    assert (read_mask(corrected) == 1).all() and len([*(out / "b").glob("*.png")]) == 4
    with pytest.raises(ValueError, match=r"a/00002.png was changed since it was made; move the"):
        segment_shots([first], out, "instant", (0, 3), {}, 2)
    assert (read_mask(corrected) == 1).all()
    first.rename(tmp_path / "b_objects.mp4")
    with pytest.raises(ValueError, match="cannot have clips called b and b_objects; name"):
        segment_shots([tmp_path / "b_objects.mp4"], out, "instant", (0, None), {}, 2)


def test_flow_is_upright_where_the_clip_is(frames, monkeypatch):
    sizes, estimator = [], instant.Estimator
    monkeypatch.setattr(
        instant, "Estimator", lambda flow: sizes.append(flow.size) or estimator(flow)
    )
    for seen in (frames[:4], frames[:4].swapaxes(1, 2)):
        lrtl.segment(seen)
    assert sizes == [(240, 424), (424, 240)]


def test_one_bad_clip_leaves_the_others(frames, tmp_path):
    write_video(iter(frames[:4]), tmp_path / "good.mp4", 25)
    write_video(iter(frames[:1]), tmp_path / "short.mp4", 25)
    (tmp_path / "torn.mp4").write_bytes((tmp_path / "good.mp4").read_bytes()[:2000])
    clips, out = [tmp_path / f"{name}.mp4" for name in ("short", "good", "torn")], tmp_path / "out"
    with pytest.raises(ValueError, match=r"2 of 3 were not done:\n.*short.*two or more\n.*torn"):
        segment_shots(clips, out, "instant", (0, None), {}, 2)
    assert len([*(out / "good").glob("*.png")]) == 4 and (out / "index.html").exists()
    with pytest.raises(ValueError, match=r"^.*short.*two or more\n.*torn"):
        segment_shots(clips[::2], tmp_path / "none", "instant", (0, None), {}, 2)


def test_masks_are_called_empty_where_they_are(frames, tmp_path):
    for shot, mask in {"quick": frames[0, ..., 0] > 0, "none": frames[0, ..., 0] < 0}.items():
        write_mask(tmp_path / shot / "0.png", mask)
        (tmp_path / f"{shot}_objects").mkdir()
        (tmp_path / f"{shot}_objects/objects.json").write_text('{"stability": null}')
    assert "doubtful" in remark("quick", tmp_path) and "empty" in remark("none", tmp_path)


def test_an_array_has_objects_of_its_own_in_every_shot(frames):
    twice = np.concatenate([frames[:12], 255 - frames[:12, ::-1]])  # a cut
    ids = np.asarray(lrtl.segment(twice).objects)
    assert ids.dtype == np.uint16
    assert set(np.unique(ids[:12])) == {0, 1} and set(np.unique(ids[12:])) == {0, 2}


def photographed(motion) -> np.ndarray:
    """Frames (F, 180, 320, 3) of a photograph before a moving camera; `motion` (F, 2, 3)."""
    import cv2

    photo = load_sample_image("china.jpg")  # 427 x 640
    y, x = np.mgrid[:180, :320]
    grid = np.stack([x.ravel() - 160, y.ravel() - 90]).astype(float)
    places = [apply(one, grid).reshape(2, 180, 320).astype(np.float32) for one in motion]
    return np.stack([cv2.remap(photo, u + 320, v + 213, cv2.INTER_AREA) for u, v in places])


STEPS = np.arange(12.0)
CAMERAS = {
    "still": similarity(0 * STEPS, 0 * STEPS, 0 * STEPS, 1 + 0 * STEPS),
    "pan": similarity(6 * STEPS - 30, STEPS, 0 * STEPS, 1 + 0 * STEPS),
    "zoom": similarity(0 * STEPS, 0 * STEPS, 0 * STEPS, 1 + 0.02 * STEPS),
    "rotation": similarity(0 * STEPS, 0 * STEPS, 0.02 * STEPS, 1 + 0 * STEPS),
}


@pytest.mark.parametrize("camera", CAMERAS)
def test_a_camera_that_moves_before_a_still_scene_finds_nothing(camera):
    assert np.mean(lrtl.segment(photographed(CAMERAS[camera])).masks) < 0.02


def test_the_parallax_of_tilted_ground_is_background():
    grounds = [scene for scene in still_scenes() if len(scene.layers) == 1]
    assert max(map(foreground_share, grounds[:4])) < 0.02


def test_small_things_far_away_are_objects_that_keep_their_ids():
    """Each has 0.0016 of the frame, as people on a square have."""
    scene = photographed(similarity(*np.zeros((3, 1)), np.ones(1)))[0]
    frames, places = np.stack([scene] * 16), [(40, 60, 2), (150, 110, -2), (250, 80, 1)]
    for number, (x, y, speed) in enumerate(places):
        thing = load_sample_image("flower.jpg")[60 * number :, 300:][:13, :7]
        for t, frame in enumerate(frames):
            frame[y : y + 13, x + speed * t : x + speed * t + 7] = thing
    objects = np.asarray(lrtl.segment(frames).objects)
    found = [{objects[t, y + 6, x + v * t + 3] for t in range(16)} for x, y, v in places]
    assert [len(ids) for ids in found] == [1, 1, 1]
    assert len(set.union(*found) - {0}) == 3


def test_raft_is_fetched_for_its_flow(comet, frames, mirror):
    masks = lrtl.segment(frames[:8], "raft", mirror=str(mirror)).masks
    assert np.mean([jaccard(mask, comet.mask(t) > 0) for t, mask in enumerate(masks)]) > 0.8
    with pytest.raises(ValueError, match="trained"):
        lrtl.segment(frames, "raft", components=4)


def test_what_flow_says_is_doubted(frames, monkeypatch):
    monkeypatch.setattr(instant, "doubted", lambda soft, *_: 0 * soft)
    assert not np.any(lrtl.segment(frames[:4]).masks)


@pytest.mark.parametrize("held", [0, LENGTH])
def test_frames_are_taken_as_they_come(frames, monkeypatch, held):
    """However small they are: their points take memory, too."""
    monkeypatch.setattr(instant, "HELD", held * frames[0].nbytes)
    monkeypatch.setattr(instant, "FEWEST", 8)
    monkeypatch.setattr(instant, "RESTS", 4)
    taken = []
    found = Instant.read("instant").find(
        (taken.append(t) or frames[t] for t in range(LENGTH)), 2, Clock()
    )
    parts = [next(found)]
    assert len(taken) < LENGTH
    parts += found
    monkeypatch.undo()
    whole = Instant.read("instant").find(frames, 2, Clock())
    for one, same, frame in zip(parts, whole, frames, strict=True):
        assert (one.frame == frame).all()
        assert jaccard(one.soft > 0.5, same.soft > 0.5) > 0.9


@pytest.mark.parametrize("count", [2, instant.RESTS, instant.FEWEST, 3 * instant.FEWEST + 1])
def test_what_comes_behind_a_frame_is_known_before_it_is_done_with(monkeypatch, count):
    monkeypatch.setattr(instant, "HELD", 0)
    blank = np.zeros((4, 4), np.uint8)
    given = [instant.Moving(blank + t, blank, blank, (blank, blank)) for t in range(count)]
    done = []
    for held, ready in instant._as_many_as_fit(given):
        numbers = [one.frame[0, 0] for one in held]
        assert len(held) <= instant.FEWEST
        assert numbers[-1] == count - 1 or len(numbers) == ready + instant.RESTS
        done += numbers[:ready]
    assert done == [*range(count)]
