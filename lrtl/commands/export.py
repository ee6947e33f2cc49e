"""`lrtl export`: objects in the formats that other tools read."""

import json
import xml.etree.ElementTree as ET
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Literal

import cv2
import numpy as np
from PIL import Image

from lrtl.clips.clip_masks import Clip, Region, find_clips, is_shot_of
from lrtl.figures.videos import write_video
from lrtl.files.images import read_mask
from lrtl.files.whole import whole_file, whole_folder
from lrtl.media.decoding import aspect_of, decode, frame_names, frame_rate
from lrtl.media.paths import name_of

CLASS = "object"
CATEGORY = {"id": 1, "name": CLASS, "supercategory": CLASS}
PEDESTRIAN = 2  # the class of MOTSChallenge that evaluators count


def export(
    masks: Path,
    *,
    to: Literal["coco", "youtube-vis", "mots", "yolo", "cvat", "colmap", "alpha", "onnx"],
    out: Path,
    images: str = ".jpg",
    clip: list[Path] | None = None,
) -> None:
    """Write objects with ids, or a trained network, in a format that other tools read.

    Args:
        masks: what lrtl segment wrote, or what it wrote of one clip, which are its objects; or
            indexed masks {clip}/{frame}.png, or one clip's; for onnx the folder of a run.
        to: coco and youtube-vis, a JSON file of run lengths; mots, a text file a clip; yolo, a file
            of polygons a frame; cvat, an XML file a clip; colmap, a picture a frame, black where
            something moves; alpha, a video a clip, transparent where nothing does; onnx, a file
            with the network, which maps frames to their soft foreground.
        out: the file, or the folder, also -o.
        images: suffix of the frames' files, which some formats name.
        clip: what the masks are of, which alpha shows.
    """
    if out.exists():
        raise ValueError(f"{out} is there already; remove it, or name another with -o")
    if to == "onnx":
        from lrtl.commands.onnx import write_onnx  # masks need not wait for torch

        write_onnx(masks, out)
        return
    images = f".{images.removeprefix('.')}"
    clips = find_clips(masks, objects=to != "colmap")
    if to == "alpha":
        write_alpha(clips, out, clip or [])
    else:
        FORMATS[to](clips, out, images)
    print(f"{out}: {sum(len(clip.masks) for clip in clips)} frames of {len(clips)} clips")


def write_coco(clips: list[Clip], out: Path, suffix: str) -> None:
    """COCO's instances: an annotation for every object in every frame, with `track_id`."""
    images, annotations = [], []
    for clip in clips:
        for name, ids, regions in clip.frames():
            height, width = ids.shape
            file = {"file_name": f"{clip.folder}/{name}{suffix}", "height": height, "width": width}
            images.append({"id": len(images) + 1, **file})
            for region in regions:
                where = {"image_id": len(images), "category_id": 1, "track_id": region.id}
                shape = {"segmentation": region.rle, "bbox": region.box, "area": region.area}
                annotations.append({"id": len(annotations) + 1, **where, **shape, "iscrowd": 0})
    _write_json({"images": images, "annotations": annotations}, out)


def write_youtube_vis(clips: list[Clip], out: Path, suffix: str) -> None:
    """YouTube-VIS: an annotation for every object, with a value or null for every frame."""
    videos, annotations = [], []
    for clip in clips:
        files, size, tracks = [], {}, {}
        for index, (name, ids, regions) in enumerate(clip.frames()):
            files.append(f"{clip.folder}/{name}{suffix}")
            size = {"height": ids.shape[0], "width": ids.shape[1]}
            for region in regions:
                empty = {
                    key: [None] * len(clip.masks) for key in ("segmentations", "bboxes", "areas")
                }
                track = tracks.setdefault(region.id, empty)
                values = region.rle, region.box, region.area
                for key, value in zip(track, values, strict=True):
                    track[key][index] = value
        videos.append({"id": len(videos) + 1, **size, "length": len(files), "file_names": files})
        for _, track in sorted(tracks.items()):
            about = {"video_id": len(videos), "category_id": 1, "iscrowd": 0, **size}
            annotations.append({"id": len(annotations) + 1, **about, **track})
    _write_json({"videos": videos, "annotations": annotations}, out)


def _write_json(content: dict, out: Path) -> None:
    with whole_file(out, record=False) as path:
        about = {"info": {}, "licenses": [], "categories": [CATEGORY]}
        path.write_text(json.dumps(content | about))


def write_mots(clips: list[Clip], out: Path, _suffix: str) -> None:
    """MOTSChallenge: a line for every object in every frame; those of a clip count from 1."""
    with whole_folder(out, record=False) as folder:
        for clip in clips:
            lines = []
            for place, (_, ids, regions) in zip(clip.places, clip.frames(), strict=True):
                for region in regions:
                    track = 1000 * PEDESTRIAN + region.id
                    values = place + 1, track, PEDESTRIAN, *ids.shape, region.rle["counts"]
                    lines.append(" ".join(map(str, values)))
            (folder / f"{clip.name}.txt").write_text("\n".join(lines) + "\n" * bool(lines))


def write_yolo(clips: list[Clip], out: Path, _suffix: str) -> None:
    """YOLO's segments: a line for every object, its outline in shares of width and height."""
    with whole_folder(out, record=False) as folder:
        for clip in clips:
            (folder / clip.folder).mkdir(exist_ok=True)
            for name, ids, regions in clip.frames():
                outlines = (outline_of(region) / ids.shape[::-1] for region in regions)
                lines = [
                    " ".join(["0", *map("{:.6f}".format, corners.flat)]) + "\n"
                    for corners in outlines
                    if len(corners)
                ]
                (folder / clip.folder / f"{name}.txt").write_text("".join(lines))


def outline_of(region: Region) -> np.ndarray:
    """The corners (n, 2), x and y, of one outline about an object.

    One that is seen in several parts has lines between them, there and back, which enclose nothing.
    """
    found, _ = cv2.findContours(region.mask, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    first, *others = [part[:, 0] + 0.5 for part in found if len(part) > 2] or [np.empty((0, 2))]
    for part in others:
        away = np.linalg.norm(first[:, None] - part, axis=2)
        here, there = np.unravel_index(away.argmin(), away.shape)
        part = np.roll(part, -int(there), 0)
        first = np.concatenate([first[: here + 1], part, part[:1], first[here:]])
    return first


def write_cvat(clips: list[Clip], out: Path, suffix: str) -> None:
    """CVAT for images 1.1: masks, those of an object in one group."""
    with whole_folder(out, record=False) as folder:
        for clip in clips:
            root = ET.Element("annotations")
            ET.SubElement(root, "version").text = "1.1"
            label = ET.SubElement(root, "meta")
            for level in ("task", "labels", "label"):
                label = ET.SubElement(label, level)
            ET.SubElement(label, "name").text = CLASS
            for place, (name, ids, regions) in zip(clip.places, clip.frames(), strict=True):
                size = {"width": ids.shape[1], "height": ids.shape[0]}
                image = _element(root, "image", id=place, name=f"{name}{suffix}", **size)
                for region in regions:
                    place = dict(zip(("left", "top", "width", "height"), region.box, strict=True))
                    about = {"label": CLASS, "group_id": region.id, "rle": _runs(region)}
                    _element(image, "mask", source="auto", occluded=0, z_order=0, **about, **place)
            ET.indent(root)
            ET.ElementTree(root).write(folder / f"{clip.name}.xml", "utf-8", xml_declaration=True)


def _element(parent: ET.Element, tag: str, **attributes) -> ET.Element:
    return ET.SubElement(parent, tag, {key: str(value) for key, value in attributes.items()})


def _runs(region: Region) -> str:
    """CVAT's run lengths of an object in its box: row by row, the first of background."""
    left, top, width, height = region.box
    flat = region.mask[top : top + height, left : left + width].ravel()
    ends = np.flatnonzero(np.diff(flat, prepend=0, append=2))
    return ", ".join(map(str, np.diff(ends, prepend=0)))


def write_colmap(clips: list[Clip], out: Path, suffix: str) -> None:
    """COLMAP's masks: no features are taken where a picture is black."""
    with whole_folder(out, record=False) as folder:
        for clip in clips:
            (folder / clip.folder).mkdir(exist_ok=True)
            for name, ids, _ in clip.frames():
                picture = np.where(ids > 0, 0, 255).astype(np.uint8)
                Image.fromarray(picture).save(folder / clip.folder / f"{name}{suffix}.png")


def write_alpha(clips: list[Clip], out: Path, sources: list[Path]) -> None:
    """A video of every clip in which all but its objects is transparent.

    Raises:
        ValueError: the clip that some masks are of is not in `sources`, or lacks a frame of theirs.
    """
    with whole_folder(out, record=False) as folder:
        for clip in clips:
            own = name_of(clip.source) if clip.source else None
            of_it = [path for path in sources if is_shot_of(clip.name, name_of(path))]
            of_it = [path for path in of_it if own in (None, name_of(path))]
            if not of_it:
                raise ValueError(f"alpha shows the frames of {clip.name}; name it with --clip")
            source = max(of_it, key=lambda path: len(name_of(path)))  # its own, before a shot's
            rate, names = frame_rate(source), [path.stem for path in clip.masks]
            if rate and len(names) > 1 and names[0].isdecimal() and names[-1].isdecimal():
                # One frame in so many may have been used.
                rate *= (len(names) - 1) / (int(names[-1]) - int(names[0]))
            pictures = _cut_out(clip, source)
            write_video(pictures, folder / f"{clip.name}.webm", rate, aspect_of(source))


def _cut_out(clip: Clip, source: Path) -> Iterator[np.ndarray]:
    """Frames (H, W, 4) uint8, of which nothing is seen but objects."""
    masks = {path.stem: path for path in clip.masks}
    for name, frame in zip(frame_names(source), decode(source), strict=False):
        if name in masks:
            inside = read_mask(masks.pop(name), frame.shape[:2]) > 0
            yield np.dstack([frame, np.uint8(255) * inside])
        if not masks:
            return
    raise ValueError(f"{source} has no frame {next(iter(masks))}, of which there is a mask")


FORMATS: dict[str, Callable[[list[Clip], Path, str], None]] = {
    "coco": write_coco,
    "youtube-vis": write_youtube_vis,
    "mots": write_mots,
    "yolo": write_yolo,
    "cvat": write_cvat,
    "colmap": write_colmap,
}
