"""The number and the shape of the excerpts that training reads of each video."""

import re
from collections.abc import Iterable
from typing import NamedTuple, Self

from lrtl.settings.methods import FOLLOW_FLOW, IMPORTED
from lrtl.settings.stages import SamplesConfig

PATTERN = r"[1-9][0-9]*x0(?:-[0-9]+)+"  # of `str(Excerpts)`
GAPS = r"\.gaps[1-9][0-9]*(?:-[1-9][0-9]*)*"  # in the name of flow that has only these, both ways
FEW_VIDEOS, MIN_WITH_FEW = 16, 8  # `excerpt_choice: even` gives fewer videos this many excerpts


class Excerpts(NamedTuple):
    """Some places in a video, and the frames that are read at each.

    >>> str(Excerpts.parse("3x0-1-5-6")), Excerpts(3, (0, 1, 5, 6)).span
    ('3x0-1-5-6', 7)
    """

    number: int
    frames: tuple[int, ...]  # rising, counted from an excerpt's first

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read the form that flags and the names of stores have."""
        if not re.fullmatch(PATTERN, text):
            raise ValueError(f"excerpts is {text!r}, expected a count and frames, as in 3x0-1-5-6")
        number, _, frames = text.partition("x")
        return cls(int(number), tuple(sorted({*map(int, frames.split("-"))})))

    def __str__(self) -> str:
        return f"{self.number}x{'-'.join(map(str, self.frames))}"

    def pairs(self, gaps: Iterable[int]) -> set[tuple[int, int]]:
        """List the pairs of frames in an excerpt's quads, both ways, given the quads' gaps.

        >>> sorted(Excerpts.parse("3x0-3-5-6-8-11").pairs([3, 6]))[:4]
        [(0, 3), (0, 6), (3, 0), (5, 8)]
        """
        gaps = {*map(abs, gaps)}
        firsts = [t for t in self.frames if {t + gap for gap in gaps} <= {*self.frames}]
        return {pair for t in firsts for gap in gaps for pair in ((t, t + gap), (t + gap, t))}

    @property
    def span(self) -> int:
        """The number of frames from an excerpt's first to its last."""
        return self.frames[-1] + 1


def training_excerpts(
    samples: SamplesConfig, videos: int | None = None, gaps: Iterable[int] | None = None
) -> Excerpts | None:
    """Describe the excerpts of a run; None if it reads all frames.

    An excerpt holds a quad of each gap. `gaps` takes the place of `samples.quad_gaps`. Only
    `excerpt_choice: even` depends on the number of `videos`.
    """
    if not samples.excerpts:
        return None
    pair = 0, *(gaps or samples.quad_gaps)
    offsets = 0, samples.quad_offset, min(samples.quad_offset, samples.context)
    frames = sorted({offset + gap for offset in offsets for gap in pair})
    least = MIN_WITH_FEW if videos and videos < FEW_VIDEOS else 0
    return Excerpts(max(samples.excerpts, least), tuple(frames))


def tracks_excerpts(tracker: str, queries: str) -> bool:
    """Tell whether tracks can be computed for excerpts alone, without a complete store."""
    return queries == "every_frame" and tracker not in (*FOLLOW_FLOW, IMPORTED["tracks"])


def split_name(store: str) -> tuple[str, str]:
    """Split the name of a store into that of the complete store and its excerpts, if any.

    >>> split_name("dis.gaps1.3x0-1-5-6"), split_name("dinov2-420x756-0.12")
    (('dis', '3x0-1-5-6'), ('dinov2-420x756-0.12', ''))
    """
    store = re.sub(GAPS, "", store)
    found = re.fullmatch(rf"(.*)\.({PATTERN})", store)
    return (found[1], found[2]) if found else (store, "")


def with_gaps(store: str, gaps: Iterable[int]) -> str:
    """Name the store of flow that has only some positive gaps, and their negatives."""
    return f"{store}.gaps{'-'.join(map(str, sorted(gaps)))}"


def gaps_in(store: str) -> list[int]:
    """List the gaps that the name of a store of flow states, if any.

    >>> gaps_in(with_gaps("dis", [6, 3]) + ".3x0-3-5-6-8-11"), gaps_in("dis")
    ([-6, -3, 3, 6], [])
    """
    found = re.search(GAPS, store)
    gaps = map(int, re.findall("[0-9]+", found[0])) if found else ()
    return sorted(sign * gap for gap in gaps for sign in (-1, 1))
