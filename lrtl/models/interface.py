"""The signatures of the functions that an entry of `NETWORKS` in settings/methods.py names."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from torch import Tensor

from lrtl.datasets import layout
from lrtl.settings.stages import NetworkConfig

Batch = dict[str, np.ndarray]
Forward = Callable[..., Any]  # the model, in the precision of its passes
# Maps the model, a batch and the step to the `loss` that is minimised and its terms, by name.
Objective = Callable[[Forward, dict[str, Tensor], int], dict[str, Tensor]]


class Task(NamedTuple):
    """The synthetic training data and the objective of a network."""

    draw: Callable[[int, int, NetworkConfig], Batch]  # generates the batch of a seed and step
    objective: Objective
    components: int = 4  # that the data has, with the background


class Inputs(NamedTuple):
    """The inputs of a network for one sequence. `Network.reads` says which ones it needs."""

    sequence: layout.Sequence
    flow: Path | None = None  # a flow store
    gap: int = 1  # of that flow
    masks: Path | None = None  # a folder of object masks
    features: Path | None = None  # a feature store; without one, the network runs its backbone
    adapt: int = 0  # steps of test-time adaptation to the masks
    mirrored: bool = False  # whether to average the results for each frame and its mirror image


# Maps the model, its settings, its inputs and rising frame indices to components (K, h, w).
Predict = Callable[[Any, NetworkConfig, Inputs, Sequence[int]], Iterator[Tensor]]


def only(every: Iterable[Tensor], frames: Sequence[int]) -> Iterator[Tensor]:
    """Pick some frames' components from those of a network that takes a whole sequence."""
    wanted = set(frames)
    return (components for t, components in enumerate(every) if t in wanted)
