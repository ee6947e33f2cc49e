"""Labels of MOVi-F's or movi_mini's videos -> Table 1 of the LRTL paper, beside its figures."""

from importlib.resources import files
from pathlib import Path

import numpy as np
import pandas as pd

from lrtl.evaluate import layouts, legends
from lrtl.evaluate.metrics import adjusted_rand, foreground_rand
from lrtl.evaluate.versions import write_versions
from lrtl.exact.movi import read_video
from lrtl.files.tables import write_csv
from lrtl.settings.left_out import describe_left_out

TABLE = ["method", "ARI", "ARI_std", "FG_ARI", "FG_ARI_std", "clusters", "videos", "source"]
SCORES = ["method", "video", "clusters", "frame", "ARI", "FG_ARI"]
METHODS = {"kmeans": "K-means", "ssc": "SSC", "lrr": "LRR", "lsr": "LSR", "lrtl": "LRTL"}


def write_exact_table(
    videos: list[Path],
    labels: list[Path],
    scores: Path,
    table: Path,
    *,
    left_out: list[str] | None = None,
) -> None:
    """Score the segmentations of videos by exact trajectories, and average them.

    `scores` has a row per frame, method and number of clusters. `table` has one per method, in
    0..100: means over a video's frames, then over videos, and their deviation over videos. Where a
    method was run with several numbers of clusters, the one with the best mean ARI counts for each
    video: ground truth chooses it, as in the paper. Rows of the paper stand below.

    Args:
        videos: the .npz files from `lrtl exact-video`.
        labels: the files from `lrtl exact-segment`, named `.../{method}/{video}.npz`.
        scores: the CSV file to write, with one row per frame, method and number of clusters.
        table: the CSV file to write, with one row per method. Markdown, LaTeX and HTML versions are
            written beside it.
        left_out: METHOD/DATASET=REASON for each row that could not be made.

    Raises:
        ValueError: labels of a video that is not there.
    """
    truth = {path.stem: read_video(path).segmentations for path in videos}
    rows = [row for path in labels for row in _rows(path, truth)]
    frames = pd.DataFrame(rows, columns=SCORES).astype({"ARI": float, "FG_ARI": float})
    write_csv(frames, scores)
    tried = frames.groupby(["method", "video", "clusters"], sort=False)[["ARI", "FG_ARI"]].mean()
    best = tried.loc[tried.groupby(["method", "video"], sort=False)["ARI"].idxmax()].reset_index()
    methods = best.groupby("method", sort=False)
    measured = 100 * methods[["ARI", "FG_ARI"]].mean()
    measured[["ARI_std", "FG_ARI_std"]] = 100 * methods[["ARI", "FG_ARI"]].std()
    measured["clusters"], measured["videos"] = methods["clusters"].mean(), methods.size()
    measured = measured.reset_index().assign(source="measured")
    published = pd.read_csv(str(files("lrtl.published") / "movi.csv"))
    result = pd.concat([measured, published], ignore_index=True)[TABLE]
    write_csv(result.round(2).astype({"videos": "Int64"}), table)
    if any(path.parent.name == "movi_mini" for path in videos):  # the paper's videos are others
        result = measured
    columns = {}
    for name, heading in (("ARI", "ARI"), ("FG_ARI", "FG-ARI")):
        columns[heading] = layouts.score(name, "measured")
        columns[f"{heading} in the paper"] = layouts.score(name, "reported")
    text = layouts.lay_out(result.replace({"method": METHODS}).round(6), "method", columns)
    heading = "Segmentation from ground-truth trajectories"
    legend = legends.legend(table, heading, legends.TRAJECTORIES)
    write_versions(text, table, legend, describe_left_out(left_out))


def _rows(path: Path, truth: dict[str, np.ndarray]) -> list[dict]:
    """Scores of a method's labels of a video, a row per number of clusters and frame."""
    if path.stem not in truth:
        raise ValueError(f"{path} belongs to video {path.stem}, expected one of {', '.join(truth)}")
    with np.load(path, allow_pickle=False) as found:
        labels, clusters, frames = (found[name] for name in ("labels", "clusters", "frames"))
    about = {"method": path.parent.name, "video": path.stem}
    return [
        about
        | {
            "clusters": int(count),
            "frame": int(frame),
            "ARI": round(adjusted_rand(maps[i], truth[path.stem][frame]), 6),
            "FG_ARI": round(foreground_rand(maps[i], truth[path.stem][frame]), 6),
        }
        for count, maps in zip(clusters, labels, strict=True)
        for i, frame in enumerate(frames)
    ]
