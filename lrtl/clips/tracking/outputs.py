"""The files of `lrtl track`: a table, arrays, an overlay, and a record of what made them."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack
from itertools import count
from math import isnan
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from lrtl.clips.records import read_json, write_json
from lrtl.clips.set_aside import free_place, move_outputs
from lrtl.clips.tracking.shots import Tracks
from lrtl.figures.videos import OPAQUE, write_video
from lrtl.files.cells import as_text
from lrtl.files.formats import FORMAT
from lrtl.files.whole import sha256_of, whole_file
from lrtl.media.decoding import Frame
from lrtl.media.paths import check_length, name_of
from lrtl.tracker.fields import is_inside

TRAIL_FRAMES, COLOURS = 8, 32
FRACTION_BITS = 4  # of the places that OpenCV draws at


class TrackFiles:
    """The outputs of one clip in a folder."""

    def __init__(self, out: Path, clip: Path) -> None:
        check_length(name := f"{name_of(clip)}_tracks", clip)
        self.paths = [out / f"{name}.{suffix}" for suffix in ("csv", "npz", "mp4")]
        self.record, self.work = out / f"{name}.json", out / f".{name}.unfinished"

    def are_current(self, about: dict[str, Any]) -> bool:
        """Tell whether the files are those of a call.

        Raises:
            ValueError: it would replace a file of the user, or the tracks of another clip.
        """
        stored = read_json(self.record)
        if stored.get("about") == about and all(path.exists() for path in self.paths):
            return True
        self._check_replaceable(about["content"])
        return False

    def write(
        self,
        tracks: Tracks,
        queries: np.ndarray,
        names: Sequence[str],
        frames: Iterable[Frame],
        timing: tuple[float | None, float],
        about: dict[str, Any],
    ) -> None:
        """Write all files, or none. Those of an earlier call move aside.

        Args:
            tracks: of the points.
            queries: (N, 3) their t, x and y, where t is an index into the tracks.
            names: of the points, if they have any.
            frames: those that were tracked.
            timing: their rate, and the aspect ratio of a pixel.
            about: the description that `are_current` compares.
        """
        numbers, times = list[int](), list[float | None]()

        def pictures() -> Iterator[np.ndarray]:
            for t, frame in enumerate(frames):
                numbers.append(frame.number)
                times.append(frame.time)
                yield draw_trails(frame.picture, tracks, t, shades)

        shades = COLOURS * queries[:, 2].argsort(kind="stable").argsort() // len(queries)
        with ExitStack() as stack:
            new = [stack.enter_context(whole_file(path, record=False)) for path in self.paths]
            write_video(pictures(), new[2], *timing, OPAQUE, (times[t] for t in count()))
            write_table(new[0], tracks, numbers, times, names)
            with open(new[1], "wb") as file:
                more = {"frames": np.array(numbers), "times": np.array(times, float)}
                np.savez(file, **tracks._asdict(), queries=queries[None].astype(np.float32), **more)
            self._check_replaceable(about["content"])
            self._set_aside()
            sums = [*map(sha256_of, new)]
            write_json(self.record, {"format": FORMAT, "about": about, "sha256": sums})

    def _set_aside(self) -> None:
        """Move earlier files with their record, which goes last because it vouches for them."""
        if earlier := [*filter(Path.exists, self.paths)]:
            place = free_place(self.record.parent, [path.name for path in (*earlier, self.record)])
            move_outputs(self.record, earlier, place, "its tracks are replaced by new ones")

    def _check_replaceable(self, content: str) -> None:
        stored, remedy = read_json(self.record), "move it, or use another -o folder"
        if self.record.exists() and "sha256" not in stored:
            raise ValueError(f"{self.record} is not a record of lrtl track and is kept; {remedy}")
        for path in filter(Path.exists, self.paths):
            if sha256_of(path) not in stored.get("sha256", ()):
                raise ValueError(f"{path} is not as lrtl track wrote it and is kept; {remedy}")
            if stored["about"]["content"] != content:
                raise ValueError(f"{path} has the tracks of another clip and is kept; {remedy}")


def write_table(
    path: Path, tracks: Tracks, numbers: list[int], times: list[float | None], names: Sequence[str]
) -> None:
    """Write a row for each point in each frame of its shot."""
    when = [
        f"{n},{'' if time is None else f'{time:.6f}'}"
        for n, time in zip(numbers, times, strict=True)
    ]
    with open(path, "w", encoding="utf-8", newline="") as file:
        file.write(f"point,frame,time,x,y,visibility{',name' * bool(names)}\n")
        for point, places in enumerate(tracks.tracks[0].swapaxes(0, 1)):
            name = f",{as_text(names[point])}" if names else ""
            rows = zip(when, places.tolist(), tracks.visibility[0, :, point].tolist(), strict=True)
            file.writelines(
                f"{point},{frame},{x:.2f},{y:.2f},{seen:d}{name}\n"
                for frame, (x, y), seen in rows
                if not isnan(x)
            )


def draw_trails(frame: np.ndarray, tracks: Tracks, t: int, shades: np.ndarray) -> np.ndarray:
    """Draw visible points as dots with their recent paths, and hidden ones as rings.

    Args:
        frame: (H, W, 3) uint8, which is not changed.
        tracks: of all frames.
        t: the index of this frame.
        shades: (N,) the colour of each point, below `COLOURS`.
    """
    picture, recent = frame.copy(), slice(max(t - TRAIL_FRAMES, 0), t + 1)
    places, visible = tracks.tracks[0, recent], tracks.visibility[0, recent]
    shown = is_inside(places[-1, :, 0], places[-1, :, 1], frame.shape)
    unbroken = np.logical_and.accumulate(visible[::-1])[::-1]
    places = (np.nan_to_num(places).clip(-(2**20), 2**20) * 2**FRACTION_BITS).astype(np.int32)
    width = max(round(max(frame.shape) / (800 if shown.sum() > 100 else 400)), 1)
    levels = np.linspace(25, 235, COLOURS).astype(np.uint8)
    colours = cv2.applyColorMap(levels, cv2.COLORMAP_TURBO).reshape(-1, 3)[:, ::-1].tolist()
    style, radius = (cv2.LINE_AA, FRACTION_BITS), (2 * width + 1) << FRACTION_BITS
    for n in np.flatnonzero(shown):
        colour = colours[shades[n]]
        if visible[-1, n]:
            cv2.polylines(picture, [places[unbroken[:, n], n]], False, colour, width, *style)
        line = cv2.FILLED if visible[-1, n] else 1
        cv2.circle(picture, places[-1, n].tolist(), radius, colour, line, *style)
    return picture
