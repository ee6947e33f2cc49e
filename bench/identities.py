"""Score the ids of `lrtl segment` on recordings of several individuals, beside a plain threshold.

python -m bench.identities FOLDER WORK [--variants smaller mirror reverse] [--count]

FOLDER has the videos NAME.mp4, and clips.csv with the columns name, group, individuals and frames.
NAME.csv may give reference positions, with the columns frame, id, x, y, radius and scored. A row
with `scored` 0 counts neither way. Results are kept in WORK, so a second call resumes.
"""

import json
import subprocess
import sys
from collections.abc import Sequence
from itertools import groupby, pairwise
from pathlib import Path

import av
import cv2
import numpy as np
import pandas as pd
from cyclopts import run
from scipy.optimize import linear_sum_assignment
from scipy.spatial.distance import cdist

from lrtl.masks.pixels import difference
from lrtl.media.decoding import decode

VARIANTS = "smaller", "mirror", "reverse"
SMALLER = 0.8  # of each side
UNSURE = 3  # radii around a reference position that is not scored
LASTING = 8  # frames for which a swap lasts, and by which a listed contact may miss it
READ = 5  # listed events that a user looks at
PLACE = ["x", "y"]


def write_variant(clip: Path, variant: str, path: Path) -> None:
    """Encode a clip again, at another size, mirrored or in reverse."""
    with av.open(str(clip)) as given, av.open(str(path), "w") as video:
        source, scale = given.streams.video[0], SMALLER if variant == "smaller" else 1
        options = {"crf": "22" if scale < 1 else "17", "preset": "superfast"}
        stream = video.add_stream("libx264", rate=source.average_rate, options=options)
        size = [int(side * scale / 2) * 2 for side in (source.cctx.width, source.cctx.height)]
        (stream.cctx.width, stream.cctx.height), stream.cctx.thread_count = size, 1
        pictures = [frame.to_ndarray(format="yuv420p") for frame in given.decode(source)]
        for planes in pictures[:: -1 if variant == "reverse" else 1]:
            chroma = planes[source.cctx.height :].reshape(-1, source.cctx.width // 2)
            for plane in (planes[: source.cctx.height], chroma) if variant == "mirror" else ():
                plane[:] = plane[:, ::-1]
            frame = av.VideoFrame.from_ndarray(planes, format="yuv420p")
            video.mux(stream.encode(frame.reformat(*size, interpolation="AREA")))
        video.mux(stream.encode())


def segmented(clip: Path, out: Path, count: int = 0) -> pd.DataFrame:
    """Run `lrtl segment` and `lrtl export`, and read the table of positions."""
    if not (table := out / "objects.csv").exists():
        segment = ["segment", clip, "--no-cuts", "--no-masks", "-o", out]
        segment += ["--count", count] * bool(count)
        for words in (segment, ["export", out, "--to", "csv", "-o", table]):
            call = [sys.executable, "-m", "lrtl", *map(str, words)]
            subprocess.run(call, check=True, capture_output=True)
    return pd.read_csv(table)


def thresholded(clip: Path) -> pd.DataFrame:
    """Track with a median image, Otsu's threshold and nearest neighbours."""
    frames = [*decode(clip)]
    samples = np.stack(frames[:: 1 + len(frames) // 25])
    scene = np.sort(samples, 0)[len(samples) // 2]
    changes = np.vstack([difference(one, scene) for one in samples])
    level = cv2.threshold(changes, 0, 1, cv2.THRESH_OTSU)[0]
    masks = ((difference(one, scene) > level).view(np.uint8) for one in frames)
    blobs = [cv2.connectedComponentsWithStats(mask)[2:] for mask in masks]
    areas = np.concatenate([stats[1:, -1] for stats, _ in blobs])
    usual = np.quantile(areas, 0.5, weights=areas, method="inverted_cdf")
    rows, tracks = [], {}
    for t, (stats, centres) in enumerate(blobs):
        centres = centres[1:][stats[1:, -1] > usual / 6]
        recent = [number for number, (last, _) in tracks.items() if t - last <= 10]
        gaps = cdist(centres, np.reshape([tracks[number][1] for number in recent], (-1, 2)))
        gaps = (gaps / (3 * usual**0.5)).clip(max=1)
        pairs = zip(*linear_sum_assignment(gaps), strict=True)
        known = {row: recent[column] for row, column in pairs if gaps[row, column] < 1}
        for row, centre in enumerate(centres):
            tracks[number := known.get(row, len(tracks))] = t, centre
            rows.append((t, number, *centre))
    return pd.DataFrame(rows, columns=["frame", "id", *PLACE])


def baseline(clip: Path) -> pd.DataFrame:
    """Keep the result of `thresholded` beside a clip."""
    if not (table := clip.with_suffix(".csv")).exists():
        thresholded(clip).to_csv(table, index=False)
    return pd.read_csv(table)


def idf1(found: pd.DataFrame, truth: pd.DataFrame) -> float:
    """Compute IDF1 (Ristani et al. 2016) in percent, with centres that match within `radius`."""
    matches, reported = pd.DataFrame(0, truth["id"].unique(), found["id"].unique()), 0
    counts, by_frame = matches.to_numpy().copy(), dict([*found.groupby("frame")])
    for frame, true in truth[truth["frame"].isin(by_frame)].groupby("frame"):
        own, is_scored = by_frame[frame], true[["scored"]].to_numpy() > 0
        radii = cdist(true[PLACE], own[PLACE]) / true[["radius"]].to_numpy()
        near = radii <= np.where(is_scored, 1, UNSURE)
        rows, columns = linear_sum_assignment(np.where(near, radii, 1e6))
        counted = ~np.isin(range(len(own)), columns[near[rows, columns] & ~is_scored[rows, 0]])
        cells = matches.index.get_indexer(true["id"]), matches.columns.get_indexer(own["id"])
        counts[np.ix_(*cells)] += near & is_scored & counted
        reported += counted.sum()
    correct = counts[linear_sum_assignment(counts, maximize=True)].sum()
    return 200 * correct / (truth["scored"].sum() + reported)


def count_swaps(found: pd.DataFrame, truth: pd.DataFrame, listed: list[dict]) -> dict[str, int]:
    """Count the changes of an individual's id, and the listed events that are harmless.

    `listed` are the changes at a listed event, and `first` those at one of the first `READ`.
    """
    pairs = truth[truth["scored"] > 0].merge(found, on="frame", suffixes=("", "_own"))
    pairs["gap"] = np.hypot(pairs["x"] - pairs["x_own"], pairs["y"] - pairs["y_own"])
    pairs = pairs[pairs["gap"] <= pairs["radius"]].sort_values("gap")
    swaps = []
    for _, own in pairs.drop_duplicates(["frame", "id"]).sort_values("frame").groupby("id"):
        spans = [[*part] for _, part in groupby(own.itertuples(), lambda row: row.id_own)]
        for before, after in pairwise(span for span in spans if len(span) >= LASTING):
            if len(ids := {before[0].id_own, after[0].id_own}) > 1:
                first, last = before[-1].frame - LASTING, after[0].frame + LASTING
                near = [e for e in listed if e["first"] <= last and e["last"] >= first]
                swaps.append([listed.index(one) for one in near if ids & {*one["ids"]}])
    harmless = len(listed) - len({n for events in swaps for n in events})
    ranks = [min(events) for events in swaps if events]
    first = sum(rank < READ for rank in ranks)
    return {"swaps": len(swaps), "listed": len(ranks), "first": first, "harmless": harmless}


def uncertain(out: Path, is_reversed: bool, frames: int) -> list[dict]:
    """Read the uncertain events of an output folder, with their frames in the clip."""
    events = json.loads(next(out.glob("*_objects/objects.json")).read_text()).get("uncertain", [])
    for one in events:
        ends = np.array([int(one["first"]), int(one["last"])])
        one["first"], one["last"] = sorted(frames - 1 - ends if is_reversed else ends)
    return events


def undone(found: pd.DataFrame, variant: str, clip: Path, frames: int) -> pd.DataFrame:
    """Take the positions in a variant back to the clip."""
    if variant == "smaller":
        return found.assign(**{axis: (found[axis] + 0.5) / SMALLER - 0.5 for axis in PLACE})
    if variant == "mirror":
        return found.assign(x=next(decode(clip)).shape[1] - 1 - found["x"])
    return found.assign(frame=frames - 1 - found["frame"])


def main(folder: Path, work: Path, *, variants: Sequence[str] = VARIANTS, count: bool = False):
    """Write WORK/scores.csv, and print its means. `count` states the number of individuals."""
    rows = []
    for one in pd.read_csv(folder / "clips.csv").to_dict("records"):
        clip, reference = (folder / f"{one['name']}.{kind}" for kind in ("mp4", "csv"))
        for variant in variants:
            if not (video := work / variant / clip.name).exists():
                video.parent.mkdir(parents=True, exist_ok=True)
                write_variant(clip, variant, video)
            out = video.with_name(clip.stem + "_count" * count)
            methods = {"lrtl": segmented(video, out, one["individuals"] * count)}
            methods |= {} if count else {"threshold": baseline(video)}
            for method, found in methods.items():
                row = one | {"variant": variant, "method": method, "ids": found["id"].nunique()}
                if reference.exists():
                    found = undone(found, variant, clip, one["frames"])
                    row["IDF1"] = round(idf1(found, truth := pd.read_csv(reference)), 1)
                    listed = uncertain(out, variant == "reverse", one["frames"])
                    row |= count_swaps(found, truth, listed) if method == "lrtl" else {}
                rows.append(row)
    (scores := pd.DataFrame(rows)).to_csv(work / "scores.csv", index=False)
    scores["exact"] = scores["ids"] == scores["individuals"]
    for key in ("name", "group"):
        print(scores.pivot_table(["IDF1", "ids", "exact"], key, "method").round(2).to_string())
    print(scores.groupby("group")[["swaps", "listed", "first", "harmless"]].sum())


if __name__ == "__main__":
    run(main)
