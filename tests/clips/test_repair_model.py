"""Random repairs, edits, undos and repeated calls, after each of which all outputs fit a model."""

import json
import random
from contextlib import suppress
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from lrtl.clips.segmentation import Segmentation
from lrtl.clips.shot_data.outlines import fill
from lrtl.commands import shot_loop
from lrtl.commands.export import export
from lrtl.commands.repair import repair
from lrtl.commands.segment import segment_clips
from lrtl.files.images import read_ids, write_mask
from tests.clips.fakes import clip_at

OUT, LENGTH, SIZE, STEPS = Path("out"), 8, (32, 48), 20
SPECK, PAINTED = 4, 5  # places beside those of four objects
PRESENT = {0: range(8), 1: range(8), 2: range(4), 3: range(3, 8), SPECK: range(8)}


def square(place):
    return np.s_[4 + 16 * (place // 3) :, 4 + 16 * (place % 3) :], np.s_[:6, :6]


def put(image, place, value):
    corner, size = square(place)
    image[corner][size] = value


def places_in(ids):
    """Read the id at each place that has one."""
    found = {place: int(ids[square(place)[0]][3, 3]) for place in range(6)}
    return {place: number for place, number in found.items() if number}


def four_objects(shot, *_):
    ids, masks = np.zeros((2, LENGTH, *SIZE), np.uint8)
    for place, frames in PRESENT.items():
        for t in frames:
            put(masks[t], place, 1)
            put(ids[t], place, (place + 1) * (place != SPECK))
    return Segmentation(masks > 0, ids, 0.9, lambda path: write_mask(path, ids[0]))


class Model:
    """One of two shots: each place has a first id, which the later repairs change."""

    def __init__(self, number):
        self.name, self.start, self.offset = f"a_{number + 1}", number * LENGTH, 4 * number
        self.repairs = []  # the first frame, and the changes
        self.erased = {"": set(), "_objects": set()}  # frames and places, by folder
        self.painted = None  # its frames, its id, and the number of repairs before it
        self.originals = {}  # the files of the foreground that were edited

    def ids(self, t, as_written=False):
        first = {p: (self.offset + p + 1, 0) for p in range(4) if t in PRESENT[p]}
        if self.painted and t in self.painted[0] and not as_written:
            first[PAINTED] = self.painted[1:]
        erased = self.erased["_objects"] | (set() if as_written else self.erased[""])
        found = {}
        for place, (number, since) in first.items():
            for start, changes in self.repairs[since:]:
                number = changes.get(number, number) if t >= start else number
            if number and (t, place) not in erased:
                found[place] = number
        return found

    def file(self, t, ending=""):
        return OUT / f"{self.name}{ending}/{self.start + t:05d}.png"

    def edit(self, t, ending, place, value, corner_only=False):
        image = read_ids(path := self.file(t, ending))
        if not ending:
            self.originals.setdefault(path, path.read_bytes())
        if corner_only:
            image[square(place)[0]][0, 0] = value
        else:
            put(image, place, value)
        write_mask(path, image)


def exported():
    """Map each frame to the id at each place, on which three formats agree."""
    paths = [Path(name) for name in ("rows.csv", "poses.csv", "masks.json")]
    for to, path in zip(("csv", "dlc", "coco"), paths, strict=True):
        path.unlink(missing_ok=True)
        with suppress(ValueError):  # coco without masks, and dlc without objects
            export(OUT, to=to, out=path)
    rows, found = pd.read_csv(paths[0]), {t: {} for t in range(2 * LENGTH)}
    for row in rows.itertuples():
        for place in range(6):
            x, y = (part.start + 3 for part in square(place)[0][::-1])
            if max(row.width, row.height) < 7 and 0 <= x - row.left < 7 and 0 <= y - row.top < 7:
                found[row.frame][place] = row.id
    listed = sorted(zip(rows["frame"], rows["id"], rows["area"], strict=True))
    if paths[1].exists():
        poses = pd.read_csv(paths[1], header=[0, 1, 2, 3], index_col=0).iloc[:, ::3]
        cells = zip(*np.nonzero(poses.notna().to_numpy()), strict=True)
        assert [(t, int(poses.columns[n][1][3:])) for t, n in cells] == [row[:2] for row in listed]
    if paths[2].exists():
        coco = json.loads(paths[2].read_text())
        frames = {image["id"]: image["frame_index"] for image in coco["images"]}
        own = ((frames[a["image_id"]], a["track_id"], a["area"]) for a in coco["annotations"])
        assert sorted(own) == listed
    return found, {(t, number) for t, number, _ in listed}


def check_viewer(model):
    """Read the page as its script does, and compare it and `objects.json` with the model."""
    text = (OUT / "index.html").read_text().partition('application/json">')[2]
    shots = json.loads(text.partition("</script>")[0])["shots"]
    (shot,) = (one for one in shots if one["name"] == model.name)
    script = (OUT / f"pipeline/shots.stores/{model.name}.js").read_text()
    lines = json.loads(script.removeprefix("outlines = ").replace(",\n];", "]"))
    frames = {}
    for t in range(LENGTH):
        name = model.file(t).stem
        found = places_in(fill(shot["store"]["edited"].get(name, lines[t]), SIZE)[0])
        for start, pairs in [] if name in shot["store"]["edited"] else shot["store"]["changes"]:
            found = {p: dict(pairs).get(n, n) if t >= start else n for p, n in found.items()}
        assert {place: number for place, number in found.items() if number} == model.ids(t)
        for number in {*model.ids(t).values()}:
            frames[number] = frames.get(number, 0) + 1
    listed = json.loads((OUT / f"{model.name}_objects/objects.json").read_text())["found"]
    assert {one["id"]: one["frames"] for one in shot["objects"]} == frames
    assert {int(number): one["frames"] for number, one in listed.items()} == frames


def change_ids(model, rng):
    start = rng.randrange(LENGTH)
    later = sorted({number for t in range(start, LENGTH) for number in model.ids(t).values()})
    if len(later) < 2:
        return False
    (a, b), kind = rng.sample(later, 2), rng.choice(["swap", "swap", "join", "remove"])
    together = sum({a, b} <= {*model.ids(t).values()} for t in range(start, LENGTH))
    try:
        repair(
            OUT / model.name,
            **{kind: a if kind == "remove" else (a, b)},
            first=str(model.start + start),
        )
    except ValueError as error:
        assert kind == "join" and together > 5 and "apart" in str(error)
        return False
    model.repairs.append((start, {"swap": {a: b, b: a}, "join": {b: a}, "remove": {a: 0}}[kind]))
    return True


def undo(model):
    try:
        repair(OUT / model.name, undo=True)
    except ValueError as error:
        assert not model.repairs or (model.erased["_objects"] and "was changed" in str(error))
        return False
    model.repairs.pop()
    if model.painted:
        model.painted[2] = min(model.painted[2], len(model.repairs))
    return True


def edit(model, rng):
    kind, t = rng.choice(["erase", "erase", "nick", "paint", "revert"]), rng.randrange(LENGTH - 3)
    if kind == "erase" and (places := [place for place in model.ids(t) if place != PAINTED]):
        place, ending = rng.choice(places), rng.choice(["", "", "_objects"])
        model.edit(t, ending, place, 0)
        model.erased[ending].add((t, place))
    elif kind == "nick":
        for frame in range(LENGTH):
            model.edit(frame, "", 0, 0, corner_only=True)
    elif kind == "paint" and not model.painted:
        before = {number for _, number in exported()[1]}
        for frame in range(t, t + 3):
            model.edit(frame, "", PAINTED, 1)
        number = exported()[0][model.start + t][PAINTED]
        assert number > 8 and number not in before
        model.painted = [range(t, t + 3), number, len(model.repairs)]
    elif kind == "revert" and not model.painted:
        for path, content in model.originals.items():
            path.write_bytes(content)
        model.erased[""].clear()


@pytest.mark.long
@pytest.mark.parametrize("seed", range(3))
def test_all_outputs_agree_with_a_model(seed, monkeypatch, tmp_path):
    segmenter = type("", (), {"segment": staticmethod(four_objects)})
    monkeypatch.setattr(shot_loop, "TrainingFree", lambda *_: segmenter)
    monkeypatch.chdir(tmp_path)
    rng, clip, models = (
        random.Random(seed),
        clip_at(Path("a.mp4"), LENGTH, cut=True),
        [Model(0), Model(1)],
    )
    no_masks_until = 8 * (seed % 3 == 2)
    segment_clips([clip], out=OUT, threads=1, no_masks=bool(no_masks_until))
    monkeypatch.setattr(shot_loop, "TrainingFree", None)  # no later call may segment again
    for step in range(STEPS):
        model, action = rng.choice(models[:1] * 2 + models), rng.choice("rrreeeuuc")
        shown = []
        if action == "c" or step == no_masks_until > 0:
            (OUT / f"{model.name}.mp4").unlink(missing_ok=True)
            segment_clips([clip], out=OUT, threads=1, no_masks=step < no_masks_until)
            assert (OUT / f"{model.name}.mp4").exists() == (step >= no_masks_until)
            shown = models
        elif action == "e" and step >= no_masks_until:
            edit(model, rng)
        elif undo(model) if action == "u" else change_ids(model, rng):
            shown = [model]
        found, pairs = exported()
        wanted = {one.start + t: one.ids(t) for one in models for t in range(LENGTH)}
        assert pairs == {(t, number) for t, ids in wanted.items() for number in ids.values()}
        for t, ids in wanted.items():  # a joined object has the box of both places
            assert found[t] == {p: n for p, n in ids.items() if [*ids.values()].count(n) == 1}
        for one in shown:
            check_viewer(one)
        for one, t in ((one, t) for one in models for t in range(LENGTH) if step >= no_masks_until):
            assert places_in(read_ids(one.file(t, "_objects"))) == one.ids(t, as_written=True)
