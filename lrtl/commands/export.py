"""`lrtl export`: check the arguments and call the writer of a format."""

from contextlib import AbstractContextManager
from pathlib import Path
from typing import Literal

from lrtl.clips.clip_masks import COLLECTION, has_shots
from lrtl.clips.export.request import Request
from lrtl.clips.export.videos import COMMON_SUFFIXES, DEFAULT_SUFFIX, find_videos
from lrtl.clips.export.writing import report_missing, write_export
from lrtl.clips.shot_data.staging import holding, holding_collection
from lrtl.files.whole import check_free, new_path

JSON = ("coco", "youtube-vis")


def export(
    masks: Path,
    *,
    to: Literal[
        "coco", "youtube-vis", "mots", "yolo", "cvat", "colmap", "alpha", "onnx", "csv", "dlc"
    ],
    out: Path,
    with_frames: bool = False,
    polygons: bool = False,
    results: bool = False,
    images: str = DEFAULT_SUFFIX,
    clip: list[Path] | None = None,
) -> None:
    """Write masks, or a trained network, in a format that other tools read.

    Masks that you corrected are exported as they are now. Nothing is overwritten.

    Args:
        masks: the output folder of lrtl segment or lrtl predict, or one clip's masks in it, or any
            indexed masks {clip}/{frame}.png. For onnx, the folder of a training run.
        to: csv (a row per object and frame, with time, centre, box and area), dlc (DeepLabCut's
            table of centres, for each clip), coco or youtube-vis (a JSON file), mots (a text file
            per clip), yolo (a dataset with frames), cvat (an XML file per shot), colmap (a mask per
            frame), alpha (a transparent video per shot, and a PNG of a photo), or onnx (a network).
        out: or -o, the file or folder to create.
        with_frames: write a dataset folder that also holds the frames.
        polygons: for coco, write polygons instead of run lengths.
        results: for coco and youtube-vis, write predictions with scores instead of annotations.
        images: the suffix of frames from a video. Frames from a folder keep their own, unless this
            is changed from the default.
        clip: the source clips, or a folder that holds them, if they have moved.
    """
    check_free(out)
    for flag, given, formats in (("--polygons", polygons, ["coco"]), ("--results", results, JSON)):
        if given and to not in formats:
            raise ValueError(f"{flag} applies only to --to {' and '.join(formats)}; leave it out")
    if with_frames and (results or to in ("alpha", "onnx", "csv", "dlc")):
        other = "--results" if results else f"--to {to}"
        raise ValueError(f"--with-frames does not apply to {other}; leave it out")
    if with_frames and out.suffix == ".json":
        raise ValueError(f"--with-frames writes a folder; use -o {out.with_suffix('')}")
    if to == "onnx":
        from lrtl.clips.export.onnx import write_onnx  # masks need not wait for torch

        with new_path(out) as path:
            write_onnx(masks, path)
        print(f"Load it with onnxruntime: InferenceSession({str(out)!r})")
        print("It maps `frames` (B, 3, H, W), RGB from 0 to 255, to `foreground` (B, H, W).")
        return
    suffix, reads_frames = f".{images.removeprefix('.')}", with_frames or to in ("yolo", "alpha")
    if "/" in suffix or (with_frames and suffix.lower() not in COMMON_SUFFIXES):
        raise ValueError(f"--images is {images!r}; use one of {' '.join(COMMON_SUFFIXES)}")
    with _holding(masks):
        videos = find_videos(masks, clip or [], suffix, reads_frames)
        write_export(Request(videos, out, with_frames, polygons, results), to)
        report_missing(masks, videos)


def _holding(masks: Path) -> AbstractContextManager[None]:
    """Hold a collection, an output folder, or the one around a shot's masks."""
    if (masks / COLLECTION).exists():
        return holding_collection(masks)
    return holding(masks if has_shots(masks) else masks.absolute().parent)
