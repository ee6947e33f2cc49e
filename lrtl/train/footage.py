"""The footage from which self-training teaches its network for fixed cameras."""

from pathlib import Path
from typing import NamedTuple

from lrtl.datasets.layout import Sequence


class Footage(NamedTuple):
    """What is known of one video."""

    clips: Sequence  # runs of 24 consecutive frames, or a short video as a whole
    masks: Path  # a teacher's folder, with a PNG for each of those frames
