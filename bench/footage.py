"""Scores of `lrtl.segment` on footage that the DAVIS tables do not cover.

python -m bench.footage fixed highway.zip      # a sequence of CDnet 2014
python -m bench.footage crossing instant sam2  # id switches, by quality
python -m bench.footage doubts DAVIS-data.zip  # the warning against real scores
python -m bench.footage annotated FOLDER OUT   # J, J per object and warnings
python -m bench.footage gallery docs/gallery   # pictures of the manual
python -m bench.footage photos DAVIS-data.zip docs/gallery/predicted.png
"""

import logging
import re
import time
from collections import defaultdict
from itertools import islice
from pathlib import Path
from unittest.mock import Mock
from zipfile import ZipFile

import cv2
import numpy as np
import pandas as pd
from cyclopts import App
from scipy.optimize import linear_sum_assignment

import lrtl
from bench.shared import scenes
from lrtl.clips.folder import OutputFolder
from lrtl.clips.summary import summarise
from lrtl.datasets import davis
from lrtl.evaluate.metrics import jaccard
from lrtl.figures.overlays import draw_segmentation, object_areas
from lrtl.figures.sheets import spaced
from lrtl.files.images import read_ids
from lrtl.masks.pixels import shrink
from lrtl.media.decoding import decode

ROOT = Path(__file__).parents[1]
POOR, GOOD = 50, 70  # J below which masks deserve a warning, and above which they do not
UNSCORED = 255
BURSTS = {"whole": slice(None), "8 frames, 4 apart": slice(2, 34, 4), "3, 9 apart": slice(2, 29, 9)}

app = App()


def read_images(archive, part, flags):
    """Read the images whose path has a folder `part`, by the folder that holds them."""
    images = defaultdict(list)
    with ZipFile(archive) as files:
        for path in sorted(map(Path, files.namelist())):
            if part in path.parts and path.suffix in (".jpg", ".png") and "1080p" not in path.parts:
                content = np.frombuffer(files.read(str(path)), np.uint8)
                images[path.parent.name].append(cv2.imdecode(content, flags))
    return {name: np.stack(some) for name, some in images.items()}


def subtracted(subtractor, frames):
    """Run one of OpenCV's subtractors twice over a clip, and clean the second run's masks."""
    masks = [subtractor.apply(frame) == 255 for frame in [*frames, *frames]][len(frames) :]
    square = np.ones((5, 5), np.uint8)
    closed = (cv2.morphologyEx(mask.view(np.uint8), cv2.MORPH_CLOSE, square) for mask in masks)
    return np.stack([cv2.medianBlur(mask, 5) > 0 for mask in closed])


@app.command
def fixed(archive: Path):
    """Give CDnet's F-measure of lrtl and of OpenCV's subtractors."""
    (frames,) = read_images(archive, "input", cv2.IMREAD_COLOR_RGB).values()
    (labels,) = read_images(archive, "groundtruth", cv2.IMREAD_GRAYSCALE).values()
    scored, truth, rows = np.isin(labels, (0, 50, 255)), labels == 255, {}
    methods = {
        "lrtl": lambda: np.asarray(lrtl.segment(frames, cores=1).masks),
        "KNN": lambda: subtracted(cv2.createBackgroundSubtractorKNN(), frames),
        "MOG2": lambda: subtracted(cv2.createBackgroundSubtractorMOG2(), frames),
    }
    for name, method in methods.items():
        start = time.process_time()
        masks = method() & scored
        hits, found = (masks & truth).sum(), masks.sum()
        rows[name] = {
            "F": 200 * hits / (found + truth.sum()),
            "precision": 100 * hits / found,
            "recall": 100 * hits / truth.sum(),
            "CPU ms a frame": 1000 * (time.process_time() - start) / len(frames),
        }
    print(pd.DataFrame(rows).T.round(1))


@app.command
def crossing(*qualities: str, seeds: int = 2):
    """Count id switches where two objects cross, and the objects that end with another id."""
    rows = []
    for camera in ("fixed", "panning"):
        for seed, alike in np.ndindex(seeds, 2):
            floor = scenes.panning(seed) if camera == "panning" else None
            frames, truth = scenes.crossing(seed, floor, alike=bool(alike))
            for quality in qualities:
                found = np.asarray(lrtl.segment(frames, quality).objects)
                switches = scenes.id_switches(found, truth)
                changed = sum(ids[0] != ids[-1] for ids in scenes.ids_on(found, truth))
                rows.append((quality, camera, 2, switches, changed))
    table = pd.DataFrame(rows, columns=["quality", "camera", "objects", "switches", "changed"])
    print(table.groupby(["quality", "camera"]).sum())


@app.command
def doubts(archive: Path):
    """Count the warnings on DAVIS sequences, and on bursts of them, with poor and good masks."""
    videos = read_images(archive, "JPEGImages", cv2.IMREAD_COLOR_RGB)
    truths, rows = read_images(archive, "Annotations", cv2.IMREAD_GRAYSCALE), []
    logging.getLogger("lrtl").addHandler(heard := Mock(level=logging.WARNING))
    for name, frames in videos.items():
        for burst, chosen in BURSTS.items():
            heard.reset_mock()
            masks = lrtl.segment(frames[chosen]).masks
            score = 100 * np.mean([*map(jaccard, masks, truths[name][chosen] > 0)])
            warned = heard.handle.called or not any(mask.any() for mask in masks)  # called empty
            rows.append((name, "whole" if burst == "whole" else "bursts", score, warned))
    table = pd.DataFrame(rows, columns=["sequence", "clip", "J", "warned"])
    print(table.round(1).to_string(index=False))
    groups = table.assign(poor=table["J"] < POOR).groupby(["clip", "poor"])
    print(groups.agg(clips=("J", "size"), warned=("warned", "sum"), J=("J", "mean")).round(1))


def clip_score(masks, truth):
    """Return the J of masks (F, H, W) bool. Frames that are empty in both do not count."""
    pairs = zip(masks, truth, strict=True)
    return 100 * np.mean([jaccard(*pair) for pair in pairs if np.any(pair)])


def object_score(found, truth):
    """Return the mean J of the true objects, each with its own id, if there are several."""
    wanted, ids = np.setdiff1d(truth, 0), np.setdiff1d(found[truth > 0], 0)
    if len(wanted) < 2:
        return np.nan
    table = np.array([[clip_score(found == i, truth == one) for i in ids] for one in wanted])
    return table[linear_sum_assignment(table, maximize=True)].sum() / len(wanted)


def read_annotated(clip):
    """Read the frames of a video, the indices of the annotated ones, and their ids."""
    with np.load(clip.with_suffix(".npz")) as stored:
        return np.stack([*decode(clip)]), stored["frames"], stored["ids"]


def read_output(out, name, kind, indices):
    """Read some masks ("") or ids ("_objects") of a clip. Each shot gets ids of its own."""
    found = {}
    for number, shot in enumerate(shots_of(out, name)):
        for path in (out / f"{shot}{kind}").glob("*.png"):
            if int(path.stem) in indices:
                ids = read_ids(path).astype(int)
                found[int(path.stem)] = np.where(ids, ids + 1000 * number * bool(kind), 0)
    return np.stack([found[index] for index in indices])


def shots_of(out, name):
    return sorted(one.name for one in out.iterdir() if re.fullmatch(rf"{name}(_\d+)?", one.name))


@app.command
def annotated(folder: Path, out: Path):
    """Score the output folder of `lrtl segment FOLDER -o OUT`.

    Beside each video GROUP/NAME.mp4, NAME.npz has the arrays `frames` (indices) and `ids`.
    """
    rows = {}
    for clip in sorted(folder.glob("*/*.mp4")):
        if not (shots := shots_of(out, clip.stem)):
            continue
        with np.load(clip.with_suffix(".npz")) as stored:
            indices, ids = stored["frames"], stored["ids"]
        scored = ids != UNSCORED
        masks, objects = (
            read_output(out, clip.stem, k, indices) * scored for k in ("", "_objects")
        )
        rows[clip.parent.name, clip.stem] = {
            "J": clip_score(masks > 0, ids * scored > 0),
            "J per object": object_score(objects, ids * scored),
            "warned": any(summarise(OutputFolder(out), shot)["status"] for shot in shots),
        }
    table = pd.DataFrame(rows.values(), rows)
    table.round(1).rename_axis(["group", "clip"]).to_csv(out / "scores.csv")
    groups = table["J"].groupby(level=0).mean()
    print(table.round(1).to_string(), groups.round(1).to_string(), sep="\n")
    print(f"J {groups.mean():.1f}, per object {table['J per object'].mean():.1f}")
    for name, some in {"poor": table["J"] < POOR, "good": table["J"] > GOOD}.items():
        print(f"{table['warned'][some].sum()} of {some.sum()} {name} clips have a warning")


@app.command
def gallery(folder: Path):
    """Draw the objects of a fixed camera, of a masked lens, and of SAM 2.1 beside the default."""
    box = np.stack([*islice(decode(ROOT / "lrtl/datasets/data/box.mp4"), 30)])
    clips = {
        "animals": (scenes.animals()[0], ["instant"]),
        "aperture": (scenes.through("disc", frames=20)[0], ["instant"]),
        "crossing": (scenes.crossing(0, scenes.panning())[0], ["instant", "sam2"]),
        "box_sam2": (box, ["instant", "sam2"]),
    }
    for name, (frames, qualities) in clips.items():
        rows = []
        for result in (lrtl.segment(frames, quality) for quality in qualities):
            shown = [
                (frames[t], result.masks[t], result.objects[t].astype(np.uint8))
                for t in spaced(len(frames), 5)
            ]
            rows.append(
                np.hstack([draw_segmentation(*one, [*object_areas(one[2])]) for one in shown])
            )
        picture = shrink(np.vstack(rows), 1600 * 180 * len(rows))
        cv2.imwrite(str(folder / f"{name}.jpg"), picture[..., ::-1], [cv2.IMWRITE_JPEG_QUALITY, 80])


@app.command
def photos(archive: Path, picture: Path):
    """Draw the bundled network's masks for the first frame of every second validation video."""
    tiles = []
    with ZipFile(archive) as files:
        for name in sorted(davis.SCORED)[::2]:
            content = np.frombuffer(files.read(f"{davis.FRAMES}/{name}/00000.jpg"), np.uint8)
            (mask,) = lrtl.predict([cv2.imdecode(content, cv2.IMREAD_COLOR_RGB)])
            tile = cv2.resize(np.uint8(235 - 200 * mask), (284, 160), interpolation=cv2.INTER_AREA)
            cv2.putText(tile, name, (5, 15), cv2.FONT_HERSHEY_SIMPLEX, 0.45, 110, 1, cv2.LINE_AA)
            tiles.append(np.pad(tile, 2, constant_values=255))
    cv2.imwrite(str(picture), np.block([tiles[:5], tiles[5:]]), [cv2.IMWRITE_PNG_COMPRESSION, 9])


if __name__ == "__main__":
    app()
