"""What `lrtl predict` makes of a network's masks. The network here marks whatever is red."""

import json
import logging
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
import pytest
from PIL import Image

import lrtl
from lrtl.clips import training_free
from lrtl.clips.folder import OutputFolder
from lrtl.clips.regions import regions_of
from lrtl.clips.summary import VIEWER, summarise
from lrtl.commands import predict as command
from lrtl.commands.export import export
from lrtl.commands.segment import segment_clips
from lrtl.evaluate.metrics import jaccard
from lrtl.figures.videos import write_video
from lrtl.files.images import read_ids, write_mask
from lrtl.files.whole import sha256_of, whole_folder
from lrtl.media.decoding import content_of, decode
from tests.clips.fakes import contents
from tests.commands.helpers import RedNetwork, cars
from tests.recordings import CAR, DARK, RED, record, yard

pytestmark = pytest.mark.long
OUT = Path("out")


@pytest.fixture(autouse=True)
def network(monkeypatch, tmp_path, caplog):
    for module in ("lrtl.commands.predict", "lrtl.clips.prediction"):
        monkeypatch.setattr(f"{module}.Predictor", RedNetwork)
    monkeypatch.setattr(RedNetwork, "calls", 0)
    monkeypatch.chdir(tmp_path)
    caplog.set_level(logging.INFO, "lrtl")


def predict(frames, name="a.mp4", **flags):
    if not Path(name).exists():
        write_video(frames, Path(name), 25)
    command.predict_paths(Path(name), out=OUT, threads=1, **flags)
    return np.stack([*map(read_ids, sorted(OUT.glob("a_objects/*.png")))])


def rows():
    export(OUT, to="csv", out=Path("rows.csv"))
    return pd.read_csv("rows.csv")


@pytest.mark.parametrize(("count", "pan"), [(2, 0), (60, 0), (60, 2)])
def test_a_resting_and_a_moving_object_keep_an_id_each(count, pan):
    frames, truth = cars(count, pan)
    ids = predict(frames)
    assert ids.max() == 2 and len(rows()) == 2 * count
    for number in (1, 2):
        assert max(jaccard(ids == own, truth == number) for own in (1, 2)) > 0.85
    assert RedNetwork.calls <= max(2, count / 4)
    assert summarise(OutputFolder(OUT), "a")["status"] == ""
    result = lrtl.predict_objects([*decode(Path("a.mp4"))])
    assert np.array_equal(result.objects, ids) and np.array_equal(result.masks, ids > 0)


def test_an_object_that_only_one_frame_shows_is_found_and_exported():
    frames, truth = record(20, lambda t: [(150, 90, CAR, RED)] * (t == 5))
    assert jaccard(predict(frames) > 0, truth > 0) > 0.85
    assert rows()["frame"].tolist() == [5]


def test_a_video_with_a_cut_has_one_folder_and_new_ids_after_it(caplog):
    scenes = (record(12, lambda t: [(90 + t, 90, CAR, RED)], yard(seed=n))[0] for n in (0, 1))
    ids = predict(np.concatenate([next(scenes), next(scenes)[:, ::-1] // [1, 1, 3]]).astype("u1"))
    assert [[*np.unique(one[one > 0])] for one in ids] == [[1]] * 12 + [[2]] * 12
    assert sorted(path.name for path in OUT.glob("*.mp4")) == ["a.mp4"]
    assert predict(None, no_cuts=True)[11:13].max() <= 2 and "--no-cuts differs" in caplog.text


def test_each_region_of_a_photo_is_an_object_and_a_speck_joins_the_nearest(caplog):
    things = [
        (50, 90, CAR, RED),
        (150, 90, CAR, RED),
        (250, 90, (8, 8), RED),
        (50, 20, (2, 2), RED),
    ]
    frame = record(1, lambda _: things)[0][0]
    Image.fromarray(frame).save("a.png")
    command.predict_paths(Path("a.png"), out=OUT)
    assert sorted(rows()["x"].round(-1)) == [50, 150, 250] and "3 objects" in caplog.text
    ids = lrtl.predict_objects(frame[None]).objects[0]
    assert len(regions_of(ids)) == 3 and ids[20, 50] == ids[90, 50]


def test_unrelated_photos_of_one_size_are_segmented_one_by_one():
    rng, frames = np.random.default_rng(0), []
    for seed in range(6):
        scene = cv2.equalizeHist(yard(seed=seed)[..., 0])[..., None].repeat(3, 2)
        frames += [record(1, lambda _: [(rng.integers(40, 280), 90, CAR, RED)], scene)[0][0]]
    result = lrtl.predict_objects(frames)
    assert np.array_equal(result.masks, [RedNetwork(None).soft(one, None) for one in frames])
    assert [one.max() for one in result.objects] == [1, 2, 3, 4, 5, 6]


def test_a_call_that_is_stopped_after_every_window_gives_the_same_files(monkeypatch):
    frames, commit = cars(110, 1)[0][:, :, :], training_free.Journal.commit
    expected, calls = predict(frames), RedNetwork.calls
    OUT.rename("unbroken")

    def stop(journal):
        commit(journal)
        if journal.path.suffix == ".masks":
            raise KeyboardInterrupt

    monkeypatch.setattr(training_free.Journal, "commit", stop)
    for _ in range(3):
        with pytest.raises(KeyboardInterrupt):
            predict(frames)
    assert np.array_equal(predict(frames), expected)
    assert RedNetwork.calls <= 2 * calls + 2  # the first frame of a window is computed again


@pytest.mark.parametrize(
    ("colour", "size", "reason"), [(DARK, CAR, "moves"), (RED, (2, 2), "specks")]
)
def test_a_network_that_does_not_fit_is_doubted(caplog, colour, size, reason):
    scene = yard(480, 270)
    predict(record(20, lambda t: [(60 + 4 * t, 130, size, colour)] * (t < 18), scene)[0])
    summary = summarise(OutputFolder(OUT), "a")
    assert summary["status"] == "doubtful" and reason in summary["remark"]
    assert "Add this video to the project" in caplog.text and "20 frames are empty" in caplog.text
    assert reason == "specks" or any(first <= 8 <= last for first, last in summary["doubtful"])


def test_a_region_is_ignored_and_a_folder_gets_times():
    (frames, truth), region = cars(4), np.zeros((180, 320), np.uint8)
    Path("a").mkdir()
    for t, frame in enumerate(frames):
        Image.fromarray(frame).save(f"a/{t}.png")
    region[:, 180:] = 255
    Image.fromarray(region).save("region.png")
    assert jaccard(predict(None, "a", ignore=Path("region.png"), fps=10) > 0, truth == 1) > 0.85
    assert rows()["time"].tolist() == [0, 0.1, 0.2, 0.3]


def test_the_masks_of_0_9_0_are_kept_and_exported_beside_new_ones(caplog):
    frames, truth = cars(3)
    write_video(frames, Path("old.mp4"), 25)
    with whole_folder(OUT / "old") as masks:
        write_video(frames, OUT / "old.mp4", 25)
        for t, mask in enumerate(truth):
            write_mask(masks / f"{t:05d}.png", mask > 0)
        about = {"format": 2, "input": content_of(Path("old.mp4")), "run": "red"}
        about |= {"clip": str(Path("old.mp4").absolute()), "overlay": sha256_of(OUT / "old.mp4")}
        (masks / "predicted.json").write_text(json.dumps(about))
    before = contents(OUT)
    predict(frames)
    predict(frames, "old.mp4")
    assert before.items() < contents(OUT).items() and "Kept 1 of 1" in caplog.text
    assert rows().groupby("clip")["area"].sum()["old"] == np.count_nonzero(truth)
    predict(frames, "old.mp4", every=2)
    assert len([*OUT.glob("old_objects/*.png")]) == 2


def test_it_replaces_neither_a_page_of_the_user_nor_the_masks_of_lrtl_segment():
    OUT.mkdir()
    (OUT / VIEWER).write_text("mine")
    predict(frames := cars(3)[0])
    assert (OUT / VIEWER).read_text() == "mine"
    OUT.rename("first")
    segment_clips([Path("a.mp4")], out=OUT)
    before = contents(OUT / "a")
    with pytest.raises(ValueError, match=r"out/a would be replaced"):
        predict(frames)
    assert contents(OUT / "a") == before


def test_the_settings_of_the_project_and_of_the_current_folder_apply():
    (run := Path("project/results/runs/mine/lrtl_self_trained/seed0")).mkdir(parents=True)
    Path("project/Snakefile").touch()
    own = {"mine": {"folder": "videos", "objects": {"smallest": 0.01}}}
    config = {"objects": {"gap": 4, "shortest": 2}, "repeated_frames": "keep", "datasets": own}
    config["mirror"] = "a folder in the project"
    Path("project/config.yaml").write_text(json.dumps(config))
    Path("config.yaml").write_text("objects: {gap: 5}")
    frames = [frame.copy() for frame in cars(3)[0]]
    for frame in frames:
        frame[10:16, 10:16] = RED
    write_video(frames, Path("a.mp4"), 25)
    command.predict_paths(run, [Path("a.mp4")], OUT, threads=1)
    used = json.loads((OUT / "pipeline/shots.records/a.json").read_text())["settings"]
    assert (used["objects.gap"], used["objects.shortest"]) == (5, 2)
    assert used["repeated_frames"] == "keep" and read_ids(OUT / "a_objects/00001.png").max() == 2
    assert predict(frames).max() == 3  # without `smallest`, the speck is an object


def test_a_project_whose_training_stopped_after_the_teacher_names_the_command():
    (run := Path("project/results/runs/mine/lrtl_rescaled/seed0")).mkdir(parents=True)
    (run / "weights.safetensors").touch()
    with pytest.raises(ValueError, match=r"unfinished.*snakemake .* mine_network"):
        command.find_run(Path("project"))
