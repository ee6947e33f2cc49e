"""Score every clip of some folders, and list those that fall below their committed scores.

python -m bench.guard FOLDER... [--refine] [--variant trim] [--sample 1] [--update]

It also lists a fall of the means, and each clip on which `--refine` is far below the default.
Beside each video GROUP/NAME.mp4, NAME.npz has the arrays `frames` (indices) and `ids`.
"""

import logging
import sys
from pathlib import Path
from typing import Literal
from unittest.mock import Mock, patch

import numpy as np
import pandas as pd
from cyclopts import run

import lrtl
from bench.footage import ROOT, UNSCORED, clip_score, object_score, read_annotated
from lrtl.objects.voting import sample_tracks

COMMITTED = ROOT / "docs/tables/footage_clips.csv"
KEYS, SCORES = ["method", "group", "clip"], ["J", "J per object"]
MAX_FALL, MAX_MEAN_FALLS = 5, {"J": 0.3, "J per object": 1}
DEFAULT, REFINED, MAX_BELOW_DEFAULT = "lrtl segment", "lrtl segment --refine", 3
# The steps through the frames and through the columns. None of these changes what a clip shows.
VARIANTS = {
    "none": (slice(None), 1),
    "trim": (slice(-3), 1),
    "mirror": (slice(None), -1),
    "reverse": (slice(None, None, -1), 1),
}


def other_samples(seed):
    """Have object ids come from other samples of the tracks, unless the seed is 0."""

    def shuffled(lives):
        order = np.random.default_rng(seed).permutation(len(lives))
        return sample_tracks(lives[order])[:, order.argsort()]

    return patch("lrtl.objects.splitting.sample_tracks", shuffled if seed else sample_tracks)


def score_clip(clip, refine=False, variant="none", **options):
    """Segment a variant of an annotated clip, and return its row of the committed table."""
    (frames, annotated, truth), (times, way) = read_annotated(clip), VARIANTS[variant]
    rows, shown = np.nonzero(annotated[:, None] == np.arange(len(frames))[times])
    logging.getLogger("lrtl").addHandler(heard := Mock(level=logging.WARNING))
    result = lrtl.segment(frames[times, :, ::way].copy(), refine=refine, **options)
    logging.getLogger("lrtl").removeHandler(heard)
    truth = truth[rows, :, ::way]
    masks, objects = (np.asarray(one)[shown] for one in (result.masks, result.objects))
    masks, objects, truth = (one * (truth != UNSCORED) for one in (masks, objects, truth))
    return {
        "method": REFINED if refine else DEFAULT,
        "group": clip.parent.name,
        "clip": clip.stem,
        "J": round(clip_score(masks, truth > 0), 1),
        "J per object": round(object_score(objects, truth), 1),
        "warned": heard.handle.called,
    }


def with_earlier(rows, committed):
    return pd.DataFrame(rows).merge(pd.read_csv(committed), "left", KEYS, suffixes=("", " before"))


def updated(rows, committed):
    return pd.concat([pd.read_csv(committed), pd.DataFrame(rows)]).groupby(KEYS, sort=False).last()


def falls(rows, committed=COMMITTED):
    """Describe each score that lies more than `MAX_FALL` below its earlier one, or has none."""
    both = with_earlier(rows, committed)
    return [f"{clip}: no earlier score" for clip in both["clip"][both["J before"].isna()]] + [
        f"{clip}: {name} fell from {before} to {now}"
        for name in SCORES
        for clip, now, before in both[["clip", name, f"{name} before"]].to_numpy()
        if now < before - MAX_FALL
    ]


def mean_falls(rows, committed=COMMITTED):
    """Describe each mean that has fallen, which small losses on many clips can cause."""
    both = with_earlier(rows, committed)
    lost = {name: (both[f"{name} before"] - both[name]).mean() for name in SCORES}
    return [f"the mean {n} fell by {lost[n]:.1f}" for n in SCORES if lost[n] > MAX_MEAN_FALLS[n]]


def below_default(rows, committed=COMMITTED):
    """Describe the clips that `--refine` harms. The method that was not run keeps its scores."""
    scores = updated(rows, committed)["J"].unstack("method").reindex(columns=[DEFAULT, REFINED])
    scores = scores.loc[[*{(row["group"], row["clip"]): None for row in rows}]]
    return [
        f"{clip}: J is {refined} with --refine, and {default} without"
        for (_, clip), default, refined in scores.itertuples()
        if refined < default - MAX_BELOW_DEFAULT
    ]


def guard(
    *folders: Path,
    refine: bool = False,
    variant: Literal["none", "trim", "mirror", "reverse"] = "none",
    sample: int = 0,
    committed: Path = COMMITTED,
    update: bool = False,
):
    """Print the scores, and fail if any has fallen. With `update`, write them to the table."""
    rows = []
    for clip in (one for folder in folders for one in sorted(folder.glob("*/*.mp4"))):
        with other_samples(sample):
            rows.append(score_clip(clip, refine, variant))
        print(*rows[-1].values(), sep=",", flush=True)
    if not rows:
        sys.exit("The folders have no videos GROUP/NAME.mp4.")
    fallen = falls(rows, committed)
    if variant == "none" and not sample:  # the others differ from the table by chance
        fallen += mean_falls(rows, committed) + below_default(rows, committed)
    if update:
        updated(rows, committed).to_csv(committed)
    sys.exit("\n".join(fallen) or None)


if __name__ == "__main__":
    run(guard)
