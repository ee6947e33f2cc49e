"""Write MOTS, CVAT, COLMAP and alpha videos. Each writer returns how to load its output."""

import shlex
import shutil
import xml.etree.ElementTree as ET
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain, islice
from pathlib import Path

import numpy as np
from PIL import Image

from lrtl.clips.export.cut_outs import cut_out, cut_out_frame
from lrtl.clips.export.frames import read_frames, write_frames
from lrtl.clips.export.request import Request
from lrtl.clips.export.spools import write_lines
from lrtl.clips.export.videos import CLASS, Shot, TrackIds, Video
from lrtl.clips.regions import run_lengths
from lrtl.figures.videos import FRAME_RATE, write_video
from lrtl.files.cells import NOT_TEXT, as_text
from lrtl.media.decoding import aspect_of, frame_rate, time_source
from lrtl.media.paths import folded
from lrtl.media.pictures import is_plain

PEDESTRIAN = 2  # the only class of MOTSChallenge that evaluators count


def write_mots(request: Request, folder: Path) -> str:
    """Write MOTSChallenge: a text file per video, with a line per object and frame.

    Frames are numbered from 1: as in the source, or consecutively if they are written too.
    """
    videos = _named_as_text(request.videos) if request.with_frames else request.videos
    for video in videos:
        write_lines(text := folder / f"{video.name}.txt", _mots_lines(video, request.with_frames))
        if request.with_frames:
            (folder / video.name / "gt").mkdir(parents=True)
            shutil.copyfile(text, folder / video.name / "gt/gt.txt")
            _write_sequence(video, folder / video.name)
    if not request.with_frames:
        return (
            "TrackEval loads it as results from TRACKERS_FOLDER/lrtl/data/; "
            "--with-frames writes ground truth with frames."
        )
    write_lines(folder / "seqmap.csv", ["name", *(as_text(video.name) for video in videos)])
    return (
        f"Load it with TrackEval's MOTSChallenge: GT_FOLDER={request.python()}, "
        f"SEQMAP_FILE={request.python('seqmap.csv')}, SKIP_SPLIT_FOL=True"
    )


def _named_as_text(videos: list[Video]) -> list[Video]:
    """Put `_` before names that a spreadsheet would misread. TrackEval would keep an apostrophe."""
    taken, named = {folded(video.name) for video in videos}, []
    for video in videos:
        name = video.name
        if NOT_TEXT.match(name):
            while folded(name) in taken:
                name = f"_{name}"
            taken.add(folded(name))
            print(f"{video.name} is called {name}, so that it stays text in seqmap.csv")
        named.append(replace(video, name=name))
    return named


def _mots_lines(video: Video, consecutive: bool) -> Iterator[str]:
    track_ids = TrackIds()
    frames = ((shot, *found) for shot in video.shots for found in shot.objects())
    for index, (shot, frame, size, regions) in enumerate(frames):
        number = 1 + (index if consecutive else frame.position)
        for region in regions:
            track = 1000 * PEDESTRIAN + track_ids.of(shot, region)
            yield " ".join(map(str, (number, track, PEDESTRIAN, *size, region.rle["counts"])))


def _write_sequence(video: Video, folder: Path) -> None:
    """Write the numbered frames and `seqinfo.ini` of a MOTSChallenge sequence."""
    first, count = video.frames[0], len(video.frames)
    suffix, (height, width) = Path(first.file).suffix.lower(), video.shots[0].data.size(first.name)
    write_frames(video, folder / "img1", [f"{n:06d}{suffix}" for n in range(1, count + 1)])
    about = {"name": video.name.replace("%", "%%"), "imDir": "img1", "imExt": suffix}
    rate = round(_rate(video, video.shots[0]) or FRAME_RATE) or 1
    sizes = {"frameRate": rate, "seqLength": count, "imWidth": width, "imHeight": height}
    lines = [f"{key}={value}" for key, value in (about | sizes).items()]
    write_lines(folder / "seqinfo.ini", ["[Sequence]", *lines])


def write_cvat(request: Request, folder: Path) -> str:
    """Write "CVAT for images 1.1": a file per shot, or one for all with the frames."""
    if not request.with_frames:
        for shot in (shot for video in request.videos for shot in video.shots):
            _write_xml([(shot, None)], folder / f"{shot.data.name}.xml")
        return (
            "In CVAT, upload a file to the task of its clip in the format 'CVAT 1.1'; "
            "--with-frames writes a dataset with frames."
        )
    shots = [(shot, video.folder) for video in request.videos for shot in video.shots]
    _write_xml(shots, folder / "annotations.xml")
    for video in request.videos:
        write_frames(video, folder / "images" / video.folder)
    return (
        "Zip it and import it into a CVAT project in the format 'CVAT 1.1',\n"
        f"or load it with Datumaro: Dataset.import_from({request.python()}, 'cvat')"
    )


def _write_xml(shots: Iterable[tuple[Shot, str | None]], path: Path) -> None:
    """Write shots, each with the folder of its frames. Without one, ids are the source's."""
    version, meta, track_ids = ET.Element("version"), ET.Element("meta"), TrackIds()
    version.text, label = "1.1", meta
    for level in ("task", "labels", "label"):
        label = ET.SubElement(label, level)
    ET.SubElement(label, "name").text = CLASS

    def images() -> Iterator[ET.Element]:
        frames = ((shot, folder, *found) for shot, folder in shots for found in shot.objects())
        for index, (shot, folder, frame, (height, width), regions) in enumerate(frames):
            number = index if folder else frame.position
            name = f"{folder}/{frame.file}" if folder else frame.file
            image = _element("image", id=number, name=name, width=width, height=height)
            for region in regions:
                runs = ", ".join(map(str, run_lengths(region.patch)))
                about = {"label": CLASS, "group_id": track_ids.of(shot, region), "rle": runs}
                box = dict(zip(("left", "top", "width", "height"), region.box, strict=True))
                image.append(_element("mask", source="auto", occluded=0, z_order=0, **about, **box))
            yield image

    path.parent.mkdir(exist_ok=True)
    with open(path, "w", encoding="utf-8", errors="xmlcharrefreplace") as file:
        file.write("<?xml version='1.0' encoding='utf-8'?>\n<annotations>\n")
        for element in chain([version, meta], images()):
            ET.indent(element, level=1)
            file.write(f"  {ET.tostring(element, 'unicode')}\n")
        file.write("</annotations>")


def _element(tag: str, /, **attributes: object) -> ET.Element:
    return ET.Element(tag, {key: str(value) for key, value in attributes.items()})


def write_colmap(request: Request, folder: Path) -> str:
    """Write COLMAP's masks, which are black where no features are to be extracted."""
    for video in request.videos:
        masks = folder / "masks" / video.folder if request.with_frames else folder / video.folder
        masks.mkdir(parents=True, exist_ok=True)
        for shot in video.shots:
            for frame, (_, moving) in zip(shot.frames, shot.data.read(), strict=True):
                Image.fromarray(np.uint8(255) * ~moving).save(masks / f"{frame.file}.png")
        if request.with_frames:
            write_frames(video, folder / "images" / video.folder)
    command = "Load it with: colmap feature_extractor --database_path database.db --image_path"
    if request.with_frames:
        return (
            f"{command} {request.shell('images')} --ImageReader.mask_path {request.shell('masks')}"
        )
    lines = []
    for video in request.videos:
        if images := _usable_images(video):
            paths = (
                f"{shlex.quote(str(images))} --ImageReader.mask_path {request.shell(video.folder)}"
            )
            lines.append(f"{command} {paths}")
        else:
            lines.append(f"COLMAP needs frames of {video.name} that fit these; add --with-frames.")
    return "\n".join(lines)


def _usable_images(video: Video) -> Path | None:
    """Return the source's folder if COLMAP, which ignores EXIF orientation, can use it as it is."""
    frame = video.frames[0]
    if frame.original is None or frame.original.name != frame.file:
        return None
    fits = is_plain(frame.original, video.shots[0].data.size(frame.name))
    return frame.original.parent if fits else None


def write_alpha(request: Request, folder: Path) -> str:
    """Write a video per shot in which everything but the objects is transparent and black.

    A single image also gets a PNG.
    """
    folder.mkdir()
    for video in request.videos:
        frames = read_frames(video, video.frames)
        aspect = aspect_of(video.source.path) if video.source else 1.0
        for shot in video.shots:
            pairs = zip(shot.data.read(), islice(frames, len(shot.frames)), strict=True)
            pictures = (cut_out_frame(rgb, ids > 0) for (ids, _), rgb in pairs)
            path, times = folder / f"{shot.data.name}.webm", video.times(shot)
            if len(shot.frames) == 1:
                [((ids, _), rgb)], clip = pairs, video.source.path if video.source else None
                photo = cut_out(rgb, ids > 0, shot.frames[0].original or clip)
                photo.save(path.with_suffix(".png"))
                pictures = [np.asarray(photo)]
            write_video(pictures, path, _rate(video, shot), aspect, times=times)
            if times[0]:
                print(f"{path.name} begins at {times[0]:.3f} s of its clip")
    if all(len(video.frames) == 1 for video in request.videos):
        return "Each cut-out is a PNG with a transparent background."
    first = request.shell(f"{request.videos[0].shots[0].data.name}.webm")
    return f"Chrome and Firefox play it. FFmpeg needs its other decoder: -c:v libvpx-vp9 -i {first}"


def _rate(video: Video, shot: Shot) -> float | None:
    """Return the exported frames per second, which --every lowers."""
    times = [time for time in video.times(shot) if time is not None]
    if video.source and time_source(video.source.path) != "timestamps" and len(times) > 1:
        return (len(times) - 1) / (times[-1] - times[0])  # as --fps may have given it
    rate = frame_rate(video.source.path) if video.source else None
    span = shot.frames[-1].position - shot.frames[0].position
    return rate * (len(shot.frames) - 1) / span if rate and span else rate
