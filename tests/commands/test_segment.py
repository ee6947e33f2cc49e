"""Arguments of `lrtl segment` and `lrtl.segment`, and trained qualities with a mock workflow."""

import os
import shlex
import tempfile
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch
import yaml
from PIL import Image

import lrtl
from lrtl.clips.qualities import DEFAULT_QUALITY, QUALITIES, Options, choose_quality
from lrtl.clips.shots import find_shots
from lrtl.clips.timing import Timing
from lrtl.commands import workflow_run
from lrtl.commands.command_line import app, parse
from lrtl.commands.jobs import LOCK, Failed, Stopped
from lrtl.commands.plan import dry_run
from lrtl.commands.predict import find_run
from lrtl.commands.segment import segment_clips, segment_paths
from lrtl.datasets.clips import Shot
from lrtl.files.images import read_mask, write_mask
from lrtl.files.whole import checked, whole_file, whole_folder
from lrtl.machine.cores import FETCH_MIRROR
from lrtl.media.arrays import as_frames
from lrtl.media.bars import NO_BARS, Bars
from lrtl.media.decoding import decode
from lrtl.workflow.estimates import COLUMNS
from tests.clips.fakes import clip_at, contents, segmented  # noqa: F401
from tests.commands.helpers import pan
from tests.datasets.videos import scene, write_video

pytestmark = pytest.mark.usefixtures("segmented")

OUT, TOGETHER = Path("out"), Path("out/pipeline/together")


def told(work=TOGETHER):
    return yaml.safe_load((work / "clips.yaml").read_text())


def mock_workflow(_arguments, work, *_):
    """Write full masks of the shots without their letterbox, and a network that names them."""
    results, run = work / "results", f"clips/{told(work)['tables']['clips'][0]}/seed0"
    for name in told(work)["clips"]:
        shot = Shot.open(work / f"resources/clips/{name}.json")
        mask = shot.bars.cut_off(np.ones((shot.height, shot.width)))
        write_mask(results / f"pictures/clips/motion/{name}.png", mask)
        for kind, about in {"masks": "motion.json", "objects": "objects.json"}.items():
            with whole_folder(results / kind / run / name) as folder:
                (folder / about).write_text('{"stability": 1.0, "frames": 9, "of": 9}')
                for frame in shot.names():
                    write_mask(folder / f"{frame}.png", mask)
    for file in (f"runs/{run}/weights.safetensors", f"foreground/{run}.csv"):
        with whole_file(results / file) as path:
            path.write_text(" ".join(sorted(told(work)["clips"])) + "\n")


@pytest.fixture
def trainings(monkeypatch):
    """Replace the workflow, and list the work folders in which it ran."""
    plan, names = pd.DataFrame([["train", "CPU", 1, 1.0, 0.0, 1.0, 0.0, ""]], columns=COLUMNS), []
    notices = ["This call would replace a@0. `snakemake --rerun-triggers mtime` keeps it."]
    monkeypatch.setattr(workflow_run, "read_dry_run", lambda *_: ([], notices))
    monkeypatch.setattr(workflow_run, "tabulate", lambda *_: plan)
    monkeypatch.setattr(
        workflow_run, "run", lambda *a: names.append(a[1].name) or mock_workflow(*a)
    )
    return names


def train(*clips, **flags):
    segment_clips([*map(Path, clips)], out=OUT, quality="fast", threads=1, **flags)


def test_each_clip_may_have_a_network_of_its_own(trainings):
    clip_at(Path("film.mp4"), 8, cut=True)
    for name in ("a", "b"):  # links have their own names, whatever they lead to
        Path(f"{name}.mp4").symlink_to(clip_at(Path(name, "video.mp4"), 2))
    Path("bad.mp4").write_bytes(b"no video")
    with pytest.raises(ValueError, match=r"^1 of 5 .*\n.*bad\.mp4"):
        train("film.mp4", "bad.mp4", "a.mp4", "b.mp4", each=True)
    assert trainings == ["film", "a", "b"]
    about = told(OUT / "pipeline/film")
    assert about["clips"] == ["film_1", "film_2"]
    assert about["seeds"] == [0] and about["sequences"] is None  # whatever config.yaml says


def test_a_finished_training_leaves_no_path_in_its_settings(trainings):
    Path("config.yaml").write_text("datasets: {mine: {folder: alice/videos}}")
    for frames in (":", "0:2"):
        train(clip_at(Path("alice/a.mp4")), frames=frames)
    files = [path for path in OUT.rglob("*") if path.is_file()]
    assert len(trainings) == 2 and not [path for path in files if b"alice" in path.read_bytes()]


def test_a_bad_clip_is_named_before_the_others_are_trained_on(trainings, caplog):
    Path("bad.mp4").write_bytes(b"no video")
    with pytest.raises(ValueError, match=r"bad\.mp4"):
        train("bad.mp4", clip_at(Path("a.mp4")))
    assert told()["clips"] == ["a"] and caplog.text.index("bad.mp4") < caplog.text.index("In total")


@pytest.mark.long
@pytest.mark.parametrize(
    ("failing", "kind", "error", "done"),
    [
        ("a", Failed, r"^1 of 3 .*\ntrain a\n.*again.*$", "bc"),
        ("abc", Failed, r"^3 of 3 .*\ntrain a\n(.|\n)*train c\n.*again.*$", ""),
        ("b", Stopped, r"^train b\n.*again.*$", "a"),
    ],
)
def test_a_failed_training_stops_no_other(failing, kind, error, done, trainings, monkeypatch):
    def run(arguments, work, *_):
        if work.name in failing:
            raise kind(f"train {work.name}")
        mock_workflow(arguments, work)

    monkeypatch.setattr(workflow_run, "run", run)
    with pytest.raises(ValueError, match=error):
        train(*(clip_at(Path(f"{name}.mp4"), 2) for name in "abc"), each=True, keep_nothing=True)
    assert sorted(path.stem for path in OUT.glob("*.mp4")) == [*done]
    assert (OUT / "pipeline" / failing[0] / "clips.yaml").exists()


def test_a_failed_training_takes_no_earlier_shots_away(trainings, monkeypatch):
    segment_clips([clip := clip_at(Path("film.mp4"), 8, cut=True)], out=OUT)
    monkeypatch.setattr(workflow_run, "run", fail)
    with pytest.raises(Failed):
        train(clip, frames="0:8")
    assert (OUT / "film_2").exists()


def fail(*_):
    raise Failed("rule train failed")


@pytest.mark.long
def test_a_network_is_trained_again_only_for_other_settings_or_clips(trainings):
    a, b = (clip_at(Path(f"{name}.mp4"), 2, hue) for hue, name in enumerate("ab"))
    for clips, flags, count in (
        ([a], {"components": 6, "keep_nothing": True}, 1),
        ([a], {"components": 6, "keep_nothing": True}, 1),
        ([a], {"components": 6}, 2),  # its masks are there, and its network is not
        ([a], {"components": 6}, 2),
        ([a], {}, 3),
        ([a], {"components": 4}, 3),  # the default
        ([b], {}, 4),
        ([a], {}, 5),
        ([a, b], {}, 6),
        ([b, a], {}, 6),
    ):
        train(*clips, **flags)
        assert len(trainings) == count and (TOGETHER / "clips.yaml").exists() == (count > 1)
        for name in ("weights.safetensors", "foreground.csv") * (count > 1):
            assert (find_run(OUT) / name).read_text().split() == sorted(c.stem for c in clips)
    write_mask(OUT / "a/00000.png", np.zeros((32, 48)))
    train(a, b, keep_nothing=True)
    assert [path.name for path in TOGETHER.iterdir()] == [LOCK]
    with pytest.raises(ValueError, match=r"a/00000\.png"):
        train(a, components=6)
    assert len(trainings) == 6


def test_the_folder_stands_for_the_network_of_the_last_command(trainings, monkeypatch):
    a, b = (clip_at(Path(f"{name}.mp4"), 2, hue) for hue, name in enumerate("ab"))
    for clip, each in ((a, True), (b, False), (a, True), (b, False)):
        train(clip, each=each)
        assert (find_run(OUT) / "weights.safetensors").read_text().split() == [clip.stem]
    with monkeypatch.context() as patch, pytest.raises(Failed):  # after training, before the masks
        patch.setattr(workflow_run, "run", lambda *given: mock_workflow(*given) or fail())
        train(a, b)
    train(b)
    assert (find_run(OUT) / "weights.safetensors").read_text().split() == ["b"]


def test_a_network_of_an_earlier_release_is_kept_and_completed(trainings):
    a, b = (clip_at(Path(f"{name}.mp4"), 2, hue) for hue, name in enumerate("ab"))
    train(a)
    train(b)
    for clip, count in ((b, 2), (a, 3)):
        (OUT / "pipeline/networks.json").unlink()
        (find_run(OUT) / "foreground.csv").unlink()
        train(clip)
        assert len(trainings) == count and (find_run(OUT) / "foreground.csv").exists()


def test_one_line_estimates_all_networks_without_the_words_of_the_workflow(trainings, caplog):
    train(clip_at(Path("a.mp4"), 2))
    write_video(Path("tall.mp4"), [scene(0, t, 48, 32) for t in range(2)])
    caplog.clear()
    train(clip_at(Path("b.mp4"), 2, 1), "tall.mp4")
    (estimate,) = [line for line in caplog.messages if "CPU" in line]
    assert "2.0 CPU hours" in estimate and "\n" not in estimate
    said = "\n".join(caplog.messages)
    assert "replaces the network" in said
    assert not [word for word in ("snakemake", "rule", "@", "together") if word in said]


@pytest.mark.parametrize(
    ("chosen", "error", "gpus"),
    [("", None, 2), ("", "busy", 0), ("cpu", None, 0), ("cuda:1", None, 1)],
)
def test_jobs_ask_for_the_gpus_that_work(trainings, monkeypatch, chosen, error, gpus):
    seen = []
    monkeypatch.setenv("LRTL_DEVICE", chosen)
    monkeypatch.setattr(torch.cuda, "device_count", lambda: 2)
    monkeypatch.setattr(workflow_run, "probe", lambda _: (error, []))
    monkeypatch.setattr(workflow_run, "run", lambda *a: seen.extend(a[0]) or mock_workflow(*a))
    train(clip_at(Path("a.mp4"), 2))
    assert f"gpu={gpus}" in seen and told()["presets"]["fast"]["gpu"] == (gpus > 0)


def test_a_device_that_cannot_train_is_refused_before_any_job(trainings, monkeypatch):
    monkeypatch.setenv("LRTL_DEVICE", "mps")
    with pytest.raises(ValueError, match=r"float64.*--device cpu"):
        train(clip_at(Path("a.mp4"), 2))
    assert not trainings


def test_an_export_gives_the_reason_why_a_clip_was_refused(caplog):
    clips = [clip_at(Path("long.mp4"), 8), clip_at(Path("short.mp4"), 2)]
    with pytest.raises(ValueError, match=r"short\.mp4"):
        segment_clips(clips, out=OUT, times="0.2-")
    caplog.clear()
    assert app.meta(["export", "out", "--to=csv", "-o", "a.csv"], result_action="return_value") == 0
    assert "choose an earlier range" in caplog.text and "repeat" not in caplog.text


@pytest.mark.parametrize(("text", "fps"), [("30000/1001", 30000 / 1001), ("12,5", 12.5), ("8", 8)])
def test_a_frame_rate_may_be_a_fraction(text, fps):
    given = parse(["segment", "a", "-o", "out", "--fps", text])[1].arguments["fps"]
    assert Timing.parse(None, given).fps == fps
    with pytest.raises(ValueError, match="--fps"):
        Timing.parse(None, f"{text}/0")


@pytest.mark.long
def test_qualities_replace_each_other(trainings):
    clip = clip_at(Path("a.mp4"))
    for quality in ("instant", "fast", "instant", "fast"):
        segment_clips([clip], out=OUT, quality=quality)
        assert read_mask(OUT / "a/00000.png").all() == (quality == "fast")


def test_masks_that_are_changed_during_training_stay(trainings, monkeypatch):
    segment_clips([clip := clip_at(Path("a.mp4"))], out=OUT)
    mask = OUT / "a/00000.png"
    monkeypatch.setattr(
        workflow_run, "run", lambda *a: mask.write_text("mine") and mock_workflow(*a)
    )
    with pytest.raises(ValueError, match=r"a/00000\.png"):
        train(clip)
    assert mask.read_text() == "mine"


@pytest.mark.parametrize("in_config", [False, True])
def test_the_password_of_a_mirror_is_in_no_file(trainings, monkeypatch, caplog, in_config):
    mirror, seen = "https://me:secret@mirror.invalid/weights", []
    Path("config.yaml").write_text("objects: {gap: 5}\n" + f"mirror: {mirror}" * in_config)
    monkeypatch.setattr(
        workflow_run,
        "run",
        lambda *a: seen.append(os.environ[FETCH_MIRROR]) or mock_workflow(*a),
    )
    train(clip_at(Path("a.mp4")), mirror=None if in_config else mirror)
    assert seen == [mirror] and FETCH_MIRROR not in os.environ
    assert b"secret" not in b"".join(contents(OUT).values()) and "secret" not in caplog.text
    assert yaml.safe_load((TOGETHER / "config.yaml").read_text()) == {"objects": {"gap": 5}}


def test_arrays_of_other_shapes_are_named(tmp_path, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    frames = np.stack(pan(0, 6))
    other = "expected uint8 \\(F, H, W, 3\\)"
    for given, error in (
        (frames / 255, rf"frames are float64 \(6, 60, 98, 3\), {other}"),
        (frames[0], rf"frames are uint8 \(60, 98, 3\), {other}"),
        ([*frames[:2], frames[0, :9]], r"frame 2 is uint8 \(9, 98, 3\), expected uint8 \(60, 98"),
        ([*frames[:2], frames[0] / 255], r"frame 2 is float64 \(60, 98, 3\), expected uint8"),
        (list(frames[..., 0]), rf"frames are uint8 \(6, 60, 98\), {other}"),
        ([], "number of frames is 0, expected 2 or more"),
        (frames[:1], "number of frames is 1, expected 2 or more"),
        ("none.mp4", "there is no none.mp4"),
        (None, "frames are a NoneType, expected arrays"),
    ):
        with pytest.raises(ValueError, match=error):
            lrtl.segment(given)
    with pytest.raises(ValueError, match="number of frames is 0, expected 2 or more"):
        lrtl.segment([], "fast")
    assert list(tmp_path.iterdir()) == []
    expected = as_frames(frames)
    for given in (list(frames), tuple(map(Image.fromarray, frames)), torch.from_numpy(frames)):
        assert np.array_equal(as_frames(given), expected)


def test_a_failed_training_on_an_array_can_be_continued(trainings, monkeypatch, tmp_path):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    assert np.all(lrtl.segment(pan(0, 2), components=6).masks) and not [*tmp_path.iterdir()]
    monkeypatch.setattr(workflow_run, "run", fail)
    with pytest.raises(Stopped, match=r"^rule train failed\n") as stopped:
        lrtl.segment(
            pan(0, 2), components=6, refine=True, mirror="https://me:secret@mirror.invalid"
        )
    (folder,) = tmp_path.iterdir()
    settings = told(folder / TOGETHER)
    assert "secret" not in str(stopped.value)
    monkeypatch.setattr(workflow_run, "run", mock_workflow)
    function, given = parse(shlex.split(str(stopped.value).rpartition(": lrtl ")[2]))
    function(*given.args, **given.kwargs)
    assert told(folder / TOGETHER) == settings and len([*folder.glob("out/clip/*.png")]) == 2


def test_what_cannot_be_segmented_is_named():
    clips = [clip_at(Path("clip.mp4"))]
    if not torch.cuda.is_available():
        with pytest.raises(ValueError, match="GPU"):
            segment_paths(clips, OUT, Options("paper"))
    with pytest.raises(ValueError, match="preset 'none'"):
        segment_paths(clips, OUT, Options("none"))
    with pytest.raises(ValueError, match="--frames"):
        segment_clips(clips, out=OUT, frames="5")


def test_nothing_of_the_users_own_is_replaced(tmp_path):
    """The output may hold no clip and no files of something else, not even beside the clip."""
    clip_at(Path("videos/clip.mp4"))
    Path("other").mkdir()
    Path("other/thesis.txt").write_text("years of work")
    before = contents(tmp_path)
    for clip, out, error in (
        ("videos/clip.mp4", ".", "overlap"),
        ("videos", "videos", "overlap"),
        ("videos/clip.mp4", "videos/clip.mp4", "overlap"),
        ("videos", "other", "^other .*-o"),
        ("videos", "other/thesis.txt", "^other/thesis.txt .*-o"),
    ):
        with pytest.raises(ValueError, match=error):
            segment_clips([Path(clip)], out=Path(out))
    assert contents(tmp_path) == before


@pytest.mark.parametrize("bars", [NO_BARS, Bars(0, 0, 60, 60)])
def test_portrait_clips_are_trained_on_upright(trainings, bars):
    """Also between bars, which the outputs get back."""
    write_video(Path("clip.mp4"), [bars.put_back(frame.swapaxes(0, 1)) for frame in pan(0, 2)])
    train("clip.mp4", size=(96, 160), components=3)
    about = told()["datasets"]["clips"]
    assert about["flow"] == about["tracks"] == {"size": [480, 270]}
    assert about["network"] == {"input_size": [160, 96], "components": 3}
    assert about["samples"] == {"flow_size": [160, 96]}
    expected = bars.put_back(np.ones((98, 60)))
    for folder in ("clip", "clip_objects"):
        np.testing.assert_array_equal(read_mask(checked(OUT / folder) / "00000.png"), expected)
    assert next(decode(OUT / "clip.mp4")).shape[:2] == expected.shape
    assert (OUT / "clip/motion.json").exists() and (OUT / "clip_motion.png").exists()


def test_clips_of_two_shapes_have_a_network_each(trainings):
    write_video(Path("tall.mp4"), [frame.swapaxes(0, 1) for frame in pan(0, 2)])
    train(clip_at(Path("wide.mp4")), "tall.mp4")
    for name, clip, size in (("together", "wide", None), ("upright", "tall", [128, 64])):
        about = told(OUT / "pipeline" / name)
        assert about["clips"] == [clip]
        assert about["datasets"]["clips"]["network"].get("input_size") == size


@pytest.mark.long
def test_the_workflow_plans_what_the_arguments_ask_for(tmp_path):
    """Also beside a folder that could be taken for a profile of Snakemake."""
    Path("default").mkdir()
    shots, work = find_shots(clip_at(Path("clip.mp4"))), tmp_path / "work"
    options = Options(*choose_quality("dino", 20, None, True, False), {"objects": {"gap": 5}})
    jobs = dry_run(workflow_run.snakemake_arguments(shots, work, options), work)
    own = {job.rule: job.command for job in jobs if job.wildcards.get("experiment") == "flow_only"}
    assert (
        own["train"].flags["network"] == ["unet_dino"] and own["train"].number("components") == 20
    )
    assert Path(own["train"].flags["backbone_weights"][0]).name == "dinov2_small.safetensors"
    assert own["merge"].flags["refinement"] == ["probe"] and own["objects"].number("gap") == 5


def test_arguments_that_concern_training():
    def chosen(quality, components=None, size=None, each=False):
        quality, overrides = choose_quality(quality, components, size, False, False, each)
        return quality, {name: section for name, section in overrides.items() if section}

    assert chosen(DEFAULT_QUALITY) == ("instant", {})
    assert chosen(DEFAULT_QUALITY, each=True) == ("fast", {})
    sized = {"network": {"input_size": [96, 160]}, "samples": {"flow_size": [96, 160]}}
    assert chosen(DEFAULT_QUALITY, size=(96, 160)) == ("fast", sized)
    assert chosen("dino", size=(320, 512))[1] == {"network": {"input_size": [320, 512]}}
    assert chosen("cpu", 20)[1] == {"network": {"components": 20}}
    assert chosen("paper", 20)[1]["merge"] == {"grouping": "normalised_cut"}
    for arguments, named in (
        (("instant", 6), "--components"),
        (("raft", None, None, True), "--each"),
        (("fast", 1), "components is 1"),
        (("fast", None, (100, 160)), "32 px"),
        (("dino", None, (96, 160)), "64 px"),
    ):
        with pytest.raises(ValueError, match=named):
            chosen(*arguments)


def test_commands_of_the_first_release_still_run(trainings):
    for flags, count in (("--mirror not/needed", 0), ("--frames 0:2 --components 6", 1)):
        function, given = parse(f"segment {clip_at(Path('a.mp4'))} -o out {flags}".split())
        function(*given.args, **given.kwargs)
        assert len(trainings) == count
    assert told()["preset"] == "fast"


def test_the_help_leads_with_common_choices_and_prices_every_quality(capsys):
    app.help_print(["segment"])
    text = capsys.readouterr().out
    assert text.index("--refine") < text.index("--quality") < text.index("--components")
    assert [name for name in QUALITIES if f" {name}: " in text] == ["instant", "sam2"]
    assert all("download" in quality.description for quality in QUALITIES.values())
    assert "slower" in QUALITIES["fast"].description.lower()
