"""Group shots into the videos that an export describes, and name their frames."""

import os
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

from lrtl.clips.clip_masks import Clip, find_clips
from lrtl.clips.export.sources import Source, SourceFinder
from lrtl.clips.folder import RECORDS
from lrtl.clips.records import read_json
from lrtl.clips.regions import Region, regions_of
from lrtl.clips.shot_data.edits import ShotMasks
from lrtl.clips.shot_data.measures import Measures
from lrtl.clips.shot_data.store import id_range, read_timeline
from lrtl.datasets.clips import Shot as RecordedShot
from lrtl.files.images import natural
from lrtl.media.decoding import content_of, frame_times, is_image, time_source
from lrtl.media.paths import folded, frames_of, gaps
from lrtl.objects.labels import OBJECTS_FILE

CLASS = "object"  # lrtl does not classify
DEFAULT_SUFFIX = ".jpg"
COMMON_SUFFIXES = (".jpg", ".jpeg", ".png", ".bmp", ".tif", ".tiff", ".webp")  # other tools read


class Frame(NamedTuple):
    """A frame that has a mask."""

    name: str  # of its mask, without the suffix
    file: str  # what the export calls its image
    position: int  # in the source, from 0
    original: Path | None  # its image file, if it has one of its own
    in_source: bool


class Shot(NamedTuple):
    """The frames between two cuts."""

    masks: ShotMasks
    frames: list[Frame]
    former_folder: str  # see `Clip.folder`
    series: object = None  # shared by successive shots whose ids count on

    def measures(self) -> Measures:
        """Measure the objects of its frames."""
        return self.masks.measure(self.masks.frames)

    def objects(self) -> Iterator[tuple[Frame, tuple[int, int], list[Region]]]:
        """Yield each frame with its height and width and its objects."""
        for frame, (ids, _) in zip(self.frames, self.masks.read(), strict=True):
            yield frame, ids.shape, regions_of(ids)

    def repeated(self) -> set[str] | None:
        """Name the frames that only repeat a picture; None if its release did not record them."""
        timeline = self.timeline()
        if (listed := timeline.get("repeated")) is None:
            return None
        return {name for first, last in listed for name in timeline["frames"][first : last + 1]}

    def timeline(self) -> dict[str, Any]:
        """Read what its output folder has recorded about its frames."""
        store = self.masks.store
        return store.timeline if store else read_timeline(self.masks.out, self.masks.name)


@dataclass
class Video:
    """The shots of one source, in order."""

    name: str  # unique in the export, and a single path component
    folder: str  # of its frames, as the export names it; unique too
    source: Source | None
    shots: list[Shot]

    @property
    def frames(self) -> list[Frame]:
        """The frames of all its shots."""
        return [frame for shot in self.shots for frame in shot.frames]

    def times(self, shot: Shot) -> Sequence[float | None]:
        """Return the time of each frame of a shot, in seconds since the clip's first frame.

        The output folder has them, unless an earlier release wrote it. They are then read from the
        clip. Without either, or if the clip has no times, they are None.
        """
        timeline = shot.timeline()
        stored = dict(zip(timeline.get("frames", ()), timeline.get("times") or (), strict=False))
        if stored and self._first_gap is not None:  # earlier releases counted it as one step
            stored = {
                f.name: stored.get(f.name) for f in shot.frames if f.position <= self._first_gap
            }
        if all(frame.name in stored for frame in shot.frames):
            return [stored[frame.name] for frame in shot.frames]
        known = self._source_times
        return [
            known[f.position] if f.in_source and f.position < len(known) else stored.get(f.name)
            for f in shot.frames
        ]

    @property
    def has_assumed_times(self) -> bool:
        """Whether an earlier release stored times for a raw stream that states no rate."""
        if self.source is None or self.problem or None in self.times(shot := self.shots[0]):
            return False
        root = shot.masks.objects.path.absolute().parent
        settings = read_json(root / RECORDS / f"{shot.masks.name}.json").get("settings", {})
        with suppress(ValueError, OSError):  # it is no longer a clip
            return "fps" not in settings and time_source(self.source.path) == "none"
        return False

    @cached_property
    def _first_gap(self) -> int | None:
        """The position of the first image file after which numbers are missing."""
        names = [] if self.problem else [image.stem for image in _images_of(self.source)]
        return next(map(names.index, gaps(names)), None)

    @cached_property
    def _source_times(self) -> list[float]:
        if self.source is None or self.problem or self.source.is_folder:
            return []
        with suppress(ValueError, OSError):  # it is no longer a clip
            if self.source.content in (None, content_of(self.source.path)):
                return frame_times(self.source.path) or []
        return []

    @property
    def problem(self) -> str | None:
        """Why its frames are not available, and the remedy; None if they are."""
        if self.source is None:
            return f"the clip of {self.name} is not known; name it with --clip"
        if self.source.problem:
            return f"{self.source.path} {self.source.problem}; name the clip with --clip"
        return None


class TrackIds:
    """Number the objects of successive shots so that no two series share an id."""

    def __init__(self) -> None:
        self._series: object = None
        self._offset = self._highest = 0

    def of(self, shot: Shot, region: Region) -> int:
        """Return an object's id. It changes only if it could be taken, as by another clip's."""
        return self.offset(shot, region.id) + region.id

    def offset(self, shot: Shot, highest: int) -> int:
        """Return what is added to a shot's ids, given the highest that is used."""
        if shot.series is not self._series:
            self._series, self._offset = shot.series, self._highest
        self._highest = max(self._highest, self._offset + highest)
        return self._offset


def find_videos(
    masks: Path, given: list[Path], suffix: str, with_frames: bool, stage: Path | None = None
) -> list[Video]:
    """Collect the videos whose masks are in a folder.

    Args:
        masks: an output folder, or the masks of one shot.
        given: where to look for the sources first.
        suffix: of the frames of videos. Image files keep theirs unless this is not the default.
        with_frames: whether the export will contain the frames.
        stage: has files that stand in for those of the output folder.

    Raises:
        ValueError: the folder has no masks.
    """
    clips = find_clips(masks)
    finder = SourceFinder(clips, given, verify=with_frames)
    by_source: dict[Source | str, list[Clip]] = {}
    for clip in clips:
        by_source.setdefault(finder.find(clip.name) or clip.name, []).append(clip)
    videos = []
    for key, group in by_source.items():
        source = key if isinstance(key, Source) else None
        videos += _videos_of(source, _shots_of(source, group, suffix, with_frames, stage))
    if not videos:
        raise ValueError(f"{masks} has no masks left; run `lrtl segment` again")
    _make_distinct(videos)
    return videos


def _shots_of(
    source: Source | None, clips: list[Clip], suffix: str, written: bool, stage: Path | None
) -> list[Shot]:
    """Match the masks of a source's shots with its frames."""
    images = _images_of(source)
    numbered = source is not None and (source.by_index or not (source.is_folder or images))
    positions = {image.stem: position for position, image in enumerate(images)}

    if not (numbered or (written and images)):  # the folder may have lost or gained frames
        for clip in clips:
            positions |= _recorded_positions(clip)
    files = {image.stem: image for image in images}

    def position_of(name: str) -> int | None:
        return (int(name) if name.isdecimal() else None) if numbered else positions.get(name)

    shots, count = [], 0
    for clip in sorted(clips, key=lambda clip: natural(clip.name)):
        masks, frames = ShotMasks(clip, lambda name: position_of(name) is not None, stage=stage), []
        for name in masks.frames:
            position = position_of(name)
            is_indexed = numbered and position is not None and position < len(images)
            original = images[position] if is_indexed else files.get(name)
            file = _file_name(original, suffix, written) if original else name + suffix
            known = position is not None
            frames.append(
                Frame(name, file, count if position is None else position, original, known)
            )
            count += 1
        shots += [Shot(masks, frames, clip.folder)] if frames else []
    return sorted(shots, key=lambda shot: shot.frames[0].position)


def _recorded_positions(clip: Clip) -> dict[str, int]:
    """Map the frames of a shot to the positions that they had in its source."""
    root = clip.masks[0].absolute().parents[1]
    names = read_timeline(root, clip.name).get("frames", ())
    record = read_json(root / RECORDS / f"{clip.name}.json")
    numbers = RecordedShot.from_json(record["shot"]).numbers if "shot" in record else ()
    return dict(zip(names, numbers, strict=True)) if len(names) == len(numbers) else {}


def _images_of(source: Source | None) -> list[Path]:
    """List the image files of a source: the frames in a folder, or a photo."""
    with suppress(ValueError, OSError):  # it is gone, or is no longer a clip
        if source and source.path.is_dir():
            return frames_of(source.path)
        if source and is_image(source.path):
            return [source.path]
    return []


def _file_name(original: Path, suffix: str, written: bool) -> str:
    if suffix.lower() not in (DEFAULT_SUFFIX, original.suffix.lower()):
        return original.stem + suffix
    rare = written and original.suffix.lower() not in COMMON_SUFFIXES
    return f"{original.stem}.png" if rare else original.name


def _videos_of(source: Source | None, shots: list[Shot]) -> list[Video]:
    """Join shots into a video. Shots that overlap, from separate calls, go to separate videos."""
    runs: list[list[Shot]] = []
    for shot in shots:
        if not runs or runs[-1][-1].frames[-1].position >= shot.frames[0].position:
            runs.append([])
        runs[-1].append(shot)
    videos = []
    for run in runs:
        name = run[0].masks.name
        name = re.sub(r"(?<=.)_\d+$", "", name) if len(run) > 1 else name
        folder = source and (source.path.name if source.is_folder else source.path.stem)
        usable = folder and folder != ".." and not re.search(r"[\0-\x1f\ud800-\udfff]", folder)
        videos.append(Video(name, folder if folder and usable else name, source, _in_series(run)))
    return videos


def _in_series(shots: list[Shot]) -> list[Shot]:
    """Mark the shots whose ids count on. Releases before 0.11.0 began again after each cut."""
    marked, series, highest = [], object(), 0
    for shot in shots:
        lowest, own = id_range(shot.masks.out, shot.masks.name) or (None, 0)
        is_listed = (shot.masks.objects.path / OBJECTS_FILE).exists()
        if not is_listed or (lowest is not None and lowest <= highest):
            series, highest = object(), 0
        marked.append(shot._replace(series=series))
        highest = max(highest, own)
    return marked


def _make_distinct(videos: list[Video]) -> None:
    """Rename videos that share a name or a folder on any system, as those of two cards may."""
    names = Counter(folded(video.name) for video in videos)
    folders = Counter(folded(video.folder) for video in videos)
    for video in videos:
        video.name = video.name if names[folded(video.name)] == 1 else video.shots[0].masks.name
    alike = [video for video in videos if folders[folded(video.folder)] > 1]
    real = _endings({v.name: v.source.path for v in alike if v.source and v.source.is_folder})
    taken = {folder for folder, count in folders.items() if count == 1}
    for video in sorted(alike, key=lambda video: video.name not in real):
        folder = real.get(video.name, video.name)
        video.folder = video.name if folded(folder) in taken else folder
        while folded(video.folder) in taken:
            video.folder += "_"
        taken.add(folded(video.folder))


def _endings(paths: dict[str, Path]) -> dict[str, str]:
    """Shorten paths to the fewest last parts that tell them apart; the others may be private."""
    parts = {name: Path(os.path.abspath(path)).parts[1:] for name, path in paths.items()}
    for depth in range(1, max(map(len, parts.values()), default=0) + 1):
        endings = {name: "/".join(own[-depth:]) for name, own in parts.items()}
        if len({*map(folded, endings.values())}) == len({*parts.values()}):
            return endings
    return {}
