"""`--quality instant`: a clip whose truth is known, cameras that move alone, and streams."""

import json
import pickle
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import cv2
import numpy as np
import pytest
import torch
from PIL import Image
from sklearn.datasets import load_sample_image
from threadpoolctl import threadpool_info

import lrtl
from bench.parallax import foreground_share, still_scenes
from lrtl.clips.clip_masks import UNREFINED
from lrtl.clips.qualities import Options
from lrtl.clips.survey import Selection
from lrtl.clips.timing import NO_TIMING
from lrtl.commands import python_api
from lrtl.commands.segment import segment_clips, segment_paths
from lrtl.evaluate.metrics import jaccard
from lrtl.figures.videos import write_video
from lrtl.files.images import read_mask
from lrtl.files.verify import verify
from lrtl.inference.objects import save_objects
from lrtl.media.bars import Bars
from lrtl.models import dino
from lrtl.objects.linking import ObjectLinker
from lrtl.settings.stages import ObjectsConfig
from lrtl.synthetic.render import apply, similarity
from tests.models.published import dinov2

LENGTH = 24
NAME = 'it\'s "²" of $HOME, '  # of frames, and of their masks


@pytest.fixture(scope="module")
def frames(comet):
    return np.stack([comet.frame(t) for t in range(LENGTH)])


def test_a_clip_becomes_masks_objects_and_pictures(comet, frames, tmp_path, monkeypatch):
    linker, add = ObjectLinker(ObjectsConfig(**Options().settings["objects"])), ObjectLinker.add
    monkeypatch.setattr(
        ObjectLinker, "add", lambda s, *a, **k: add(linker, *a, **k) or add(s, *a, **k)
    )
    clip, out = tmp_path / "clip", tmp_path / "out"
    clip.mkdir()
    for t, frame in enumerate(frames):
        Image.fromarray(frame).save(clip / f"{NAME}{t}.png")
    segment_paths([clip], out, Options(cores=2))
    masks = [read_mask(out / "clip" / f"{NAME}{t}.png") > 0 for t in range(LENGTH)]
    found = [jaccard(mask, comet.mask(t) > 0) for t, mask in enumerate(masks)]
    assert np.mean(found) > 0.8
    about = json.loads((out / "clip_objects/objects.json").read_text())
    assert about["objects"] == 1 and [*about["scene"]] == [
        "agreement",
        "continuity",
        "matched",
        "retained",
        "pinned",
    ]
    (tmp_path / "linked").mkdir()
    save_objects(linker, tmp_path / "linked", [f"{NAME}{t}" for t in range(LENGTH)], about["scene"])
    assert [about["found"]["1"].pop(key) for key in ("first_time", "last_time")] == [None, None]
    assert json.loads((tmp_path / "linked/objects.json").read_text()) == about
    for path in (tmp_path / "linked").glob("*.png"):  # as the workflow writes them
        assert path.read_bytes() == (out / "clip_objects" / path.name).read_bytes(), path.name
    assert {path.name for path in out.iterdir()} == {
        *("clip", "clip_objects", "clip.mp4", "clip.png", "clip_motion.png", "index.html"),
        "pipeline",
    }
    assert set(verify(out)) == {None}
    for given in (frames, clip):
        found = lrtl.segment(given)
        np.testing.assert_array_equal(found.masks, np.stack(masks))
        np.testing.assert_array_equal(np.asarray(found.soft) > 0.5, found.masks)
        assert found.stability > 0.8
        assert list(found.timings) == ["flow", "proposals", "outlines", "objects"]


@pytest.mark.long
@pytest.mark.parametrize("times", [2, 3])
def test_frames_may_be_shown_several_times(comet, frames, times, tmp_path):
    """As those of a drawn film, or of a slow camera; a coder leaves some noise in each."""
    write_video(iter(np.repeat(frames[:12], times, 0)), tmp_path / "clip.mp4", 25)
    found = lrtl.segment(tmp_path / "clip.mp4")
    truth = [comet.mask(t) > 0 for t in np.repeat(np.arange(12), times)]
    assert np.mean(list(map(jaccard, found.masks, truth))) > 0.8


@pytest.mark.long
def test_black_bars_are_none_of_a_picture(comet, frames, tmp_path):
    """They stand still before a moving camera, and masks are those of whole frames."""
    bars = Bars(0, 0, 60, 50)
    shown = np.stack([bars.put_back(frame) for frame in frames])
    found = lrtl.segment(shown)
    truth = [bars.put_back(comet.mask(t) > 0) for t in range(LENGTH)]
    assert np.mean(list(map(jaccard, found.masks, truth))) > 0.8
    write_video(iter(shown), tmp_path / "clip.mp4", 25)
    (shot,) = segment_paths([tmp_path / "clip.mp4"], tmp_path / "out", Options(cores=2))
    assert shot.bars == bars
    mask = read_mask(tmp_path / "out/clip/00009.png") > 0
    assert jaccard(mask, truth[9]) > 0.8
    same = pickle.loads(pickle.dumps(found))  # from another process, for one
    np.testing.assert_array_equal(same.masks, found.masks)


@pytest.mark.long
def test_calls_side_by_side_leave_the_threads_as_they_were(frames, request):
    request.addfinalizer(partial(torch.set_num_threads, torch.get_num_threads()))
    torch.set_num_threads(2)
    before = cv2.getNumThreads(), torch.get_num_threads(), threadpool_info()
    with ThreadPoolExecutor(2) as pool:
        found = [*pool.map(lrtl.segment, [frames[:6], frames[:9]])]
    assert [len(one.masks) for one in found] == [6, 9]
    assert (cv2.getNumThreads(), torch.get_num_threads(), threadpool_info()) == before


@pytest.mark.long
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


@pytest.mark.long
@pytest.mark.parametrize("camera", CAMERAS)
def test_a_camera_that_moves_before_a_still_scene_finds_nothing(camera):
    assert np.mean(lrtl.segment(photographed(CAMERAS[camera])).masks) < 0.02


@pytest.mark.long
def test_the_parallax_of_tilted_ground_is_background():
    grounds = [scene for scene in still_scenes() if len(scene.layers) == 1]
    assert max(map(foreground_share, grounds[:4])) < 0.02


@pytest.mark.long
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


@pytest.mark.long
def test_raft_is_fetched_for_its_flow(comet, frames, mirror):
    flow = {"estimator": "raft_small", "updates": 12}
    options = Options(overrides={"flow": flow}, mirror=str(mirror))
    masks = python_api._segment(frames[:8], Selection(), NO_TIMING, options).masks
    assert np.mean([jaccard(mask, comet.mask(t) > 0) for t, mask in enumerate(masks)]) > 0.8


@pytest.mark.long
def test_refined_masks_come_with_the_unrefined_ones(frames, tmp_path, monkeypatch):
    """The weights are those that an earlier release left in the output folder."""
    small = dino.ARCHITECTURES["dinov2_vits14"]._replace(channels=16, heads=2, depth=1)
    monkeypatch.setitem(dino.ARCHITECTURES, "dinov2_vits14", small)
    monkeypatch.setattr("lrtl.files.cache.cached_weights", lambda *_: pytest.fail("a download"))
    clip, out = tmp_path / "clip.mp4", tmp_path / "out"
    write_video(map(Bars(0, 0, 60, 50).put_back, frames[:5]), clip, 25)

    def masks(folder):
        return np.stack([read_mask(path) for path in sorted(folder.glob("clip/*.png"))])

    segment_clips([clip], out=out)
    plain = masks(out)
    dinov2(channels=16, depth=1).save_pretrained(tmp_path)
    (tmp_path / "model.safetensors").rename(out / "pipeline/instant/dinov2_small.safetensors")
    segment_clips([clip], out=out, refine=True)
    np.testing.assert_array_equal(masks(out / UNREFINED), plain)
    assert (masks(out) != plain).any()
    segment_clips([clip], out=out, refine=True, keep_nothing=True)
    assert not (out / UNREFINED / "clip").exists()


@pytest.mark.long
def test_the_default_imports_no_training_code(frames, tmp_path):
    write_video(iter(frames[:2]), tmp_path / "clip.mp4", 25)
    script = """if True:
        import sys
        from lrtl.__main__ import main
        from lrtl.commands.command_line import parse
        sys.argv[1:] = ["segment", "clip.mp4", "-o", "out", "--threads", "2"]
        parse(sys.argv[1:5])
        assert "torch" not in sys.modules, "--help waits for torch"
        assert main() == 0
        assert "lrtl.inference.streaming" in sys.modules
        slow = {"lrtl.train", "snakemake", "zarr", "pandas", "matplotlib", "sklearn"}
        slow &= {*sys.modules}
        assert not slow, slow
    """
    run = subprocess.run(
        [sys.executable, "-c", script], cwd=tmp_path, capture_output=True, text=True
    )
    assert run.returncode == 0, run.stderr
    assert "out/clip/" in run.stdout and "2/2" in run.stderr
