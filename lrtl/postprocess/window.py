"""The input and output of post-processing steps."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, Self

import numpy as np

from lrtl.machine.runner import SERIAL as SERIAL
from lrtl.machine.runner import Runner

if TYPE_CHECKING:
    from lrtl.fixed_camera.arena.model import Arena

WORKING_AREA = 360 * 640  # pixels to which larger frames are reduced for a background model
NO_FOREGROUND = np.zeros((1, 1), np.float32)  # the probabilities of a frame that has none

Pair = Sequence[np.ndarray]  # two consecutive frames (h, w, 3) uint8, at a reduced size
# Computes the proposer's probabilities (h, w) for the frame at an index, from any thread.
ProposeAt = Callable[[Sequence[np.ndarray], int], np.ndarray]
# Computes the flow and the proposer's foreground of frames, as a window. The function that it is
# given corrects each flow (2, h, w) first.
Correction = Callable[[np.ndarray], np.ndarray]
Proposer = Callable[[Sequence[np.ndarray], Runner, Correction | None], "Window"]
Draw = Callable[["Window", Runner], "Window"]  # gives a window masks from its probabilities


class Stretch(NamedTuple):
    """Frames `first` to `end - 1` of a shot, which one background model can describe."""

    first: int
    end: int
    samples: Callable[[], Sequence[Pair]]  # reads pairs from all over the stretch, in order
    area: int = WORKING_AREA  # pixels of those frames and of the model, at most
    method: Literal["arena", "background", "network"] = "background"  # see `Candidates.choose`
    arena: Arena | None = None  # the model of the first of these
    record: dict[str, Any] | None = None  # of that choice, as JSON

    @property
    def uses_motion(self) -> bool:
        """Whether its method needs the proposer's probabilities, at least in key frames."""
        return self.method != "arena"


class Mask(NamedTuple):
    """The output for a frame."""

    soft: np.ndarray
    """(H, W) float32, above 0.5 on the foreground."""
    fixed_camera: bool = False
    """Whether a background model was used."""
    masked_view: bool = False
    """Whether the frame has a surround that never shows the scene."""
    tracked: np.ndarray | None = None
    """(H, W) numbers of the objects that the tracking step follows, and 0 elsewhere."""
    fell_back: bool = False
    """Whether the tracking step left the motion mask of an object."""
    given: np.ndarray | None = None
    """(h, w) the probabilities of the refinement step, or else those before post-processing."""
    matched: np.ndarray | None = None
    """(h, w) bool, where flow leads to a like colour in the next frame; in some frames only."""
    only_specks: bool = False
    """Whether the objects are too small for the frame's flow, so that position must link them."""
    unmoved: float | None = None
    """The fraction of a refined mask that is a part of a fixed camera's background image."""
    missed: bool | None = None
    """Whether a trained network's mask lacks something that clearly moves, if that was checked."""
    new_scene: bool = False
    """Whether a network for fixed cameras was trained only on a few other scenes."""
    is_photo: bool = False
    """Whether the frame is unrelated to its neighbours, so that its objects are its regions."""
    interval: Stretch | None = None
    """The stretch whose method made the mask, if the camera stands."""


@dataclass(frozen=True)
class Window:
    """F consecutive frames of a clip, with their flow and foreground probabilities.

    A driver passes either a whole clip or overlapping windows in order. The sequences may read
    their items on demand.
    """

    frames: Sequence[np.ndarray]
    """F RGB frames (H, W, 3) uint8."""
    foreground: np.ndarray
    """(F, h, w) float32 probabilities."""
    forward: Sequence[np.ndarray]
    """F - 1 flows (2, h, w) in pixels, from each frame to the next."""
    backward: Sequence[np.ndarray]
    """F - 1 flows from the next frame to each frame."""
    from_flow: bool = True
    """Whether the network that predicted `foreground` takes flow as input."""
    start: int = 0
    """Index of the first frame in its clip."""
    context: int = 0
    """Number of leading frames whose masks came from the previous window."""
    lookahead: int = 0
    """Number of trailing frames whose masks will come from the next window."""
    proposals: np.ndarray | None = None
    """(F, h, w) probabilities of the flow network that selected another network's foreground."""
    numbers: Sequence[int] | None = None
    """The index of each frame in its shot, if the driver has surveyed the shot."""
    stretches: Sequence[Stretch] | None = None
    """The stretches of that shot in which the camera stands."""
    propose_at: ProposeAt | None = None
    """In place of flow and probabilities, if no step needs them and the camera stands."""
    field: np.ndarray | None = None
    """(h, w) bool, the pixels that show the scene, if an aperture hides the others."""
    from_motion: np.ndarray | None = None
    """(F, h, w) the probabilities before the refinement step."""
    masks: Iterable[Mask] = ()
    """From the boundary step on, one for each frame before the lookahead, computed on demand."""
    ruled_out: np.ndarray | None = None
    """(F, h, w) from 0 to 1, lookalikes that never move, which colour must not bring back."""

    def __len__(self) -> int:
        return len(self.foreground)

    @property
    def has_flow(self) -> bool:
        """Whether there is flow. A driver leaves it out where `Chain.needs_flow` allows that."""
        return len(self.forward) > 0

    def crop(self, first: int, end: int) -> Self:
        """Return the window of frames `first` to `end - 1`."""
        frames, steps = slice(first, end), slice(first, end - 1)
        return replace(
            self,
            frames=self.frames[frames],
            foreground=self.foreground[frames],
            forward=self.forward[steps],
            backward=self.backward[steps],
            start=self.start + first,
            context=max(self.context - first, 0),
            lookahead=max(self.lookahead - (len(self) - end), 0),
            proposals=None if self.proposals is None else self.proposals[frames],
            from_motion=None if self.from_motion is None else self.from_motion[frames],
            ruled_out=None if self.ruled_out is None else self.ruled_out[frames],
            numbers=None if self.numbers is None else self.numbers[frames],
        )


def key_frames(count: int, stride: int, start: int) -> list[int]:
    """Choose every `stride`th frame of a clip in a window, and the window's first and last.

    >>> key_frames(count=8, stride=3, start=4)
    [0, 2, 5, 7]
    """
    return sorted({0, *range(-start % stride, count, stride), count - 1})
