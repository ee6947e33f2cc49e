"""Write COCO and YouTube-VIS. Each writer returns how to load what it wrote."""

import json
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import Any

from lrtl.clips.export.frames import write_frames
from lrtl.clips.export.polygons import coco_polygons
from lrtl.clips.export.request import Request
from lrtl.clips.export.spools import Encoded, Spool, write_json
from lrtl.clips.export.videos import CLASS, TrackIds, Video
from lrtl.clips.regions import Region
from lrtl.files.journal import connect

HEADER = {
    "info": {},
    "licenses": [],
    "categories": [{"id": 1, "name": CLASS, "supercategory": CLASS}],
}
SCORE = 1.0  # lrtl has no confidence per object
COCO_FILE, COCO_IMAGES = "annotations/instances_default.json", "images/default"
VIS_FILE, VIS_IMAGES = "instances.json", "JPEGImages"
VIS_LISTS = ("segmentations", "bboxes", "areas")  # of a track, with an item per frame


def write_coco(request: Request, path: Path) -> str:
    """Write COCO instances: an annotation per object and frame, linked by `track_id`."""
    # Beside the export, because the system's temporary folder may be in memory.
    with TemporaryFile("w+", dir=path.parent) as one, TemporaryFile("w+", dir=path.parent) as other:
        images, annotations = Spool(one), Spool(other)
        tracks = _add_instances(request, images, annotations)
        videos = [{"id": n, "name": video.name} for n, video in enumerate(request.videos, 1)]
        content = {"images": images, "annotations": annotations, "videos": videos, "tracks": tracks}
        file = path / COCO_FILE if request.with_frames else path
        write_json(annotations if request.results else content | HEADER, file)
    if request.results:
        return f"Load it with pycocotools: COCO(ground_truth).loadRes({request.python()})"
    if not request.with_frames:
        return f"{request.where_frames_are()}\nLoad it with pycocotools: COCO({request.python()})"
    for video in request.videos:
        write_frames(video, path / COCO_IMAGES / video.folder)
    return (
        f"Load it with pycocotools: COCO({request.python(COCO_FILE)})\n"
        f"or with Datumaro: Dataset.import_from({request.python()}, 'coco_instances')"
    )


def _add_instances(request: Request, images: Spool, annotations: Spool) -> list[dict[str, Any]]:
    """Append the images and annotations of all videos, and return their tracks."""
    tracks, track_ids, score = {}, TrackIds(), {"score": SCORE} if request.results else {}
    for video_id, video in enumerate(request.videos, 1):
        first, about = images.count, {"category_id": 1, "video_id": video_id}
        for shot in video.shots:
            for frame, (height, width), regions in shot.objects():
                name = f"{video.folder}/{frame.file}"
                file = {"file_name": name, "height": height, "width": width}
                time = {"frame_id": images.count - first, "frame_index": frame.position}
                images.append({"id": images.count + 1, **file, "video_id": video_id, **time})
                for region in regions:
                    track = track_ids.of(shot, region)
                    tracks[track] = about | {"shot": shot.data.name, "object_id": region.id}
                    ids = {"id": annotations.count + 1, "image_id": images.count, "track_id": track}
                    annotations.append(ids | about | _shape(region, request.polygons) | score)
    return [{"id": track, **about} for track, about in sorted(tracks.items())]


def _shape(region: Region, polygons: bool) -> dict[str, Any]:
    parts = coco_polygons(region.patch) if polygons else []
    return {
        "segmentation": [(part + region.corner).ravel().tolist() for part in parts] or region.rle,
        "bbox": region.box,
        "area": region.area,
        "iscrowd": 0,
    }


def write_youtube_vis(request: Request, path: Path) -> str:
    """Write YouTube-VIS: an annotation per object, with a mask or null for each frame."""
    videos = []
    for video_id, video in enumerate(request.videos, 1):
        folder = video.name if "/" in video.folder else video.folder  # TrackEval's key of a video
        files = [f"{folder}/{frame.file}" for frame in video.frames]
        height, width = video.shots[0].data.size(video.frames[0].name)
        size = {"height": height, "width": width}
        videos.append({"id": video_id, **size, "length": len(files), "file_names": files})
        if request.with_frames:
            write_frames(video, path / VIS_IMAGES / folder)

    def annotations(scratch: Path) -> Iterator[dict[str, Any]]:
        count, score = 0, {"score": SCORE} if request.results else {}
        for video, listed in zip(request.videos, videos, strict=True):
            size = {"height": listed["height"], "width": listed["width"]}
            about = {"video_id": listed["id"], "category_id": 1, "iscrowd": 0, **size}
            for track in _tracks(video, request.results, scratch / f"{listed['id']}.sqlite"):
                yield {"id": (count := count + 1), **about, **track, **score}

    with TemporaryDirectory(dir=path.parent) as scratch:
        tracks = annotations(Path(scratch))
        content = tracks if request.results else {"videos": videos, "annotations": tracks} | HEADER
        write_json(content, path / VIS_FILE if request.with_frames else path)
    if request.results:
        return "TrackEval loads it from TRACKERS_FOLDER/youtube_vis_val/lrtl/data/."
    frames = f"Its frames are in {request.out / VIS_IMAGES}."
    return (
        f"{frames if request.with_frames else request.where_frames_are()}\n"
        "TrackEval loads it as ground truth from GT_FOLDER/youtube_vis_val/; "
        "--results writes predictions."
    )


def _tracks(video: Video, compressed: bool, scratch: Path) -> Iterator[dict[str, Iterator]]:
    """Yield the masks, boxes and areas of each object. TrackEval wants only results compressed.

    Masks are read frame by frame and written object by object, so a database reorders them.
    """
    track_ids, length = TrackIds(), len(video.frames)
    frames = ((shot, regions) for shot in video.shots for _, _, regions in shot.objects())
    rows = (
        (
            track_ids.of(shot, region),
            index,
            *map(json.dumps, (region.rle if compressed else region.runs, region.box, region.area)),
        )
        for index, (shot, regions) in enumerate(frames)
        for region in regions
    )

    def items(track: int, column: str) -> Iterator[Encoded]:
        query, position = f"SELECT frame, {column} FROM masks WHERE track = ? ORDER BY frame", 0
        for index, value in database.execute(query, [track]):
            yield Encoded("null, " * (index - position) + value)
            position = index + 1
        if position < length:
            yield Encoded(", ".join(["null"] * (length - position)))

    with closing(connect(scratch)) as database:
        columns = f"track, frame, {', '.join(VIS_LISTS)}, PRIMARY KEY (track, frame)"
        database.executescript(f"PRAGMA synchronous = OFF; CREATE TABLE masks ({columns})")
        database.executemany("INSERT INTO masks VALUES (?, ?, ?, ?, ?)", rows)
        for (track,) in database.execute("SELECT DISTINCT track FROM masks ORDER BY track"):
            yield {column: items(track, column) for column in VIS_LISTS}
