"""The results of separate jobs as one viewer and one table. The network marks whatever is red."""

import json
import shutil
from pathlib import Path

import pandas as pd
import pytest

from lrtl.clips import renamed_videos
from lrtl.clips.collection import collect
from lrtl.commands import collection
from lrtl.commands.export import export
from lrtl.commands.repair import repair
from lrtl.files.images import read_ids, write_mask
from lrtl.workflow.cache.actions import Cache
from lrtl.workflow.cache.verdicts import Verdicts
from lrtl.workflow.jobs import Command, Job
from tests.commands.helpers import RedNetwork, cars
from tests.recordings import write_h264

pytestmark = pytest.mark.long
# Two of the files have one name, and `pipeline` is also the name of an output folder's records.
FILES = {"a_dog": "a/dog.mp4", "b_dog": "b/dog.mp4", "pipeline": "pipeline.mp4", "=cut": "=cut.mkv"}
BROKEN = "<b>broken"


def predict(root, name, file):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(collection, "Predictor", RedNetwork)
        collection.predict_video(root, root / file, root / "out/videos" / name, threads=1)


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    root = tmp_path_factory.mktemp("collection")
    for file in FILES.values():
        (root / file).parent.mkdir(exist_ok=True)
        write_h264(root / file, cars(20)[0])
    (root / "=cut.mkv").write_bytes((root / "=cut.mkv").read_bytes()[:-1500])
    (root / f"{BROKEN}.mp4").write_bytes((root / "a/dog.mp4").read_bytes()[:3000])
    files = FILES | {BROKEN: f"{BROKEN}.mp4"}
    for name, file in files.items():
        predict(root, name, file)
    collect(root / "out", [*files])
    return root


def test_the_table_is_the_export_of_all_videos(root, tmp_path, caplog):
    table = pd.read_csv(root / "out/objects.csv")
    assert [*table["clip"].unique()] == ["a_dog", "b_dog", "pipeline_mp4", "'=cut"]
    assert len(dog := table[table["clip"] == "b_dog"]) == 40 and dog["time"].max() == 0.76
    export(root / "out", to="csv", out=tmp_path / "rows.csv")
    assert (tmp_path / "rows.csv").read_bytes() == (root / "out/objects.csv").read_bytes()
    assert f"{BROKEN}.mp4" in caplog.text and "=cut.mkv" in caplog.text


def test_a_summary_does_not_list_regular_frames(root):
    (shot,) = json.loads((root / "out/videos/a_dog/summary.json").read_text())["shots"]
    assert (shot["frames"], shot["times"]) == (20, pytest.approx(0.04))


def test_a_second_attempt_keeps_the_masks_and_other_errors_fail_the_job(root, monkeypatch):
    monkeypatch.setattr(RedNetwork, "calls", 0)
    predict(root, "a_dog", "a/dog.mp4")
    assert RedNetwork.calls == 0

    def fail(*_):
        raise ValueError("the network is broken")

    monkeypatch.setattr(RedNetwork, "soft", fail)
    with pytest.raises(ValueError, match="the network is broken"):
        predict(root, "other", "a/dog.mp4")
    assert not (root / "out/videos/other/summary.json").exists()


def test_the_collection_names_no_folder(root):
    files = (path for path in (root / "out").rglob("*") if path.is_file())
    assert not [path for path in files if root.name.encode() in path.read_bytes()]


def run_if_due(forced=False):
    """Run the job of a video if the cache asks for it, and count the network's calls."""
    outputs = "results/a/objects.csv", "results/a/summary.json"
    command = Command("predict-video", {"weights": ["weights"], "recording": ["a.mp4"]})
    job = Job("predict", {}, {}, command, ("weights", "a.mp4"), outputs)
    cache, before = Cache(Verdicts([job], [job.name] * forced)), RedNetwork.calls
    if not cache.needed(outputs):
        return None
    cache.start(job)
    collection.predict_video(Path("weights"), Path("a.mp4"), Path("results/a"), threads=1)
    cache.finish(job)
    return RedNetwork.calls - before


def test_the_masks_of_a_video_obey_the_cache(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(collection, "Predictor", RedNetwork)
    write_h264(Path("a.mp4"), cars(4)[0])
    Path("weights").write_text("first")
    assert run_if_due() and run_if_due() is None
    assert run_if_due(forced=True) and run_if_due() is None
    mask = Path("results/a/a_objects/00002.png")
    mask.unlink()
    assert run_if_due() and mask.exists() and run_if_due() is None
    shutil.rmtree("results/a/a")  # a whole folder is written again from the store
    assert run_if_due() == 0 and Path("results/a/a/00002.png").exists() and run_if_due() is None
    assert not Path("results/a/earlier.results").exists()

    write_mask(mask, 0 * read_ids(mask))
    assert run_if_due() == 0 and run_if_due() is None
    assert {*pd.read_csv("results/a/objects.csv")["frame"]} == {0, 1, 3}
    Path("weights").write_text("second")
    monkeypatch.setattr(RedNetwork, "identity", "second")
    assert run_if_due() and run_if_due() is None
    assert {*pd.read_csv("results/a/objects.csv")["frame"]} == {0, 1, 2, 3}
    assert not read_ids(Path("results/a/earlier.results/1/a_objects/00002.png")).any()


def make_collection(settings="{}"):
    """Run the jobs that the cache asks for to make the collection of a video, and name them."""
    own = "results/videos/a/objects.csv", "results/videos/a/summary.json"
    joined = "results/objects.csv", "results/index.html", "results/videos.json"
    flags = {"weights": ["weights"], "recording": ["a.mp4"], "settings": [settings]}
    jobs = [
        Job("predict", {}, {}, Command("predict-video", flags), ("weights", "a.mp4"), own),
        Job("predicted", {}, {}, Command("collect", {"names": ["a"]}), own, joined),
    ]
    cache = Cache(Verdicts(jobs))
    planned = [*cache.needed(joined).values()]
    cache.settle()
    for job in (job for job in jobs if job in planned):
        cache.start(job)
        for path in job.outputs:  # as Snakemake does
            Path(path).unlink(missing_ok=True)
        if job.rule == "predict":
            paths = map(Path, ("weights", "a.mp4", "results/videos/a"))
            collection.predict_video(*paths, threads=1, settings=settings)
        else:
            collect(Path("results"), ["a"])
        cache.finish(job)
    return sorted(job.rule for job in planned)


def test_the_table_follows_edits_and_repairs_and_loses_no_notes(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(collection, "Predictor", RedNetwork)
    write_h264(Path("a.mp4"), cars(4)[0])
    Path("weights").write_text("first")
    make_collection('{"no_masks": true}')
    assert not [*Path("results").glob("videos/a/*/*.png")]
    calls, table = RedNetwork.calls, Path("results/objects.csv")
    repair(Path("results/a"), remove=2)
    assert make_collection('{"no_masks": true}') == ["predicted"]
    make_collection()
    table.write_text(table.read_text() + "my notes")
    assert make_collection() == []
    write_mask(mask := Path("results/videos/a/a/00002.png"), 0 * read_ids(mask))
    assert make_collection() == ["predict", "predicted"] and make_collection() == []
    repair(Path("results/a"), remove=1, first="3")
    Path("results/videos/a/a_objects/00000.png").unlink()
    assert make_collection() == ["predict", "predicted"] and RedNetwork.calls == calls
    assert pd.read_csv(table)[["frame", "id"]].to_numpy().tolist() == [[1, 1]]
    assert Path("results/videos/a/a.mp4").exists() and not Path("results/replaced").exists()
    assert Path("results/earlier.results/1/objects.csv").read_text().endswith("my notes")


@pytest.mark.parametrize(("name", "file"), [("b", "b.mp4"), ("sub_a", "sub/a.mp4")])
def test_a_renamed_video_keeps_its_repairs_and_a_copy_has_none(tmp_path, monkeypatch, name, file):
    def ids_after(files):
        for one in files.items():
            predict(tmp_path, *one)
        collect(tmp_path / "out", [*files])
        rows = pd.read_csv(tmp_path / "out/objects.csv")
        return rows.groupby("clip")["id"].agg(set).to_dict()

    def stop(*_):
        raise KeyboardInterrupt

    (tmp_path / "sub").mkdir()
    write_h264(first := tmp_path / "a.mp4", cars(4)[0])
    ids_after({"a": "a.mp4"})
    repair(tmp_path / "out/a", remove=2)
    calls, renamed = RedNetwork.calls, first.rename(tmp_path / file)
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(renamed_videos, "finish_staged", stop)
        predict(tmp_path, name, file)
    assert ids_after({name: file}) == {name: {1}} and RedNetwork.calls == calls
    assert not (tmp_path / "out/videos/a/summary.json").exists()
    repair(tmp_path / "out" / name, undo=True)
    repair(tmp_path / "out" / name, remove=1)
    shutil.copy(renamed.rename(first), tmp_path / "copy.mp4")
    assert ids_after({"a": "a.mp4", "copy": "copy.mp4"}) == {"a": {2}, "copy": {1, 2}}
    assert not [*tmp_path.rglob("earlier.results")]


def test_the_viewer_plays_each_video_and_names_the_damaged_ones(root, browser):
    page, errors = browser.new_page(), []
    page.on("pageerror", lambda error: errors.append(error))
    page.goto((root / "out/index.html").as_uri())
    assert page.locator(".card").count() == 4 and page.locator("#damage p").count() == 2
    assert f"{BROKEN}.mp4" in page.inner_text("#damage")
    page.click(".card:has-text('b_dog')")
    page.wait_for_function("document.querySelector('#stage video').duration > 0")
    page.fill("#frame", "10")
    page.wait_for_function("frame === 10 && drawnLabels.length === 2")
    assert page.inner_text("#position") == "00010 at 0:00.40"
    assert "videos/b_dog/pipeline/" in page.get_attribute("#stage video", "src")
    assert not errors
    page.close()


def test_no_row_and_no_repair_is_lost_when_videos_leave_or_swap_their_names(tmp_path):
    def rows_after(*names):
        for name in names:
            predict(tmp_path, name, f"{name}.mp4")
        collect(out, [*names])
        (exported := tmp_path / "rows.csv").unlink(missing_ok=True)
        export(out, to="csv", out=exported)
        assert exported.read_bytes() == (out / "objects.csv").read_bytes()
        return pd.read_csv(exported)["clip"].value_counts().to_dict()

    out, (a, b) = tmp_path / "out", (tmp_path / "a.mp4", tmp_path / "b.mp4")
    write_h264(a, cars(4)[0]), write_h264(b, cars(5)[0])
    assert rows_after("a", "b") == {"a": 8, "b": 10}
    repair(out / "a", remove=2)
    calls, moving = RedNetwork.calls, a.rename(tmp_path / "moving")
    b.rename(a), moving.rename(b)
    assert rows_after("a", "b") == {"a": 10, "b": 4} and RedNetwork.calls == calls
    b.unlink()
    assert rows_after("a") == {"a": 10, "b": 4}
    repair(out / "b", remove=1, first="3")
    assert json.loads((out / "videos.json").read_text())["archived"] == ["b"]
    write_h264(b, cars(3)[0])  # another recording takes the name
    assert rows_after("a", "b") == {"a": 10, "b": 6, "b-2": 3}
    shutil.copytree(out / "videos/a", out / "videos/stale")
    assert rows_after("a") == {"a": 10, "b": 6, "b-2": 3}
    assert not [*tmp_path.rglob("earlier.results")]


@pytest.mark.parametrize(
    ("frames", "is_archived_first", "expected"),
    [
        (slice(0, 4), True, {"a": 8, "a-2": 12}),
        (slice(10, 14), False, {"a": 8, "a-2": 12}),  # another recording of the same camera
        (slice(0, 0), False, {"a-2": 12}),  # it cannot be read
        (slice(0, 9), False, {"a": 18}),  # the recording has grown
        (slice(0, 4), False, {"a": 8}),  # its end was cut off
    ],
)
def test_only_a_copy_of_a_video_replaces_its_rows(tmp_path, frames, is_archived_first, expected):
    out, video, footage = tmp_path / "out", tmp_path / "a.mp4", cars(14)[0]
    write_h264(video, footage[:6])
    predict(tmp_path, "a", "a.mp4")
    collect(out, ["a"])
    if is_archived_first:
        collect(out, [])
    video.write_bytes(b"no video")
    if len(footage[frames]):
        write_h264(video, footage[frames])
    predict(tmp_path, "a", "a.mp4")
    collect(out, ["a"])
    assert pd.read_csv(out / "objects.csv")["clip"].value_counts().to_dict() == expected
