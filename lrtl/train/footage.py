"""Open what self-training reads beside its training frames: whole clips, and corrections."""

from collections.abc import Mapping
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

import numpy as np

from lrtl.datasets.corrections import Correction, open_corrections_of
from lrtl.datasets.layout import Sequence
from lrtl.files.whole import checked


class Corrected(NamedTuple):
    """The corrected frames of one video."""

    video: Sequence | None  # all its frames, repeated ones too; None without corrections
    corrections: list[Correction]


class Footage(NamedTuple):
    """The clips and labels of one video, for the network for fixed cameras."""

    clips: Sequence  # runs of 24 consecutive frames, or a short video as a whole
    masks: Path  # a teacher's folder, with a PNG for each of those frames
    video: Sequence | None  # as in `Corrected`
    corrections: list[Correction]  # they may lie outside the clips
    vote: float = 1.0  # that teacher's weight in this video, from 0 to 1
    decoded: Mapping[str, np.ndarray] = {}  # the decoder's masks (h, w) of some frames, by name


def open_corrections(
    trained: list[Sequence], corrections: list[Path], videos: list[Path]
) -> list[Corrected]:
    """Open the corrections of each video that is trained on. The paths are `self_train`'s.

    Raises:
        ValueError: a correction is not valid, or its video is not given or not trained on.
    """
    groups = [[*paths] for _, paths in groupby(corrections, lambda path: path.parent)]
    if len(groups) != len(videos):
        raise ValueError("pass one of --videos for each folder of --corrections, in their order")
    found = {(one.dataset, one.name): Corrected(None, []) for one in trained}
    for video, paths in zip(map(Sequence.open, videos), groups, strict=True):
        if (video.dataset, video.name) not in found:
            raise ValueError(f"{video.folder} has no training frames among --sequences; omit it")
        found[video.dataset, video.name] = Corrected(video, open_corrections_of(video, paths))
    return [found[one.dataset, one.name] for one in trained]


def open_footage(clips: list[Path], masks: list[Path], corrected: list[Corrected]) -> list[Footage]:
    """Open the clips of each video.

    Raises:
        ValueError: the paths are not one for each video.
    """
    if not len(clips) == len(masks) == len(corrected):
        raise ValueError("--fixed-camera-steps needs --footage and --footage-masks of each video")
    videos = zip(clips, masks, corrected, strict=True)
    return [Footage(Sequence.distinct(path), checked(folder), *own) for path, folder, own in videos]
