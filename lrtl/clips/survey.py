"""The first pass over a clip: its cuts, letterbox and damage, and a `Survey` of each shot.

Surveys are kept in a file until the clip is done, because their samples grow with the clip, and so
that an interrupted call need not read the clip again.
"""

import hashlib
import logging
import os
import re
from array import array
from collections.abc import Iterable, Iterator
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
from tqdm import tqdm

import lrtl
from lrtl.activity.camera import ALIGN_AREA
from lrtl.activity.cuts import mark_cuts
from lrtl.clips.ignored import Ignored, painter
from lrtl.datasets.clips import Shot
from lrtl.files.journal import Journal
from lrtl.inference.survey import Survey, Surveyor, find_pauses
from lrtl.masks.pixels import reduce, reduced_size
from lrtl.media.bars import EVERY, NO_BARS, Lit, lit_lines
from lrtl.media.decoding import Frame, aspect_of, content_of, frame_rate, name_frames, read_frames
from lrtl.media.paths import name_of
from lrtl.media.repeats import mark_repeats
from lrtl.media.spans import spans
from lrtl.postprocess.window import WORKING_AREA, Pair, Stretch

JPEG = (cv2.IMWRITE_JPEG_QUALITY, 97, cv2.IMWRITE_JPEG_SAMPLING_FACTOR, 0x111111)  # full chroma

logger = logging.getLogger(__name__)


class Selection(NamedTuple):
    """The frames and pixels of each clip that a call uses."""

    first: int = 0
    end: int | None = None  # the index before which to stop
    every: int = 1
    skip_damaged: bool = False
    ignored: Ignored | None = None
    no_cuts: bool = False  # whether each clip is one shot
    keep_repeats: bool = False  # whether a frame that repeats a picture is segmented by itself
    whole: bool = False  # whether a clip has one output despite its cuts, and may be one frame

    def check_count(self, clip: object, count: int) -> None:
        """Raise ValueError if too few frames of a clip are selected."""
        if self.whole and not count:
            raise ValueError(f"{clip} has no frame in the selected range; choose an earlier one")
        if count < 2 and not self.whole:
            asked = f"{self.first}:{'' if self.end is None else self.end}"
            asked += f", one in {self.every}" if self.every > 1 else ""
            raise ValueError(f"{clip}: frames in {asked}: {count}, at least two are needed")


WHOLE = Selection()


def parse_range(
    frames: str | slice | range | tuple, name: str = "--frames"
) -> tuple[int, int | None]:
    """Read the first frame and the end of a range, which an error calls `name`.

    >>> parse_range("5:"), parse_range(slice(9)), parse_range((2, 4))
    ((5, None), (0, 9), (2, 4))
    """
    ends = frames if isinstance(frames, tuple) else ()
    if isinstance(frames, slice | range) and frames.step in (None, 1):
        ends = frames.start, frames.stop
    text = (
        frames if isinstance(frames, str) else ":".join("" if n is None else str(n) for n in ends)
    )
    if not (span := re.fullmatch(r"(\d*):(\d*)", text)):
        raise ValueError(f"{name} is {frames!r}, expected FIRST:END, for example 0:100")
    return int(span[1] or 0), int(span[2]) if span[2] else None


class _Small(NamedTuple):
    number: int  # in the clip
    time: float | None
    size: tuple[int, ...]  # of the whole frame
    image: np.ndarray  # at `WORKING_AREA`
    thumbnail: np.ndarray
    lines: list[np.ndarray] | None  # `lit_lines` of the whole frame, if it is looked at
    is_repeat: bool = False


class Surveys:
    """The surveys of the clips of a call.

    Args:
        selection: applies to every clip.
        folder: holds a file for each clip. Without it, only the shots are found.
        fps: the user-specified frame rate, in place of any that a clip states.
    """

    def __init__(
        self, selection: Selection, folder: Path | None = None, fps: float | None = None
    ) -> None:
        self.selection, self.folder, self.fps = selection, folder, fps

    def find_shots(self, clip: Path) -> list[Shot]:
        """Read a video, an image of several pages or a folder of frames, and cut it into shots.

        Raises:
            ValueError: a frame cannot be decoded, there are fewer than two, or the ignored region
                does not fit them.
        """
        path, content = os.path.abspath(clip), None  # a link's target may have another name
        if self.folder is None:
            shots = self._read(clip, None)
        else:
            with closing(Journal(self.file(path))) as journal:
                stored = journal.get("clip")
                if stored and stored["about"] == self._about(content := content_of(clip)):
                    shots = [*map(Shot.from_json, stored["shots"])]
                else:
                    journal.clear()
                    shots = self._read(clip, journal)
                    about = self._about(content := content or content_of(clip))
                    journal.put("clip", 0, {"about": about, "shots": [*map(Shot.to_json, shots)]})
                    journal.commit()
        content, rate, every = content or content_of(clip), frame_rate(clip), self.selection.every
        if damaged := [number for shot in shots for number in shot.skipped]:
            logger.warning(f"{clip}: skipping the damaged {name_frames(damaged, every)}")
        facts = {"content": content, "aspect": aspect_of(clip), "rate": rate and rate / every}
        return [replace(shot, clip=path, **facts) for shot in shots]

    def cut_array(self, frames: np.ndarray) -> list[Shot]:
        """Cut frames (F, H, W, 3) uint8 into shots that belong to no file."""
        numbers = range(len(frames))[slice(*self.selection[:3])]
        self.selection.check_count("frames", len(numbers))
        selected = (Frame.of(t, frames[t]) for t in numbers)
        if self.folder is None:
            return self._cut(selected, "clip", None, [])
        with closing(Journal(self.file(""))) as journal:
            shots = self._cut(selected, "clip", journal, [], self.fps)
            journal.commit()
        return shots

    def of(self, shot: Shot) -> Survey:
        """Read the survey of a shot. Its samples lack the letterbox, and are read on demand."""
        with closing(Journal(self.file(shot.clip))) as journal:
            active, stretches = journal.get("shot", shot.first)
            pauses = journal.get("pauses", shot.first) or {}
            repeats = journal.get("repeated", shot.first) or ()
            cuts = journal.get("cuts", shot.first) or ()
        samples = partial(self._samples, shot)
        own = [Stretch(first, end, partial(samples, key)) for first, end, key in stretches]
        return Survey(shot.length, active, own, pauses, repeats, cuts)

    def discard(self, clips: Iterable[str]) -> None:
        """Remove the surveys of clips, given their absolute paths."""
        if self.folder:
            for clip in clips:
                self.file(clip).unlink(missing_ok=True)
            with suppress(OSError):  # it holds other work
                self.folder.rmdir()

    def file(self, clip: str) -> Path:
        """Name the file with the surveys of a clip, given its absolute path."""
        assert self.folder is not None
        return self.folder / f"{hashlib.sha256(os.fsencode(clip)).hexdigest()[:32]}.survey"

    def _about(self, content: str) -> list:
        *frames, ignored, no_cuts, keep_repeats, whole = self.selection
        region = ignored and ignored.digest
        return [lrtl.__version__, content, *frames, region, no_cuts, keep_repeats, whole, self.fps]

    def _read(self, clip: Path, journal: Journal | None) -> list[Shot]:
        first, end, every, skip_damaged, ignored, *_ = self.selection
        damaged: list[int] = []
        frames = read_frames(
            clip, first, end, every, skip_damaged=skip_damaged, damaged=damaged, say=logger.info
        )
        if (start := next(frames, None)) and ignored:
            ignored.check_fits(clip, start.picture.shape, aspect_of(clip))
        frames = chain([start] if start else [], frames)
        with tqdm(frames, f"surveying {clip.name}", leave=False, unit=" frames", delay=2) as bar:
            rate = (self.fps or frame_rate(clip)) if start and journal else None
            shots = self._cut(bar, name_of(clip), journal, damaged, rate)
        self.selection.check_count(clip, sum(shot.length for shot in shots))
        return shots

    def _cut(
        self,
        frames: Iterable[Frame],
        name: str,
        journal: Journal | None,
        damaged: list[int],
        rate: float | None = None,
    ) -> list[Shot]:
        """Cut frames into shots, and put the survey of each into a journal.

        A shot also spans the frames after it whose numbers are added to `damaged` meanwhile.
        The `rate` is that of all the clip's frames.
        """
        first, _, every, _, ignored, no_cuts, keep_repeats, whole = self.selection
        small, builders = _reduce(frames, ignored), list[_ShotBuilder]()
        if journal and not keep_repeats:
            marked = mark_repeats(small, lambda one: one.thumbnail, rate and rate / every)
            small = (one._replace(is_repeat=is_repeat) for one, is_repeat in marked)
        for one, is_cut in mark_cuts(small, lambda one: one.thumbnail):
            if is_cut and whole and not no_cuts:
                builders[-1].cut()
            if is_cut := is_cut and not (no_cuts or whole):
                builders[-1].close()
            if is_cut or not builders:
                builders.append(_ShotBuilder(one.number if is_cut else first, one.size, journal))
            builders[-1].add(one)
        if not builders:
            return []
        builders[-1].close()
        lasts = [builder.first - every for builder in builders[1:]]
        lasts.append(max([builders[-1].last, *damaged]))
        shots = []
        for n, (one, last) in enumerate(zip(builders, lasts, strict=True), 1):
            steps = spans((t - first) // every for t in damaged if one.first <= t <= last)
            skipped = tuple((first + every * a, first + every * b) for a, b in steps)
            own, (height, width) = name if len(builders) == 1 else f"{name}_{n}", one.size
            shot = Shot(own, "", "", one.first, last, height, width, 1.0, None, every, one.bars)
            shots.append(replace(shot, damaged=skipped))
        return shots

    def _samples(self, shot: Shot, key: int) -> list[Pair]:
        with closing(Journal(self.file(shot.clip))) as journal:
            pairs = journal.get("samples", key)
        decode = partial(cv2.imdecode, flags=cv2.IMREAD_COLOR)
        return [[_without_bars(np.asarray(decode(one)), shot) for one in pair] for pair in pairs]


class _ShotBuilder:
    """Collect the letterbox of a shot, and with a journal its survey too."""

    def __init__(self, first: int, size: tuple[int, ...], journal: Journal | None) -> None:
        self.first, self.last, self.size, self.bars = first, first, size, NO_BARS
        self.journal, self.lit, self.times = journal, Lit(), array("d")
        self.surveyor = Surveyor(self._store) if journal else None
        self.stretches: list[tuple[int, int, int]] = []  # first, end and the key of the samples

    def add(self, frame: _Small) -> None:
        self.last = frame.number
        if frame.lines:
            self.lit.add(frame.lines)
        if self.surveyor:
            self.surveyor.add(frame.image, frame.thumbnail, frame.is_repeat)
            self.times.extend([] if frame.time is None else [frame.time])

    def cut(self) -> None:
        if self.surveyor:
            self.surveyor.cut()

    def close(self) -> None:
        # A single frame cannot show whether anything moves in a bar, so `bars_of` judges it later.
        self.bars = self.lit.bars() if self.last > self.first else NO_BARS
        if self.surveyor and self.journal:
            self.journal.put("shot", self.first, [self.surveyor.close(), self.stretches])
            self.journal.put("pauses", self.first, find_pauses(self.times))
            self.journal.put("repeated", self.first, self.surveyor.repeats.tolist())
            self.journal.put("cuts", self.first, self.surveyor.cuts)
        self.surveyor = None

    def _store(self, stretch: Stretch) -> None:
        assert self.journal is not None
        pairs = [[cv2.imencode(".jpg", one, JPEG)[1] for one in pair] for pair in stretch.samples()]
        self.journal.put("samples", key := self.first + stretch.first, pairs)
        self.stretches.append((stretch.first, stretch.end, key))


def _reduce(frames: Iterable[Frame], ignored: Ignored | None) -> Iterator[_Small]:
    paint = None
    for index, frame in enumerate(frames):
        image = reduce(frame.picture, WORKING_AREA)
        if ignored:
            paint = paint or painter(ignored.at(image.shape))
            image = paint(image)
        lines = None if index % EVERY else lit_lines(frame.picture)
        size, thumbnail = frame.picture.shape[:2], reduce(image, ALIGN_AREA)
        yield _Small(frame.number, frame.time, size, image, thumbnail, lines)


def _without_bars(image: np.ndarray, shot: Shot) -> np.ndarray:
    """Resample a reduced frame as if its letterbox had been cut off before it was reduced."""
    if not any(shot.bars):
        return image
    size = np.array(reduced_size(shot.picture_size, WORKING_AREA))
    scale = np.divide(image.shape[:2], (shot.height, shot.width))
    step = scale * shot.picture_size / size
    y, x = scale * (shot.bars.top, shot.bars.left) + (step - 1) / 2
    matrix = np.array([[step[1], 0, x], [0, step[0], y]])
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return cv2.warpAffine(image, matrix, size[::-1].tolist(), None, flags, cv2.BORDER_REPLICATE)
