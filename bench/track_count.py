"""Compare the numbers of tracks that `tracks_only` samples at `preset=laptop`.

    python -m bench.track_count FOLDER [--mirror MIRROR] [--cores 2]

FOLDER becomes a working folder, and a second call resumes. The networks train on all of DAVIS,
as the table's row does. Every tenth frame of 20 training videos is scored as in `bench.windows`.
"""

from pathlib import Path

import pandas as pd

from bench.windows import COARSE, read_arguments, score, train_experiments
from lrtl.evaluate.metrics import difference_interval
from lrtl.settings.loading import load_config

COUNTS = 128, 152, 176


def train(folder: Path, mirror: str | None, cores: int) -> list[Path]:
    """Train with each number of tracks and each seed, and list the runs."""
    losses = load_config()["experiments"]["tracks_only"]["losses"]
    experiments = {f"tracks_{n}": {"losses": losses, "samples": {"track_count": n}} for n in COUNTS}
    config = COARSE | {"mirror": mirror, "experiments": experiments}
    return train_experiments(folder, config, cores)


def main() -> None:
    """Print each seed's J under the paper's protocol, and the paired differences."""
    given = read_arguments("track_count", __doc__)
    runs = train(given.folder, given.mirror, given.cores)
    rows = pd.concat(score(given.folder, run) for run in runs)
    table = rows.pivot(index=["experiment", "seed"], columns="sequence", values="J_as_paper")
    *fewer, most = scores = [table.loc[f"tracks_{count}"].to_numpy() for count in COUNTS]
    for count, values in zip(COUNTS, scores, strict=True):
        seeds = ", ".join(f"{value:.1f}" for value in values.mean(1))
        print(f"{count} tracks: {values.mean():.1f} ({seeds})")
    for count, values in zip(COUNTS, fewer, strict=False):
        low, high = difference_interval(values, most)
        gain = values.mean() - most.mean()
        print(f"{count} minus {COUNTS[-1]} tracks: {gain:+.1f} ({low:.1f} to {high:.1f})")


if __name__ == "__main__":
    main()
