"""No command loses a file that lrtl did not write, whichever of lrtl's names it has."""

import random
import shutil
from contextlib import suppress
from pathlib import Path

import pytest

from lrtl.clips.clip_masks import RECORD, WAITING
from lrtl.clips.collection import collect
from lrtl.clips.records import read_record, write_record
from lrtl.commands import collection
from lrtl.commands.fetch import fetch
from lrtl.commands.init import init
from lrtl.commands.repair import repair
from lrtl.commands.verify import verify_products
from lrtl.files.whole import remove_recorded, whole_folder
from tests.clips.fakes import clip_at, contents
from tests.clips.helpers import OUT, segment, warnings
from tests.clips.shot_data.helpers import exported, put_back, use_three_objects
from tests.commands.helpers import RedNetwork, cars
from tests.recordings import write_h264

pytestmark = pytest.mark.long
CLIP, RENAMED = Path("a.mp4"), Path("b.mp4")
PICTURES = ["a.mp4", "a.png", "a_motion.png"]


@pytest.fixture(autouse=True)
def made(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    clip_at(CLIP, 6)
    return use_three_objects(monkeypatch)


def segment_renamed():
    CLIP.rename(RENAMED)
    try:
        segment(RENAMED)
    finally:
        RENAMED.rename(CLIP)


COMMANDS = {
    "the same": lambda: segment(CLIP),
    "without masks": lambda: segment(CLIP, no_masks=True, keep_nothing=True),
    "other frames": lambda: segment(CLIP, frames="0:4"),
    "other settings": lambda: segment(CLIP, count=3),
    "renamed": segment_renamed,
    "a bad clip": lambda: segment(Path("absent.mp4"), shutil.copy(__file__, "bad.mp4")),
    "repair": lambda: repair(OUT / "a", swap=(1, 2), first="1"),
    "undo": lambda: repair(OUT / "a", undo=True),
    "export": exported,
    "verify": lambda: verify_products(OUT),
}


def plant(paths, rng):
    """Put a file of its own at each of some paths, and return their contents."""
    planted = {path: rng.choice([b"", b"\x89PNG"]) + rng.randbytes(40) for path in paths}
    for path, content in planted.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
    return planted


def lost_after(command, planted):
    with suppress(ValueError):  # a refusal loses nothing either
        command()
    present = {*contents(OUT).values()}
    return [path for path, content in planted.items() if content not in present]


@pytest.mark.parametrize("state", ["masks", "no masks", "repaired"])
def test_no_command_loses_a_file_at_any_name_of_an_output_folder(state):
    segment(CLIP), repair(OUT, remove=3), segment(CLIP)
    names = {path for path in contents(OUT) if path.stem[:4] != "0000" or path.stem == "00002"}
    segment_renamed()
    names |= {path for path in contents(OUT) if path.name.startswith("b")}
    names |= {OUT / WAITING, OUT / "a/no_masks.txt", OUT / "pipeline/instant/unrefined/a/0.png"}
    names |= {OUT / "earlier.results/1" / name for name in ("a.mp4", "pipeline/shots.json")}
    shutil.rmtree(OUT)
    segment(CLIP, no_masks=state == "no masks")
    if state == "repaired":
        repair(OUT, remove=3)
    shutil.copytree(OUT, "intact")
    rng, names = random.Random(0), sorted(names)
    rounds = [([name], rng.sample([*COMMANDS], 2)) for name in names]
    rounds += [(some, [one]) for one in COMMANDS for some in (names, rng.sample(names, 5))]
    for paths, commands in rounds:
        put_back("intact")
        planted = plant(paths, rng)
        for command in (*commands, "the same"):
            assert not lost_after(COMMANDS[command], planted), (commands, command)


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("no_masks", [True, False])
def test_a_file_at_the_name_of_a_picture_stays_where_it_is(command, no_masks):
    segment(CLIP, no_masks=no_masks)
    planted = plant([OUT / name for name in PICTURES], random.Random(0))
    assert not lost_after(COMMANDS[command], planted)
    assert {path: path.read_bytes() for path in planted} == planted


def test_a_recording_in_place_of_the_overlay_stops_nothing(caplog):
    segment(CLIP, no_masks=True)
    first, recording = exported(), Path(shutil.copy(CLIP, OUT))
    repair(OUT, remove=3)
    assert exported() != first and "removed" not in caplog.text
    segment(CLIP)
    assert recording.read_bytes() == CLIP.read_bytes() and str(recording) in warnings(caplog)
    assert (OUT / "a.png").exists() and '"overlay":false' in (OUT / "index.html").read_text()
    recording.unlink()
    segment(CLIP)
    repair(OUT, undo=True)
    assert not recording.exists() and not (OUT / "earlier.results").exists()


def test_an_overlay_without_a_checksum_is_moved_aside_once():
    segment(CLIP)
    record = read_record(path := OUT / RECORD.format("a"))
    write_record(path, {key: value for key, value in record.items() if key != "pictures"})
    overlay = (OUT / "a.mp4").read_bytes()
    for number in (2, 3):
        repair(OUT, remove=number)
        assert not (OUT / "a.mp4").exists()
        segment(CLIP)
    assert [path.read_bytes() for path in OUT.glob("earlier.results/*/a.mp4")] == [overlay]


def test_the_jobs_of_a_collection_lose_no_file(monkeypatch, tmp_path):
    def run():
        collection.predict_video(Path("weights"), CLIP, OUT / "videos/a", threads=1)
        collect(OUT, ["a"])

    monkeypatch.undo()  # the substitute for the segmenter
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(collection, "Predictor", RedNetwork)
    write_h264(CLIP, cars(4)[0])
    run()
    shutil.copytree(OUT, "intact")
    rng = random.Random(0)
    for path in sorted([*OUT.glob("*.*"), *OUT.glob("videos/a/*.*")]):
        for command in (run, lambda: repair(OUT / "a", remove=2), lambda: collect(OUT, [])):
            put_back("intact")
            assert not lost_after(command, plant([path], rng)), path


def test_other_commands_replace_no_file():
    paths = ["project.partial/notes", "raft.pth", "weights.json", "masks/notes"]
    with whole_folder(Path("masks")) as folder:
        (folder / "0.png").write_text("a mask")
    planted = plant(map(Path, paths), random.Random(0))
    init(Path("project"))
    for out in ("raft.pth", "weights"):
        with pytest.raises(ValueError, match=out):
            fetch("raft-small.pth", Path(out), mirror=".")
    with pytest.raises(ValueError, match="notes"), whole_folder(Path("masks")):
        pass
    remove_recorded(Path("masks"))
    assert {path: path.read_bytes() for path in planted} == planted
    assert [path.name for path in Path("masks").iterdir()] == ["notes"]
