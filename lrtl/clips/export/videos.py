"""Group shots into the videos that an export describes, and name their frames."""

import os
import re
from collections import Counter
from collections.abc import Container, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from lrtl.clips.clip_masks import Clip, find_clips
from lrtl.clips.export.sources import Source, SourceFinder
from lrtl.clips.frame_clock import frame_slots
from lrtl.clips.regions import Region, regions_of
from lrtl.clips.shot_data.faults import UnfinishedError
from lrtl.clips.shot_data.shot import ShotData
from lrtl.files.images import natural
from lrtl.media.bursts import corrected_times
from lrtl.media.decoding import content_of, frame_times, is_image, time_source
from lrtl.media.paths import folded, frames_of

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

    data: ShotData
    frames: list[Frame]
    former_folder: str  # see `Clip.folder`
    series: object = None  # shared by successive shots whose ids count on

    def objects(self) -> Iterator[tuple[Frame, tuple[int, int], list[Region]]]:
        """Yield each frame with its height and width and its objects."""
        for frame, (ids, _) in zip(self.frames, self.data.read(), strict=True):
            yield frame, ids.shape, regions_of(ids)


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
        stored, timeline = shot.data.times(), shot.data.timeline
        if stored and timeline and shot.data.counts_gaps_as_steps:
            for frame, slot in zip(shot.frames, self.slots(shot), strict=True):
                if frame.name in stored and slot != frame.position and frame.position:
                    stored[frame.name] = round(stored[frame.name] * slot / frame.position, 6)
        if all(frame.name in stored for frame in shot.frames):
            return [stored[frame.name] for frame in shot.frames]
        known = self._source_times
        return [
            known[f.position] if f.in_source and f.position < len(known) else stored.get(f.name)
            for f in shot.frames
        ]

    def slots(self, shot: Shot) -> list[int]:
        """Return the slot of each frame of a shot; see `lrtl.clips.frame_clock`."""
        timeline, known = shot.data.timeline, {}
        if timeline and timeline.slots is not None:
            known = dict(zip(timeline.frames, timeline.slots, strict=False))
        elif self.source and self.source.is_folder and not self.source.by_index:
            known = self._source_slots
        return [known.get(frame.name, frame.position) for frame in shot.frames]

    @property
    def has_assumed_times(self) -> bool:
        """Whether an earlier release stored times for a raw stream that states no rate."""
        if self.source is None or self.problem or None in self.times(shot := self.shots[0]):
            return False
        with suppress(ValueError, OSError):  # it is no longer a clip
            is_raw = time_source(self.source.path) == "none"
            return is_raw and "fps" not in shot.data.record.get("settings", {})
        return False

    @cached_property
    def _source_slots(self) -> dict[str, int]:
        """The slots of a folder's frames. Without the folder, the names of the masks tell them."""
        names = [] if self.problem else [image.stem for image in _images_of(self.source)]
        if {frame.name for frame in self.frames} <= {*names}:
            return dict(zip(names, frame_slots(names), strict=True))
        names, positions = [f.name for f in self.frames], [f.position for f in self.frames]
        every = min((b - a for a, b in pairwise(positions)), default=1)
        slots = (positions[0] + every * slot for slot in frame_slots(names))
        return dict(zip(names, map(max, slots, positions, strict=True), strict=True))

    @cached_property
    def _source_times(self) -> list[float]:
        if self.source is None or self.problem or self.source.is_folder:
            return []
        with suppress(ValueError, OSError):  # it is no longer a clip
            if self.source.content in (None, content_of(self.source.path)):
                return corrected_times(self.source.path) or frame_times(self.source.path) or []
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
        indexed = {clip.name for clip in group if clip.source}
        videos += _videos_of(source, _shots_of(source, group, suffix, with_frames, stage, indexed))
    if not videos:
        raise ValueError(f"{masks} has no masks left; run `lrtl segment` again")
    _make_distinct(videos)
    return videos


def _shots_of(
    source: Source | None,
    clips: list[Clip],
    suffix: str,
    written: bool,
    stage: Path | None,
    indexed: Container[str],
) -> list[Shot]:
    """Match the masks of a source's shots with its frames."""
    images = _images_of(source)
    numbered = source is not None and (source.by_index or not (source.is_folder or images))
    positions = {image.stem: position for position, image in enumerate(images)}

    def position_of(name: str) -> int | None:
        return (int(name) if name.isdecimal() else None) if numbered else positions.get(name)

    def is_frame(name: str) -> bool:
        return position_of(name) is not None

    opened = []
    for clip in sorted(clips, key=lambda clip: natural(clip.name)):
        found = clip.masks[0].parent
        data = ShotData(found.absolute().parent, clip.name, stage, found=found, is_frame=is_frame)
        with suppress(UnfinishedError):  # the export names it
            data.check_index(indexed)
            if not (numbered or (written and images)):  # the folder may have other frames now
                positions |= data.positions()
            opened.append((clip, data))
    files = {image.stem: image for image in images}
    shots, count = [], 0
    for clip, data in opened:
        frames = []
        for name in data.frames:
            position = position_of(name)
            is_indexed = numbered and position is not None and position < len(images)
            original = images[position] if is_indexed else files.get(name)
            file = _file_name(original, suffix, written) if original else name + suffix
            known = position is not None
            frames.append(
                Frame(name, file, count if position is None else position, original, known)
            )
            count += 1
        shots += [Shot(data, frames, clip.folder)] if frames else []
    return sorted(shots, key=lambda shot: shot.frames[0].position)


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
        name = run[0].data.name
        name = re.sub(r"(?<=.)_\d+$", "", name) if len(run) > 1 else name
        folder = source and (source.path.name if source.is_folder else source.path.stem)
        usable = folder and folder != ".." and not re.search(r"[\0-\x1f\ud800-\udfff]", folder)
        videos.append(Video(name, folder if folder and usable else name, source, _in_series(run)))
    return videos


def _in_series(shots: list[Shot]) -> list[Shot]:
    """Mark the shots whose ids count on. Releases before 0.11.0 began again after each cut."""
    marked, series, highest = [], object(), 0
    for shot in shots:
        lowest, own = shot.data.id_range or (None, 0)
        if not shot.data.lists_ids or (lowest is not None and lowest <= highest):
            series, highest = object(), 0
        marked.append(shot._replace(series=series))
        highest = max(highest, own)
    return marked


def _make_distinct(videos: list[Video]) -> None:
    """Rename videos that share a name or a folder on any system, as those of two cards may."""
    names = Counter(folded(video.name) for video in videos)
    folders = Counter(folded(video.folder) for video in videos)
    for video in videos:
        video.name = video.name if names[folded(video.name)] == 1 else video.shots[0].data.name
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
