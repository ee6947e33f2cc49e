"""Folders as they come, and later calls into the same output folder."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

import lrtl
from lrtl.clips import qualities, writer
from lrtl.clips.clip_masks import FORMAT_FILE, MADE_OF, RECORDS, find_clips
from lrtl.commands import shot_loop
from lrtl.commands.segment import segment_clips
from lrtl.files.images import write_mask
from lrtl.settings.layers import overlay
from tests.clips.fakes import clip_at, contents
from tests.clips.helpers import OUT, segment, shots, stop, warnings


def test_a_call_says_what_it_found_and_where(segmented, caplog):
    segment(clip_at(Path("a.mp4")))
    for expected in ("1 object in 3 frames", "out/a/", "out/a_objects/", "out/index.html"):
        assert expected in caplog.text
    assert not warnings(caplog)


@pytest.mark.long
def test_cards_of_several_cameras_get_distinct_outputs(segmented, caplog):
    for camera in ("camA", "camB"):  # of the same content, too
        clip_at(Path(f"cards/{camera}/DCIM/100MEDIA/IMAG0001.AVI"))
    clip_at(Path("cards/camB/DCIM/100MEDIA/IMAG0002.AVI"))
    segment("cards", "cards/camA")
    assert segmented == ["camA_IMAG0001", "camB_IMAG0001", "camB_IMAG0002"]
    Path("cards").rename("moved")
    segment("moved")
    segment("moved/camB")
    assert len(segmented) == 3 and not warnings(caplog)
    assert Path("moved/camB").absolute() in find_clips(OUT)[1].source.parents


@pytest.mark.long
@pytest.mark.parametrize("together", [True, False])
@pytest.mark.parametrize(
    ("clips", "names"),
    [
        (["a.mp4", "a.mov"], {"a", "a_mov"}),
        (["a b.mp4", "a_b.mp4", "a&b.mp4"], {"a_b", "a_b_mp4", "a_b-2"}),
        (["pipeline.mp4"], {"pipeline_mp4"}),
        (["b.mp4", "b_objects.mp4", "b_motion.mp4"], {"b", "b_objects_mp4", "b_motion_mp4"}),
        (["cam_1.mp4", "cam.mp4"], {"cam_1", "cam_mp4_1", "cam_mp4_2"}),
        (["बिल्ली.mp4", "बल्ला.mp4", "🐈.mp4"], {"बिल्ली", "बल्ला", "🐈"}),
    ],
)
def test_no_clip_gets_the_files_of_another(segmented, clips, names, together):
    for hue, clip in enumerate(clips):
        clip_at(Path(clip), 8 if clip == "cam.mp4" else 2, hue, cut=clip == "cam.mp4")
    for some in [clips] if together else [[clip] for clip in clips]:
        segment(*some)
    segment(*clips[::-1])
    assert shots() == names and len(segmented) == len(names)


def test_a_later_clip_of_the_same_name_leaves_earlier_results(segmented):
    segment(clip_at(Path("monday/clip.mp4")))
    before = contents(OUT / "clip")
    segment(clip_at(Path("tuesday/clip.mp4"), hue=1))
    segment(shutil.copy("monday/clip.mp4", "copy.mp4"))
    assert shots() == {"clip", "tuesday_clip", "copy"} and contents(OUT / "clip") == before


def test_everything_that_is_left_out_is_named(segmented, caplog):
    clip_at(Path("card/DCIM/100/a.mp4"))
    images = [f"DCIM/100/{n}.jpg" for n in range(22)] + ["thumbs/cover.png"]
    images += [f"scene/images/{folder}{n}.png" for folder in ("", "masks/") for n in (0, 1)]
    for path in (Path("card", image) for image in images):
        path.parent.mkdir(parents=True, exist_ok=True)
        Image.new("RGB", (32, 32), "grey").save(path)
    for name in ("notes.txt", "DCIM/.trash.mp4", "DCIM/old.dav"):
        Path("card", name).touch()
    Path("card/DCIM/loop").symlink_to("..")
    segment_clips([Path("card/DCIM/100")], out=Path("card/masks"))
    segment("card")
    assert shots() == {"a", "images"}
    left_out = ("19.jpg and 2 more in DCIM/100/", "cover.png", "images/masks/", " masks/", "loop/")
    for name in (*left_out, "notes.txt", ".trash.mp4", "old.dav"):
        assert name in caplog.text
    with pytest.raises(ValueError, match=r"cover\.png"):
        segment("card/thumbs")


def test_one_bad_clip_leaves_the_others(segmented, monkeypatch):
    for name, length in {"a": 2, "b": 2, "c": 2, "short": 1}.items():
        clip_at(Path(f"card/{name}.mp4"), length)
    Path("card/torn.mp4").write_bytes(Path("card/a.mp4").read_bytes()[:900])
    write = writer.write_shot

    def fail_first(shot, *rest):
        if shot.name == "a":
            raise OSError(5, "Input/output error")
        write(shot, *rest)

    monkeypatch.setattr(writer, "write_shot", fail_first)
    with pytest.raises(ValueError, match=r"^4 of 6 .*\n.*typo.*\n.*short.*\n.*torn.*\na: .*$"):
        segment("typo.mp4", "card")
    assert shots() == {"b", "c"} and (OUT / "index.html").exists()


@pytest.mark.long
def test_a_call_keeps_what_it_replaces_and_says_why(segmented, caplog, monkeypatch):
    clip = clip_at(Path("a.mp4"), 8, cut=True)
    segment(clip)
    before = contents(OUT / "a_2")
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(shot_loop, "TrainingFree", stop)
        segment(clip, frames="0:6")
    assert contents(OUT / "a_2") == before
    segment(clip, frames="0:6")
    kept = contents(OUT / "earlier.results/1/a_2")
    assert "out/a_2" in warnings(caplog) and sorted(kept.values()) == sorted(before.values())
    assert shots() == {"a"} and [*json.loads((OUT / MADE_OF).read_text())] == ["a"]
    caplog.clear()
    segment(clip, frames="0:5")
    assert "out/a " in warnings(caplog) and "0:6" in warnings(caplog)
    segment(clip, frames="0:5", refine=True)  # the substitute gives the same masks
    assert [len([*one.glob("*.png")]) for one in OUT.glob("earlier.results/*/a")] == [6]
    caplog.clear()
    segment(clip_at(clip, 5, hue=1), refine=True)  # another card at the same mount point
    assert "out/a " in warnings(caplog) and segmented == ["a_1", "a_2", *"aaaa"]


def test_an_interrupted_call_leaves_the_earlier_shot_whole(segmented, monkeypatch):
    segment(clip := clip_at(Path("a.mp4"), 4))
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr("lrtl.clips.overlay.write_sheet", stop)
        segment(clip, frames="0:2")
    assert len([*OUT.glob("a/*.png")]) == 4
    segment(clip)
    assert len([*OUT.glob("a/*.png")]) == 4 and not (OUT / "earlier.results").exists()


@pytest.mark.long
def test_corrected_masks_are_never_replaced(segmented):
    segment(clip := clip_at(Path("a.mp4"), 8, cut=True))
    write_mask(OUT / "a_1/00002.png", np.ones((32, 48)))
    before = contents(OUT / "a_1")
    segment(clip, clip_at(Path("b.mp4")))
    (OUT / "a_2/.DS_Store").touch()
    with pytest.raises(ValueError, match=r"^1 of 2 .*\n.*a_1/00002\.png"):
        segment(clip, refine=True)
    for flags in ({"frames": "0:4"}, {"no_cuts": True}):  # an export would have these frames twice
        with pytest.raises(ValueError, match=r"a_1/00002\.png"):
            segment(clip, **flags)
        assert shots() == {"a_1", "a_2", "b"}
    segment(clip, frames="8:12")
    assert contents(OUT / "a_1") == before and shots() == {"a", "a_1", "b"}


def test_files_of_the_user_are_neither_replaced_nor_removed(segmented):
    """Neither a video in the folder, nor one that an index from elsewhere names."""
    segment(clip_at(Path("a.mp4")))
    mine = [OUT / "b.mp4", Path("wedding.mp4")]
    for video in mine:
        video.write_text("mine")
    for _ in range(2):
        with pytest.raises(ValueError, match=r"out/b\.mp4"):
            segment(clip_at(Path("b.mp4")))
    source = json.loads((OUT / MADE_OF).read_text())["a"]
    (OUT / MADE_OF).write_text(
        json.dumps(dict.fromkeys(("a", "../wedding", "..", "", "."), source))
    )
    segment("a.mp4", frames="0:2")
    assert [video.read_text() for video in mine] == ["mine"] * 2


@pytest.mark.parametrize("keeps_viewer", [False, True])
def test_a_page_of_the_user_stays(segmented, caplog, keeps_viewer):
    segment(clip := clip_at(Path("a.mp4")))
    page = OUT / "index.html"
    page.write_bytes(mine := b"<p>My notes</p>" + page.read_bytes() * keeps_viewer)
    segment(clip)
    assert page.read_bytes() == mine and "No viewer" in caplog.text


def test_an_upgrade_recomputes_nothing(segmented, monkeypatch):
    segment(clip := clip_at(Path("a.mp4")))
    later = {"objects": {"new_key": 1, "gap": 9}}
    shipped = overlay(qualities.shipped_config(), later)
    monkeypatch.setattr(qualities, "shipped_config", lambda: shipped)
    monkeypatch.setattr(lrtl, "__version__", "9.0.0")
    monkeypatch.setattr(shot_loop, "TrainingFree", stop)  # so no weights are needed either
    segment(clip, quality="instant")


@pytest.mark.parametrize("file", [FORMAT_FILE, f"{RECORDS}/a.json"])
def test_a_later_format_is_refused(segmented, file):
    segment(clip := clip_at(Path("a.mp4")))
    record = json.loads((OUT / file).read_text())
    (OUT / file).write_text(json.dumps(record | {"format": record["format"] + 1}))
    before = contents(OUT)
    with pytest.raises(ValueError, match=file):
        segment(clip, refine=True)
    assert contents(OUT) == before


@pytest.mark.long
def test_the_config_of_the_current_folder_counts(segmented, caplog):
    clip, config = clip_at(Path("a.mp4")), Path("config.yaml")
    segment(clip)
    for text, calls in (("objects: {shortest: 8}\npreset: cpu", 1), ("objects: {shortest: 2}", 2)):
        config.write_text(text)
        segment(clip)
        assert len(segmented) == calls and str(config.absolute()) in caplog.text
    assert json.loads((OUT / RECORDS / "a.json").read_text())["settings"]["objects.shortest"] == 2
    config.write_text("objects: {smallest: nonsense}")
    with pytest.raises(ValueError, match=r"config\.yaml.*smallest"):
        segment(clip)
    config.write_text("objects: [")
    Path("Snakefile").write_text("from lrtl.workflow import SNAKEFILE")
    with pytest.raises(ValueError, match=r"config\.yaml"):
        segment(clip)


@pytest.mark.long
@pytest.mark.parametrize(
    "text",
    [
        "model: yolo\ntraining: {steps: many}",
        "training: {epochs: 3, batch_size: 8, learning_rate: 0.1}",
        "preset: ultrafast",
        "- a\n- list",
        "a: !!python/object:os.system {}",
        "{{ template }}: [",
        "__use_yte__: true\nobjects: {gap: '?1 + 1'}",
    ],
)
def test_the_config_of_another_program_is_ignored(segmented, caplog, text):
    Path("config.yaml").write_text(text)
    segment(clip_at(Path("a.mp4"), 2))
    assert segmented == ["a"] and "config.yaml" in warnings(caplog)
