"""A run of random weights on new images and videos; shares of components counted by hand."""

import logging
import os
import shutil
from dataclasses import replace
from pathlib import Path

import av
import numpy as np
import pytest
import torch
from PIL import Image
from safetensors.torch import load_file, save_file

import lrtl
from lrtl.clips.clip_masks import WAITING, WORK
from lrtl.clips.finding import find_clips
from lrtl.clips.set_aside import EARLIER
from lrtl.clips.summary import VIEWER
from lrtl.commands.predict import predict_paths
from lrtl.compat.outputs import PREDICTED as ABOUT
from lrtl.files.images import read_mask
from lrtl.files.whole import SUMS, whole_file
from lrtl.inference.components import BATCH, predict
from lrtl.inference.runs import load_run
from lrtl.masks.shares import SHARES
from lrtl.media.decoding import decode
from lrtl.objects.labels import OBJECTS_FILE
from lrtl.train.segmenter import adapted, train
from tests.clips.export.outputs import SIZE, exported
from tests.compat.helpers import unpack_outputs
from tests.datasets.videos import scene, write_video
from tests.helpers import lrtl as command
from tests.small import LOSSES, NETWORK, SAMPLES, TRAINING


@pytest.fixture
def trained(untrained, tmp_path, caplog) -> Path:
    """The run with larger weights, that its masks vary, and with shares of its components."""
    caplog.set_level(logging.INFO, "lrtl")
    folder = shutil.copytree(untrained.parent, tmp_path / "run")
    weights = load_file(folder / "weights.safetensors")
    weights["head.weight"] *= 3000
    weights["head.bias"] *= 0
    with whole_file(folder / "weights.safetensors") as path:
        save_file(weights, path)
    with whole_file(folder / SHARES) as path:
        path.write_text("component,sequences,share\n0,4,0.1\n1,4,0.9\n2,3,0.45\n")
    return folder


def foreground(soft, size):
    """Masks (F, H, W) of soft masks (F, K, h, w), enlarged one by one and then weighted."""
    large = torch.nn.functional.interpolate(soft, size, mode="bilinear").numpy()
    return np.einsum("k,fkhw->fhw", [0.1, 0.9, 0.45], large) > 0.5


def masks_in(folder):
    return np.stack([read_mask(path) for path in sorted(folder.glob("*.png"))])


def test_frames_get_the_masks_of_the_network_that_segments_sequences(trained, short, tmp_path):
    """A folder of frames, of which the last batch has fewer."""
    assert len(short.frames) % BATCH
    frames = tmp_path / "walk"
    frames.mkdir()
    for name in short.frames:
        shutil.copy(short.folder / "frames" / f"{name}.jpg", frames)
    predict_paths(trained / "weights.safetensors", [frames], tmp_path / "out")
    model, network = load_run(trained / "weights.safetensors")
    soft = torch.stack([*predict(model, short, network, range(6))])
    expected = foreground(soft, (short.height, short.width))
    masks = masks_in(tmp_path / "out/walk")
    assert 0 < masks.mean() < 1
    assert (masks == expected).mean() > 0.9999  # sums are rounded in another order
    with av.open(tmp_path / "out/walk.mp4") as video:
        assert len(list(video.decode(video=0))) == len(short.frames)


def test_arrays_get_the_masks_of_files(trained, short, tmp_path):
    frames = [short.frame(index % len(short.frames)) for index in range(BATCH + 1)]
    masks = lrtl.predict(str(trained), frames)
    assert masks.dtype == bool and masks.shape == (len(frames), short.height, short.width)
    (tmp_path / "walk").mkdir()
    for index, frame in enumerate(frames):
        Image.fromarray(frame).save(tmp_path / f"walk/{index}.png")
    predict_paths(trained, [tmp_path / "walk"], tmp_path / "out")
    assert np.array_equal(masks, masks_in(tmp_path / "out/walk"))
    assert np.array_equal(lrtl.predict(trained, frames[0][None])[0], masks[0])
    with pytest.raises(ValueError, match="frames are float64"):
        lrtl.predict(trained, np.zeros((2, 48, 64, 3)))


def test_a_video_a_still_image_and_one_of_odd_size(trained, tmp_path):
    write_video(tmp_path / "clip.mp4", [scene(0, t) for t in range(11)])
    Image.fromarray(scene(1, 3, 61, 97)).save(tmp_path / "my photo.png")
    out, inputs = tmp_path / "out", [tmp_path / "clip.mp4", tmp_path / "my photo.png"]
    before = [path.read_bytes() for path in inputs]
    predict_paths(trained, inputs, out)
    assert sorted(path.name for path in out.iterdir()) == [
        *("clip", "clip.mp4", "clip.png", "clip_motion.png", "clip_objects", VIEWER),
        *("my_photo", "my_photo.png", WORK),
    ]
    assert masks_in(out / "clip").shape == (11, 60, 98)
    assert masks_in(out / "my_photo").shape == (1, 61, 97)
    assert Image.open(out / "my_photo.png").size == (97, 61)
    assert Image.open(out / "my_photo/my photo.png").mode == "P"
    with av.open(out / "clip.mp4") as video:
        assert video.streams.video[0].average_rate == 25  # the clip's own
    assert [path.read_bytes() for path in inputs] == before


def test_the_overlay_is_tinted_where_the_mask_is(trained, tmp_path):
    Image.fromarray(scene(1, 3)).save(tmp_path / "a.png")
    predict_paths(trained, [tmp_path / "a.png"], out := tmp_path / "out")
    (picture,), (frame,) = decode(out / "a.png"), decode(tmp_path / "a.png")
    mask = read_mask(out / "a/a.png") > 0
    changed = (picture != frame).any(-1)
    assert changed[mask].mean() > 0.99
    assert not changed[~mask].all()


def test_what_is_there_is_not_replaced(trained, tmp_path):
    for name in ("a", "b"):
        (tmp_path / name).mkdir()
        Image.fromarray(scene(0, 0)).save(tmp_path / name / "photo.png")
    photo = tmp_path / "a/photo.png"
    for out in (tmp_path / "a", tmp_path, tmp_path / "b/../a"):
        with pytest.raises(ValueError, match=r"photo\.png overlap.* -o"):
            predict_paths(trained, [photo], out)
    for _ in range(2):  # the outputs of the first call are no inputs of the second
        predict_paths(trained, [tmp_path / "a"], tmp_path / "a/new")
    assert {path.name for path in (tmp_path / "a/new").glob("*/")} == {"a", WORK}
    with pytest.raises(ValueError, match=r"b/photo.png .*-o"):
        predict_paths(trained, [photo], tmp_path / "b")
    assert len(list((tmp_path / "b").iterdir())) == 1
    predict_paths(trained, [photo, tmp_path / "b/photo.png"], tmp_path / "out")
    assert {path.name for path in tmp_path.glob("out/*.png")} == {"a_photo.png", "b_photo.png"}


@pytest.mark.long
def test_what_cannot_be_read_is_named_by_the_command(trained, tmp_path):
    Image.fromarray(scene(0, 0)).save(tmp_path / "photo.png")
    failed = command("predict", trained, tmp_path / "none.png", "-o", tmp_path / "out")
    assert failed.returncode == 1
    assert failed.stderr.startswith(f"lrtl predict: there is no {tmp_path}/none.png")
    with pytest.raises(ValueError, match=r"nowhere .*results/runs"):
        predict_paths(tmp_path / "nowhere", [tmp_path / "photo.png"], tmp_path / "out")
    (tmp_path / "torn.png").write_bytes((tmp_path / "photo.png").read_bytes()[:99])
    with pytest.raises(ValueError, match=r"torn\.png .*image"):
        predict_paths(trained, [tmp_path / "torn.png"], tmp_path / "out")
    assert not (tmp_path / "out").exists()
    (trained / SHARES).write_text("component,sequences,share\n")
    with pytest.raises(ValueError, match=r"foreground.csv is damaged"):
        predict_paths(trained, [tmp_path / "photo.png"], tmp_path / "out")
    (trained / SHARES).unlink()
    with pytest.raises(
        ValueError, match=r"run/foreground.csv is missing.*; where .*/foreground.csv"
    ):
        predict_paths(trained, [tmp_path / "photo.png"], tmp_path / "out")


def photos_in(folder, count=3, sizes=((60, 98),)):
    """Photos of alternating sizes."""
    folder.mkdir()
    paths = [folder / f"{index}.png" for index in range(count)]
    for index, path in enumerate(paths):
        Image.fromarray(scene(0, index, *sizes[index % len(sizes)])).save(path)
    return paths


def content(folder):
    """The files of an output folder, without its viewer and records."""
    files = (path for path in folder.rglob("*") if WORK not in path.parts and path.name != VIEWER)
    return {path: path.read_bytes() for path in files if path.is_file()}


def test_a_bad_file_among_many_is_named_when_the_others_are_done(trained, tmp_path):
    photos = photos_in(tmp_path / "photos", 5)
    photos[1].write_bytes(photos[1].read_bytes()[:99])
    (tmp_path / "out/3").mkdir(parents=True)
    (tmp_path / "out/3/mine.txt").write_text("work")
    with pytest.raises(ValueError, match=r"^3 of 6 .*\n.*typo.png\n.*/1.png .*\n.*out/3 .*$"):
        predict_paths(trained, [*photos, tmp_path / "typo.png"], tmp_path / "out")
    made = {path.relative_to(tmp_path / "out").as_posix() for path in content(tmp_path / "out")}
    inside = (f"/{OBJECTS_FILE}", f"/{SUMS}")
    of = [f"{k}{name}" for k in (0, 2, 4) for name in (".png", f"/{k}.png", *inside)]
    assert made == {*of, "3/mine.txt", WAITING}


def test_what_an_earlier_call_made_is_kept_until_its_input_or_the_run_changes(
    trained, tmp_path, caplog
):
    photos, out = photos_in(tmp_path / "photos"), tmp_path / "out"
    predict_paths(trained, photos[:2], out)
    before = content(out)
    os.utime(photos[0])
    predict_paths(trained, photos, out)
    assert "Kept 2 of 3" in caplog.text
    assert before.items() <= content(out).items()
    times = {path: path.stat().st_mtime_ns for path in content(out)}

    def made_anew():
        predict_paths(trained, photos, out)
        new = {path: path.stat().st_mtime_ns for path in content(out)}
        changed = {path.relative_to(out).parts[0] for path in new if new[path] != times.get(path)}
        times.update(new)
        return changed

    assert made_anew() == set()
    Image.fromarray(scene(2, 9)).save(photos[1])
    assert made_anew() == {"1", "1.png", EARLIER}
    assert {path.name for path in (out / EARLIER / "1").iterdir()} == {"1", "1.png", WORK, VIEWER}
    (out / "0.png").unlink()
    assert made_anew() == {"0", "0.png"}
    with whole_file(trained / SHARES) as path:
        path.write_text("component,sequences,share\n0,4,0.9\n1,4,0.1\n2,3,0.45\n")
    assert made_anew() == {"0", "0.png", "1", "1.png", "2", "2.png", EARLIER}


def test_masks_of_another_clip_of_the_same_name_are_not_replaced(trained, tmp_path):
    """Those of a clip that was moved, or that changed where it is, are its own."""
    first, second = (tmp_path / day / "0.png" for day in ("monday", "tuesday"))
    for path, hue in ((first, 0), (second, 2)):
        path.parent.mkdir()
        Image.fromarray(scene(hue, 1)).save(path)
    out = tmp_path / "out"
    predict_paths(trained, [first], out)
    before = content(out)
    predict_paths(trained, [second], out)
    assert before.items() < content(out).items() and (out / "tuesday_0/0.png").exists()
    before = content(out)
    predict_paths(trained, [first.rename(tmp_path / "0.png")], out)
    assert content(out) == before


def test_a_bad_entry_of_a_folder_leaves_the_others_to_be_done(trained, tmp_path):
    """And a picture that no video can show, those behind it."""
    folder = tmp_path / "mixed"
    folder.mkdir()
    write_video(folder / "whole.mp4", [scene(0, 1)] * 2)
    (folder / "lost.mp4").symlink_to("nowhere")
    wide = np.zeros((16, 17000, 3), np.uint8)
    (tmp_path / "wide").mkdir()
    for t in range(2):
        Image.fromarray(wide).save(tmp_path / f"wide/{t}.png")
    with pytest.raises(ValueError) as fault:
        predict_paths(trained, [tmp_path / "wide", folder], tmp_path / "out")
    first, second, third = str(fault.value).splitlines()
    assert first.startswith("2 of 3")
    assert "lost.mp4 is a broken link" in second and "17000 x 16" in third
    assert (tmp_path / "out/whole.mp4").exists()


@pytest.mark.parametrize("name", ["0/00000.png", "0/notes.txt", "0.png"])
def test_what_was_changed_since_is_not_replaced(trained, tmp_path, name):
    """A mask that was corrected by hand, for one."""
    photos, out = photos_in(tmp_path / "photos"), tmp_path / "out"
    predict_paths(trained, photos, out)
    (out / name).write_bytes(b"mine")
    before = content(out)
    Image.fromarray(scene(2, 9)).save(photos[0])
    with pytest.raises(ValueError, match=rf"1 of 3 .*\n.*out/{name}"):
        predict_paths(trained, photos, out)
    assert content(out) == before


def test_a_call_that_is_killed_between_masks_and_overlay_goes_on(trained, tmp_path, monkeypatch):
    photos, out, replace = photos_in(tmp_path / "photos", 1), tmp_path / "out", os.replace

    def killed(source, target):
        if target == out / "0.png":
            raise KeyboardInterrupt
        replace(source, target)

    for change in (0, 1):  # the first time, and when what was there is made anew
        Image.fromarray(scene(change, 9)).save(photos[0])
        with monkeypatch.context() as patched, pytest.raises(KeyboardInterrupt):
            patched.setattr(os, "replace", killed)
            predict_paths(trained, photos, out)
        assert (out / "0").exists() and not (out / "0.png").exists()
        predict_paths(trained, photos, out)
        assert (out / "0.png").exists()


def test_a_folder_of_images_of_several_sizes_holds_photos(trained, tmp_path, caplog):
    """One of a single size holds the frames of a clip, on their side or not."""
    photos = photos_in(tmp_path / "photos", 3, [(60, 98), (97, 61)])
    predict_paths(trained, [tmp_path / "photos"], tmp_path / "out")
    assert "photos: 3 images of 2 sizes, each is segmented on its own" in caplog.text
    assert {path.name for path in (tmp_path / "out").glob("*.png")} == {p.name for p in photos}
    photos = photos_in(tmp_path / "clip", 2, [(60, 98), (98, 60)])
    exif = Image.Exif()
    exif[0x0112] = 6
    Image.open(photos[1]).save(photos[1], exif=exif)
    predict_paths(trained, [tmp_path / "clip"], tmp_path / "new")
    assert len(list((tmp_path / "new/clip").glob("*.png"))) == 2
    assert (tmp_path / "new/clip.mp4").exists()


def test_sound_alone_and_broken_videos_are_named(trained, tmp_path):
    with av.open(tmp_path / "sound.mp4", "w") as file:
        stream = file.add_stream("aac", rate=44100)
        silence = np.zeros((1, 1024), np.float32)
        frame = av.AudioFrame.from_ndarray(silence, format="fltp", layout="mono")
        frame.sample_rate, frame.pts = 44100, 0
        file.mux([*stream.encode(frame), *stream.encode()])
    (tmp_path / "broken.mp4").write_bytes(b"no video")
    for name in ("sound", "broken"):
        with pytest.raises(ValueError, match=rf"{name}.mp4: frame 0 cannot be decoded"):
            predict_paths(trained, [tmp_path / f"{name}.mp4"], tmp_path / "out")


@pytest.mark.long
def test_a_network_learns_from_a_clip_before_it_segments_that(motions, tmp_path, monkeypatch):
    """And from no image, nor from a clip of one frame; other steps make another result."""
    run, learnt = tmp_path / "run", []
    losses = replace(LOSSES, trajectory_weight=0.0, smoothness_weight=0.0)
    train(motions, SAMPLES, NETWORK, losses, replace(TRAINING, steps=2), 0, run)
    with whole_file(run / SHARES) as path:
        path.write_text("component,sequences,share\n0,4,0.1\n1,4,0.9\n2,3,0.45\n")
    write_video(tmp_path / "clip.mp4", [scene(0, t) for t in range(6)])
    Image.fromarray(scene(0, 0)).save(tmp_path / "photo.png")
    write_video(tmp_path / "one.mp4", [scene(0, 0)])

    def adapt(weights, network, sequence, flow, steps):
        learnt.append(steps)
        model = adapted(weights, network, sequence, flow, steps)
        model.head.bias.data = torch.tensor([0.0, 99.0, 0.0])  # all is foreground
        return model

    monkeypatch.setattr("lrtl.train.segmenter.adapted", adapt)
    for steps in (2, 2, 3):
        inputs = [tmp_path / name for name in ("clip.mp4", "photo.png", "one.mp4")]
        predict_paths(run, inputs, tmp_path / "out", adapt=steps)
        assert masks_in(tmp_path / "out/clip").mean((1, 2)).tolist() == [1] * 6
    assert learnt == [2, 3]


def test_an_output_folder_stands_for_its_network(trained, tmp_path):
    work = tmp_path / "out/pipeline/together"
    run = shutil.copytree(trained, work / "results/runs/clips/taught/seed0")
    (work / ".lrtl").touch()
    frames = [scene(0, 0)]
    np.testing.assert_array_equal(lrtl.predict(tmp_path / "out", frames), lrtl.predict(run, frames))
    shutil.copytree(work, work.with_name("upright"))
    with pytest.raises(ValueError, match=r"together/.*upright/"):
        lrtl.predict(tmp_path / "out", frames)


def test_results_of_the_first_release_are_set_aside(trained, tmp_path, caplog):
    old_outputs = unpack_outputs(tmp_path / "old")
    out = old_outputs / "v1_predicted"
    predict_paths(trained, [old_outputs / "ball.mp4"], out)
    assert (out / "ball_objects").exists() and f"{out / 'ball'} is moved" in caplog.text
    (out / "ball" / ABOUT).write_text('{"format": 99}')
    with pytest.raises(ValueError, match=rf"{ABOUT} has format version 99"):
        predict_paths(trained, [old_outputs / "ball.mp4"], out)


@pytest.mark.parametrize(
    "names",
    [
        ["a.jpg", "b.png", "c.webp"],
        ["IMG_0001.jpg", "IMG_0002.jpg", "DSC_0001.jpg", "DSC_0002.jpg"],
        ["a.jpg", "a.png"],
        ["a.jpg", "b.jpg", "film.mp4"],
        ["a.jpg", "b.jpg", "trip/c.jpg", "trip/d.png"],
    ],
)
def test_every_photo_of_a_folder_gets_a_mask(trained, tmp_path, names):
    for index, path in enumerate(tmp_path / "photos" / name for name in names):
        path.parent.mkdir(exist_ok=True)
        if path.suffix == ".mp4":
            write_video(path, [scene(0, index)])
        else:
            Image.fromarray(scene(0, index)).save(path)
    predict_paths(trained, [tmp_path / "photos"], tmp_path / "out")
    masks = [path for path in tmp_path.glob("out/*/*.png") if "_objects" not in path.parent.name]
    assert len(masks) == len(names)


@pytest.mark.parametrize("bars", [((50, 50), (0, 0)), ((0, 0), (20, 20)), ((0, 16), (0, 0))])
def test_black_bars_change_no_mask(trained, bars):
    picture = scene(1, 3).clip(40)
    (plain,), (boxed,) = (
        lrtl.predict(trained, [f]) for f in (picture, np.pad(picture, (*bars, (0, 0))))
    )
    assert plain.any() and np.array_equal(boxed, np.pad(plain, bars))


@pytest.mark.long
@pytest.mark.parametrize(
    ("flags", "numbers"),
    [
        ({"frames": "3:6"}, [3, 4, 5]),
        ({"frames": "7:8"}, [7]),
        ({"times": "0.16-0.36", "every": 2}, [4, 6, 8]),
    ],
)
def test_a_range_has_the_masks_and_names_of_the_whole_clip(trained, tmp_path, flags, numbers):
    write_video(clip := tmp_path / "a.mp4", [scene(0, t, *SIZE) for t in range(11)])
    predict_paths(trained, [clip], out := tmp_path / "out")
    whole = masks_in(out / "a")
    predict_paths(trained, [clip], out, **flags)
    assert sorted(int(path.stem) for path in out.glob("a/*.png")) == numbers
    assert (masks_in(out / "a") == whole[numbers]).mean() > 0.9999
    assert len([*decode(out / "a.mp4")]) == len(exported(out, "coco")) == len(numbers)
    with pytest.raises(ValueError, match=r"a\.mp4 .*range"):
        predict_paths(trained, [clip], out, frames="20:")


@pytest.mark.parametrize("inner", ["", "results", "results/runs/mine"])
def test_the_results_of_a_project_are_never_footage(tmp_path, inner):
    for name in ("a", "b"):
        (run := tmp_path / f"project/results/runs/mine/{name}/seed0").mkdir(parents=True)
        (run / "weights.safetensors").touch()
    for photo in ("new.png", "project/results/runs/mine/a/picture.png"):
        Image.new("RGB", (32, 32)).save(tmp_path / photo)
    with pytest.raises(ValueError, match=r"name one of .*a/seed0, .*b/seed0"):
        predict_paths(tmp_path / "project" / inner, [tmp_path / "new.png"], tmp_path / "out")
    with pytest.raises(ValueError, match="no footage"):
        find_clips(tmp_path / "project/results")
    assert find_clips(tmp_path, photos=True) == [tmp_path]  # the one photo
