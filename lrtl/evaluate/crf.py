"""J after a dense CRF on the finished masks, as Guess What Moves reports some of its results."""

from pathlib import Path

import numpy as np
import pandas as pd

from lrtl.datasets.layout import VOID, Sequence, any_object
from lrtl.evaluate.metrics import jaccard
from lrtl.files.images import read_mask
from lrtl.postprocess.crf import dense_crf

CONFIDENCE = 0.7  # the probability that the CRF gives to the label of a binary mask


def scores_after_crf(rows: pd.DataFrame, data: Path, masks: Path) -> list[float]:
    """Compute J after a dense CRF on the binary mask, for each row of scores."""
    scores = []
    for name, frames in rows.groupby("sequence", sort=False)["frame"]:
        sequence = Sequence.open(data / str(name))
        for stem in frames:
            index = sequence.frames.index(stem)
            mask = read_mask(masks / str(name) / f"{stem}.png", sequence.size) > 0
            foreground = np.where(mask, CONFIDENCE, 1 - CONFIDENCE)
            refined = dense_crf(sequence.frame(index), np.stack([1 - foreground, foreground])) > 0
            truth = sequence.mask(index)
            assert truth is not None  # only annotated frames have a row
            scores.append(round(jaccard(refined & (truth != VOID), any_object(truth)), 6))
    return scores
