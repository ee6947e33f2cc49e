"""Write a YOLO segmentation dataset whose validation frames are held out from training."""

import shlex
from collections import Counter, defaultdict
from pathlib import Path
from typing import NamedTuple

from lrtl.clips.export.frames import write_frames
from lrtl.clips.export.polygons import yolo_polygon
from lrtl.clips.export.request import Request
from lrtl.clips.export.spools import write_lines
from lrtl.clips.export.videos import CLASS, Video

VALIDATION_FRACTION = 0.2  # of the frames
DATA_YAML = f"""\
train: train.txt
val: val.txt
names:
  0: {CLASS}
"""


class Sample(NamedTuple):
    """A frame of the dataset."""

    position: int  # in its source
    image: str  # as a list of a split names it
    has_objects: bool


def write_yolo(request: Request, folder: Path) -> str:
    """Write `images/`, `labels/`, the lists of both splits and `data.yaml`; say how to train."""
    claims = Counter(f for v in request.videos for f in {shot.former_folder for shot in v.shots})
    missing = [video.name for video in request.videos if video.problem]
    clips: dict[object, list[Sample]] = defaultdict(list)
    for video in request.videos:
        # Ultralytics finds a label by replacing the last /images/, and skips hidden folders.
        misread = any(part == "images" or part[0] == "." for part in Path(video.folder).parts)
        name = f"_{video.name}" if misread else video.folder
        samples = _write_labels(video, folder, name, claims)
        if not video.problem:
            write_frames(video, folder / "images" / name)
        if not video.problem or len(missing) == len(request.videos):
            # Two ranges of one clip, or two copies of it, must not be in different splits.
            clips[(video.source.content or video.source.path) if video.source else name] += samples
    held_out = _hold_out([*clips.values()])
    images = [sample.image for clip in clips.values() for sample in clip]
    write_lines(folder / "train.txt", (image for image in images if image not in held_out))
    write_lines(folder / "val.txt", (image for image in images if image in held_out))
    (folder / "data.yaml").write_text(DATA_YAML, "utf-8")
    if missing:
        return f"It has only labels, no images, for {', '.join(missing)}; export again with --clip."
    if not held_out:
        return "A single frame leaves none for validation; to train on it, export it with others."
    data = shlex.quote(f"data={request.out / 'data.yaml'}")
    return (
        f"{len(held_out)} of {len(images)} frames are held out for validation in val.txt.\n"
        f"Train on it with Ultralytics: yolo segment train {data} model=yolo11n-seg.pt"
    )


def _write_labels(video: Video, folder: Path, name: str, claims: Counter[str]) -> list[Sample]:
    samples = []
    for shot in video.shots:
        for frame, size, regions in shot.objects():
            polygons = ((yolo_polygon(r.patch) + r.corner) / size[::-1] for r in regions)
            lines = [" ".join(["0", *map("{:.6f}".format, points.flat)]) for points in polygons]
            write_lines(folder / "labels" / name / f"{Path(frame.file).stem}.txt", lines)
            if claims[shot.former_folder] == 1:  # where earlier releases put the labels
                write_lines(folder / shot.former_folder / f"{frame.name}.txt", lines)
            samples.append(Sample(frame.position, f"./images/{name}/{frame.file}", bool(lines)))
    return samples


def _hold_out(clips: list[list[Sample]]) -> set[str]:
    """Choose the images for validation, so that both splits show objects where that is possible."""
    busy = [clip for clip in clips if any(sample.has_objects for sample in clip)]
    empty = [clip for clip in clips if not any(sample.has_objects for sample in clip)]
    if not busy:
        busy, empty = empty, busy
    if len(busy) == 1:
        chosen = _end_of(busy[0])
    else:
        chosen = _last_clips(busy) or min(reversed(busy), key=len)
    return {sample.image for sample in chosen + _last_clips(empty)}


def _last_clips(clips: list[list[Sample]]) -> list[Sample]:
    """Take whole clips from the end, as many as fit into the validation set."""
    chosen, most = [], VALIDATION_FRACTION * sum(map(len, clips))
    for clip in reversed(clips):
        chosen += clip if len(chosen) + len(clip) <= most else []
    return chosen


def _end_of(clip: list[Sample]) -> list[Sample]:
    """Take the end of a clip that holds the last of its frames with objects; none of one frame."""
    shown = sorted({sample.position for sample in clip if sample.has_objects})
    positions = shown if len(shown) > 1 else sorted({sample.position for sample in clip})
    first = positions[-max(round(VALIDATION_FRACTION * len(positions)), 1)]
    return [sample for sample in clip if sample.position >= first > positions[0]]
