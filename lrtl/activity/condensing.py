"""Reduce a long recording to the frames that training reads, in one pass over thumbnails."""

import logging
from array import array
from collections.abc import Iterator
from itertools import chain
from pathlib import Path

import numpy as np
from pydantic import PositiveInt
from tqdm import tqdm

from lrtl.activity.camera import ALIGN_AREA
from lrtl.activity.cuts import mark_cuts
from lrtl.activity.measure import Activity, stream_activity
from lrtl.activity.teaching import choose_clips
from lrtl.datasets.recording import Recording
from lrtl.datasets.sparse import CLIP_FRAMES, CONDENSED_NOTE, MARGIN
from lrtl.masks.pixels import reduce, reduced_size
from lrtl.media.repeats import mark_repeats

MAX_AREA = 540 * 960  # pixels of a written frame; no network of training reads more

logger = logging.getLogger(__name__)


def condense(
    dataset: str,
    sequence: str,
    out: Path,
    recording: Path,
    clips: PositiveInt,
    *,
    skip_repeats: bool = False,
) -> None:
    """Write the clips of self-training, with margins for LRTL's tracks, as one sequence.

    The clips lie where they would in the whole prepared sequence. Damaged frames are left out.

    Args:
        dataset: the name of the user's dataset.
        sequence: the name of the sequence.
        out: the folder to write, `results/datasets/{dataset}/@condensed{clips}/{sequence}`.
        recording: its video or folder of frames.
        clips: the largest number of clips. Each has 24 frames, and 25 more on each side.
        skip_repeats: leave out the frames that only repeat a picture.
    """
    source = Recording(recording)
    activity, numbers = _survey(source, skip_repeats)
    count = len(numbers)
    chosen = choose_clips(activity, clips) if count > clips * CLIP_FRAMES else range(count)
    kept = np.unique(np.add.outer(chosen, range(-MARGIN, MARGIN + 1)).clip(0, count - 1))
    is_in_clip = np.isin(kept, chosen)
    is_first = (np.diff(kept) > 1) | np.isin(kept[1:], activity.cuts)
    note = {  # without activity in the margins, LRTL's excerpts lie in the clips
        "clips": np.flatnonzero(is_in_clip).tolist(),
        "cuts": (np.flatnonzero(is_first) + 1).tolist(),
        "levels": (activity.levels[kept] * is_in_clip).tolist(),
        "kinds": [(levels[kept] * is_in_clip).tolist() for levels in activity.kinds],
    }
    frames = source.some(numbers[kept].tolist())
    pictures = ((frame.number, reduce(frame.picture, MAX_AREA)) for frame in frames)
    source.write(out, dataset, sequence, pictures, {CONDENSED_NOTE: note})
    logger.info(f"{dataset}/{sequence}: training reads {len(kept)} of {numbers[-1] + 1} frames")


def _survey(source: Recording, skip_repeats: bool) -> tuple[Activity, np.ndarray]:
    """Measure the distinct pictures of a recording, and list their numbers."""
    frames, numbers, cuts = source.frames(), array("q"), list[int]()
    if (first := next(frames, None)) is None:
        raise ValueError(f"{source.path} has no readable frame; replace it, or remove it")
    size = reduced_size(first.picture.shape, ALIGN_AREA)
    bar = tqdm(chain([first], frames), f"surveying {source.path.name}", unit=" frames", delay=2)
    small = ((frame.number, frame.resized(size)) for frame in bar)
    if skip_repeats:
        marked = mark_repeats(small, lambda one: one[1], source.rate)
        small = (one for one, is_repeat in marked if not is_repeat)

    def pictures() -> Iterator[tuple[int, np.ndarray]]:
        for (number, picture), is_cut in mark_cuts(small, lambda one: one[1]):
            cuts.extend([len(numbers)] * is_cut)
            numbers.append(number)
            yield number, picture

    activity = stream_activity(pictures(), source.rate, cuts)
    return activity, np.array(numbers)
