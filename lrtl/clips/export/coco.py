"""Write COCO and YouTube-VIS. Each writer returns how to load what it wrote."""

import json
from pathlib import Path
from typing import Any

import numpy as np

from lrtl.clips.export.frames import write_frames
from lrtl.clips.export.polygons import coco_polygons
from lrtl.clips.export.request import Request
from lrtl.clips.export.videos import CLASS, Region, TrackIds, Video

HEADER = {
    "info": {},
    "licenses": [],
    "categories": [{"id": 1, "name": CLASS, "supercategory": CLASS}],
}
SCORE = 1.0  # lrtl has no confidence per object
COCO_FILE, COCO_IMAGES = "annotations/instances_default.json", "images/default"
VIS_FILE, VIS_IMAGES = "instances.json", "JPEGImages"


def write_coco(request: Request, path: Path) -> str:
    """Write COCO instances: an annotation per object and frame, linked by `track_id`."""
    videos, images, annotations, tracks, track_ids = [], [], [], {}, TrackIds()
    for video_id, video in enumerate(request.videos, 1):
        videos.append({"id": video_id, "name": video.name})
        first = len(images)
        for shot in video.shots:
            for frame, (height, width), regions in shot.objects():
                file = {
                    "file_name": f"{video.folder}/{frame.file}",
                    "height": height,
                    "width": width,
                }
                time = {"frame_id": len(images) - first, "frame_index": frame.position}
                images.append({"id": len(images) + 1, **file, "video_id": video_id, **time})
                for region in regions:
                    track = track_ids.of(shot, region)
                    about = {"category_id": 1, "video_id": video_id}
                    tracks[track] = about | {"shot": shot.masks.name, "object_id": region.id}
                    ids = {"id": len(annotations) + 1, "image_id": len(images), "track_id": track}
                    annotations.append(ids | about | _shape(region, request.polygons))
        if request.with_frames:
            write_frames(video, path / COCO_IMAGES / video.folder)
    if request.results:
        _write_json([annotation | {"score": SCORE} for annotation in annotations], path)
        return f"Load it with pycocotools: COCO(ground_truth).loadRes({request.python()})"
    listed = [{"id": track, **about} for track, about in sorted(tracks.items())]
    content = {"images": images, "annotations": annotations, "videos": videos, "tracks": listed}
    if not request.with_frames:
        _write_json(content | HEADER, path)
        return f"{request.where_frames_are()}\nLoad it with pycocotools: COCO({request.python()})"
    _write_json(content | HEADER, path / COCO_FILE)
    return (
        f"Load it with pycocotools: COCO({request.python(COCO_FILE)})\n"
        f"or with Datumaro: Dataset.import_from({request.python()}, 'coco_instances')"
    )


def write_youtube_vis(request: Request, path: Path) -> str:
    """Write YouTube-VIS: an annotation per object, with a mask or null for each frame."""
    videos, annotations = [], []
    for video_id, video in enumerate(request.videos, 1):
        folder = video.name if "/" in video.folder else video.folder  # TrackEval's key of a video
        files = [f"{folder}/{frame.file}" for frame in video.frames]
        height, width = video.shots[0].masks.size(video.frames[0].name)
        size = {"height": height, "width": width}
        videos.append({"id": video_id, **size, "length": len(files), "file_names": files})
        for track in _tracks(video, compressed=request.results):
            about = {"video_id": video_id, "category_id": 1, "iscrowd": 0, **size}
            annotations.append({"id": len(annotations) + 1, **about, **track})
        if request.with_frames:
            write_frames(video, path / VIS_IMAGES / folder)
    if request.results:
        _write_json([annotation | {"score": SCORE} for annotation in annotations], path)
        return "TrackEval loads it from TRACKERS_FOLDER/youtube_vis_val/lrtl/data/."
    content = {"videos": videos, "annotations": annotations} | HEADER
    _write_json(content, path / VIS_FILE if request.with_frames else path)
    frames = f"Its frames are in {request.out / VIS_IMAGES}."
    return (
        f"{frames if request.with_frames else request.where_frames_are()}\n"
        "TrackEval loads it as ground truth from GT_FOLDER/youtube_vis_val/; "
        "--results writes predictions."
    )


def _shape(region: Region, polygons: bool) -> dict[str, Any]:
    outline = [part.ravel().tolist() for part in coco_polygons(region.mask)] if polygons else None
    return {
        "segmentation": outline or region.rle,
        "bbox": region.box,
        "area": region.area,
        "iscrowd": 0,
    }


def _tracks(video: Video, compressed: bool) -> list[dict[str, list]]:
    """Collect masks, boxes and areas by object. TrackEval wants only results compressed."""
    tracks: dict[int, dict[str, list]] = {}
    track_ids, length = TrackIds(), len(video.frames)
    frames = ((shot, regions) for shot in video.shots for _, _, regions in shot.objects())
    for index, (shot, regions) in enumerate(frames):
        for region in regions:
            mask = region.rle if compressed else _uncompressed(region)
            values = {"segmentations": mask, "bboxes": region.box, "areas": region.area}
            if (track := track_ids.of(shot, region)) not in tracks:
                tracks[track] = {key: [None] * length for key in values}
            for key, value in values.items():
                tracks[track][key][index] = value
    return [track for _, track in sorted(tracks.items())]


def _uncompressed(region: Region) -> dict[str, list[int]]:
    return {"size": list(region.mask.shape), "counts": run_lengths(region.mask.T)}


def run_lengths(mask: np.ndarray) -> list[int]:
    """Count alternating runs of 0 and 1 in a mask (H, W), row by row, starting with 0."""
    ends = np.flatnonzero(np.diff(mask.ravel(), prepend=np.uint8(0), append=np.uint8(2)))
    return np.diff(ends, prepend=0).tolist()


def _write_json(content: dict | list, path: Path) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(content))  # ASCII, as pycocotools opens it in the locale's encoding
