"""A substitute for the segmenter whose objects can be repaired, and the readers of its results."""

import shutil
from pathlib import Path

import numpy as np

from lrtl.clips.segmentation import Segmentation
from lrtl.commands import shot_loop
from lrtl.commands.export import export
from lrtl.files.images import write_mask
from tests.clips.helpers import OUT


def use_three_objects(monkeypatch, shift=0):
    """Let object 1 walk, and 2 become 3 in frame 4. Return the list of the shots that are made."""
    names = []

    def segment(shot, *_):
        names.append(shot.name)
        ids = np.zeros((shot.length, shot.height, shot.width), np.uint8)
        for t, frame in enumerate(ids):
            frame[4 + shift : 14, 2 + t : 12 + t] = 1
            frame[18:28, 30:40] = 2 if t < 4 else 3
        contact = {"kind": "contact", "ids": [1, 2]}

        def uncertain(frames):
            return [contact | {"first": frames[0], "last": frames[1], "swap_from": frames[1]}]

        more = {"uncertain": uncertain, "repeats": [1]}
        return Segmentation(ids > 0, ids, 0.9, lambda path: write_mask(path, ids[0]), **more)

    segmenter = type("", (), {"segment": staticmethod(segment)})
    monkeypatch.setattr(shot_loop, "TrainingFree", lambda *_: segmenter)
    return names


def exported(to="csv", out=OUT):
    (path := Path("export.json" if to == "coco" else "export.csv")).unlink(missing_ok=True)
    export(out, to=to, out=path)
    return path.read_text()


def put_back(copy):
    shutil.rmtree(OUT, ignore_errors=True)
    shutil.copytree(copy, OUT)
