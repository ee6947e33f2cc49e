"""The exact tracks of the synthetic datasets, as a control for the losses of tracks."""

from pathlib import Path

import numpy as np

from lrtl.datasets import sprites, testbed
from lrtl.datasets.layout import Sequence
from lrtl.settings.stages import TracksConfig
from lrtl.synthetic.render import SIZE

RENDERED = {dataset.NAME: dataset for dataset in (sprites, testbed)}


class RenderedTracks:
    """Look tracks up in the scene that a sequence was rendered from.

    Raises:
        ValueError: the sequence is of another dataset.
    """

    def __init__(self, source: Path, config: TracksConfig) -> None:
        video = Sequence.distinct(source)
        if video.dataset not in RENDERED:
            raise ValueError(
                f"{source} is not of the dataset {' or '.join(RENDERED)}, so its exact tracks are "
                "unknown; set tracks.tracker to another tracker"
            )
        dataset = RENDERED[video.dataset]
        self.scene = dataset.scene(dataset.SEQUENCES.index(video.name))
        self.frames, self.size, self.made_by = len(video.frames), SIZE, {"content": video.content}

    def track(
        self, points: np.ndarray, frame: int, first: int, last: int
    ) -> tuple[np.ndarray, np.ndarray]:
        """Track points through a range of frames; see `Tracker.track`."""
        positions, visible = self.scene.tracks(frame, points.astype(np.float64))
        return positions[first : last + 1].astype(np.float32), visible[first : last + 1]
