"""Read the output folders of `lrtl segment` and `lrtl predict` that earlier releases wrote.

Format version 1 has no completion record; the workflow's own files say what was made. Version 2 has
one record per shot for the training-free qualities, and one per training run for the others.
"""

import hashlib
import json
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np
import yaml
from PIL import Image

SUMS = "SHA256SUMS"
UNREADABLE = (OSError, ValueError, LookupError, TypeError, AttributeError, yaml.YAMLError)
FLAG_DEFAULTS = {"merge.refinement": "none", "merge.parallax": "kept"}
MAX_JPEG_ERROR = 3.0  # mean difference, of 255, between a frame and its prepared copy
PREDICTED = "predicted.json"  # the record in a mask folder of `lrtl predict`, up to 0.9.0
FIRST_RUN = "clips/lrtl/seed0"  # the only run that version 1 trained

type LoadYaml = Callable[[Path], Any]


class OldRecord(NamedTuple):
    """What an earlier release made the outputs of a shot from; see `lrtl.clips.records.Record`."""

    shot: dict[str, Any]
    settings: dict[str, Any]
    chosen: list[str]


def find_record(out: Path, work: Path, shot: Any, load_yaml: LoadYaml) -> OldRecord | None:
    """Find what an earlier release made the outputs under the name of a `Shot` from."""
    with suppress(*UNREADABLE):
        return _training_free(work / "instant" / f"{shot.name}.json")
    for folder in sorted(work.glob("*/")):
        for read in (_trained, partial(_first_release, load_yaml)):
            with suppress(*UNREADABLE):
                if record := read(out, folder, shot):
                    return record
    return None


def first_release_clips(work: Path) -> dict[str, str]:
    """Map the shots in a folder of version 1 to the paths of their clips."""
    clips = {}
    for path in work.glob("*/resources/clips/*.json"):
        with suppress(*UNREADABLE):
            clips[path.stem] = str(json.loads(path.read_text("utf-8"))["clip"])
    return clips


def predicted_clips(out: Path) -> dict[str, list[str]]:
    """Map the masks of `lrtl predict` up to 0.9.0 to the path and content hash of their clips."""
    clips = {}
    for path in out.glob(f"*/{PREDICTED}"):
        if "." not in (name := path.parent.name):  # as in the folder of an interrupted call
            clips[name] = [name, ""]
            with suppress(*UNREADABLE):
                about = json.loads(path.read_bytes())
                clips[name] = [about.get("clip", name), about.get("input", "")]
    return clips


def predicted_settings(about: dict[str, Any]) -> dict[str, Any]:
    """Convert the content of a `PREDICTED` file to settings of a record."""
    run, *others = str(about.get("run")).split(", fps ")
    rate = {"fps": float(others[0])} if others else {}
    return {"content": about.get("input"), "run": run.split(", frames ")[0]} | rate


def is_first_release_prediction(masks: Path, overlay: Path) -> bool:
    """Tell whether `lrtl predict` of version 1, which wrote no record, made these outputs."""
    if not (masks / SUMS).is_file() or not overlay.is_file():
        return False
    names = sorted(path.name for path in masks.iterdir() if path.name != SUMS)
    numbered = names == [f"{index:05d}.png" for index in range(len(names))]
    return numbered and not masks.with_name(f"{masks.name}_objects").exists()


def _training_free(path: Path) -> OldRecord:
    shot, flow, merge, objects, _version = json.loads(path.read_text("utf-8"))
    quality = "raft" if flow["estimator"].startswith("raft") else "instant"
    quality = "sam" if merge["outlines"].startswith("sam") else quality
    settings = _flat({"flow": flow, "merge": merge, "objects": objects}) | {"quality": quality}
    chosen = [key for key, default in FLAG_DEFAULTS.items() if settings[key] != default]
    return OldRecord(shot, settings, chosen if quality == "instant" else ["quality", *chosen])


def _trained(out: Path, folder: Path, shot: Any) -> OldRecord | None:
    about, hashes = json.loads((folder / "done.json").read_text("utf-8"))
    shots, quality, config, overrides, _version = json.loads(about)
    index = [one["name"] for one in shots].index(shot.name)
    sums = out / shot.name / SUMS  # users were told to delete it after correcting masks
    if sums.exists() and hashlib.sha256(sums.read_bytes()).hexdigest() != hashes[index]:
        return None
    settings = _flat(config) | _flat(overrides) | {"quality": quality}
    return OldRecord(shots[index], settings, ["quality", *_flat(overrides)])


def _first_release(load_yaml: LoadYaml, out: Path, folder: Path, shot: Any) -> OldRecord | None:
    stored = json.loads((folder / "resources/clips" / f"{shot.name}.json").read_text("utf-8"))
    made, sums = folder / "results/masks" / FIRST_RUN / shot.name / SUMS, out / shot.name / SUMS
    lines = {*made.read_text("utf-8").splitlines()}
    if "changed" not in stored or (
        sums.exists() and not lines <= {*sums.read_text("utf-8").splitlines()}
    ):
        return None
    flow = [path.stem for path in (folder / "results/flow/clips" / shot.name).glob("*.zarr")]
    quality = "paper" if "raft_large" in flow else "fast" if flow == ["dis"] else "cpu"
    network = load_yaml(folder / "clips.yaml")["datasets"]["clips"]["network"]
    given = _flat({"network": network})
    if "input_size" in network:
        given["samples.flow_size"] = network["input_size"]
    same_range = (stored["first"], stored["last"], 1) == (shot.first, shot.last, shot.every)
    frames = folder / "results/datasets/clips" / shot.name / "frames"
    changed = same_range and any(error > MAX_JPEG_ERROR for error in _errors(shot, frames))
    described = asdict(shot) | stored | {"every": 1} | ({"content": ""} if changed else {})
    # `fast` was the default, so that a call without --quality still means these outputs.
    chosen = [*given] if quality == "fast" else ["quality", *given]
    return OldRecord(described, given | {"quality": quality}, chosen)


def _errors(shot: Any, frames: Path) -> Iterator[float]:
    """Compare a shot with its prepared frames, because version 1 recorded no hash of a clip."""
    for number, picture in zip(shot.numbers, shot.pictures(), strict=True):
        if (number - shot.first) % 10 == 0 or number == shot.last:
            stored = shot.bars.cut_off(np.array(Image.open(frames / f"{number:05d}.jpg")))
            if stored.shape != picture.shape:
                yield np.inf
            else:  # reduced, so that JPEG's errors average out
                pair = (
                    cv2.resize(p, (24, 24), interpolation=cv2.INTER_AREA) for p in (stored, picture)
                )
                yield float(cv2.absdiff(*pair).mean())


def _flat(sections: dict[str, dict[str, Any]]) -> dict[str, Any]:
    return {f"{name}.{key}": value for name in sections for key, value in sections[name].items()}
