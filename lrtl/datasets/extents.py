"""The number and size of the frames in a benchmark's videos, against which copies are checked."""

import csv
from importlib.resources import files
from typing import NamedTuple, Self

from lrtl.datasets.layout import Sequence


class Extent(NamedTuple):
    """One video as its benchmark publishes it."""

    frames: tuple[int, ...]  # its length; several where published lists disagree
    masks: tuple[int, ...]  # the number of annotated frames, likewise
    size: tuple[int, int] | None  # height and width in pixels, if they are known

    @classmethod
    def from_row(cls, row: dict[str, str], *lengths: str) -> Self:
        """Read a row of `read_videos`, whose length is in the columns `lengths`."""
        frames = tuple(sorted({int(row[column]) for column in lengths}))
        masks = (int(row["annotated"]),) if "annotated" in row else frames
        return cls(frames, masks, (int(row["height"]), int(row["width"])) if row["width"] else None)

    def differences(self, sequence: Sequence) -> list[str]:
        """Describe how a prepared sequence differs, as in "20 frames instead of 50"."""
        frames, masks, found = len(sequence.frames), len(sequence.annotated), []
        if frames not in self.frames:
            found.append(f"{frames} frames instead of {' or '.join(map(str, self.frames))}")
        if masks not in self.masks and not (found and masks == frames):
            found.append(f"{masks} masks instead of {' or '.join(map(str, self.masks))}")
        if self.size and sequence.size != self.size:
            height, width = self.size
            found.append(
                f"{sequence.width} x {sequence.height} pixels instead of {width} x {height}"
            )
        return found


def read_videos(dataset: str) -> dict[str, dict[str, str]]:
    """Read the rows of `data/{dataset}.csv`, by the names of their videos."""
    lines = (files("lrtl.datasets") / "data" / f"{dataset}.csv").read_text("utf-8").splitlines()
    return {row["sequence"]: row for row in csv.DictReader(lines)}
