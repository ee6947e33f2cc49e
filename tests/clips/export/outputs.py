"""Output folders as `lrtl segment` writes them, and a reader of every export."""

import json
from pathlib import Path
from xml.etree import ElementTree

import av
import cv2
import numpy as np
from PIL import Image
from pycocotools import mask as coco
from pycocotools.coco import COCO

from lrtl.clips.clip_masks import MADE_OF
from lrtl.commands.export import export
from lrtl.figures.videos import write_video
from lrtl.files.images import write_mask
from lrtl.files.whole import write_sums
from lrtl.media.decoding import content_of

SIZE = (32, 48)
FORMATS = ("coco", "youtube-vis", "mots", "yolo", "cvat", "colmap", "alpha")


def picture(t):
    """A frame whose brightness tells its number."""
    return np.full((*SIZE, 3), 20 + 15 * t, np.uint8)


def number_of(path):
    return round((np.array(Image.open(path)).mean() - 20) / 15)


def ids(t):
    found = np.zeros(SIZE, np.uint8)
    found[4:14, 2 + t : 12 + t], found[20:28, 30:40] = 1, 2
    return found


def video(path, count=12):
    path.parent.mkdir(parents=True, exist_ok=True)
    write_video(map(picture, range(count)), path, 24)
    return path


def frames(path, names):
    path.mkdir(parents=True)
    for t, name in enumerate(names):
        Image.fromarray(picture(t)).save(path / name)
    return path


def add_shot(out, shot, source, masks):
    """Add a shot; `masks` are its frames' numbers in a video, or numbers by name."""
    named = masks if isinstance(masks, dict) else {f"{t:05d}": t for t in masks}
    for name, t in named.items():
        write_mask(out / shot / f"{name}.png", ids(t) > 0)
        write_mask(out / f"{shot}_objects" / f"{name}.png", ids(t))
    for folder in (shot, f"{shot}_objects"):
        write_sums(out / folder)
    record = out / MADE_OF
    record.parent.mkdir(exist_ok=True)
    known = json.loads(record.read_text()) if record.exists() else {}
    record.write_text(json.dumps(known | {shot: [str(source), content_of(source)]}))
    return out


def exported(out: Path, to: str) -> list[np.ndarray]:
    """Export a folder with one clip, `a`, and read the id of every pixel of every frame back."""
    path = out.with_name(to)
    export(out, to=to, out=path)
    if to == "colmap":
        return [np.uint8(np.array(Image.open(p)) == 0) for p in sorted(path.glob("a/*"))]
    if to == "alpha":
        decoder = av.CodecContext.create("libvpx-vp9", "r")
        with av.open(path / "a.webm") as file:
            shown = [frame for packet in file.demux() for frame in decoder.decode(packet)]
        return [np.uint8(frame.to_ndarray(format="rgba")[..., 3] > 127) for frame in shown]
    found = {}
    for frame, number, mask in READERS[to](path):
        found.setdefault(frame, np.zeros(SIZE, np.uint8))[mask > 0] = number
    return [found[frame] for frame in sorted(found)]


def _coco(path):
    read = COCO(path)
    return [(a["image_id"], a["track_id"], read.annToMask(a)) for a in read.anns.values()]


def _youtube_vis(path):
    for track in json.loads(path.read_text())["annotations"]:
        for t, runs in enumerate(track["segmentations"]):
            if runs:
                yield t, track["id"], coco.decode(coco.frPyObjects(runs, *SIZE))


def _mots(path):
    for frame, track, _, _, _, runs in map(str.split, (path / "a.txt").read_text().splitlines()):
        yield int(frame), int(track) - 2000, coco.decode({"size": SIZE, "counts": runs})


def _yolo(path):
    for file in path.glob("labels/a/*"):
        for number, line in enumerate(file.read_text().splitlines(), 1):
            corners = np.array(line.split()[1:], float).reshape(-1, 2) * SIZE[::-1]
            yield file, number, cv2.fillPoly(np.zeros(SIZE, np.uint8), [np.int32(corners)], 1)


def _cvat(path):
    for image in ElementTree.parse(path / "a.xml").iter("image"):
        for one in image:
            x, y, w, h = (int(one.get(key)) for key in ("left", "top", "width", "height"))
            runs, mask = json.loads(f"[{one.get('rle')}]"), np.zeros(SIZE, np.uint8)
            mask[y : y + h, x : x + w] = np.repeat(np.arange(len(runs)) % 2, runs).reshape(h, w)
            yield int(image.get("id")), int(one.get("group_id")), mask


READERS = {"coco": _coco, "youtube-vis": _youtube_vis, "mots": _mots, "yolo": _yolo, "cvat": _cvat}
