"""Score a project's network on fixed cameras, with one project for each scene.

python -m bench.fixed_cameras score WORK TRAINING.mp4[,LATER.mp4]... [--seeds 0 1 2]
python -m bench.fixed_cameras corrected WORK TRAINING.mp4...
python -m bench.fixed_cameras disturbed WORK TRAINING.mp4,LATER.mp4...

The clips are annotated as for `bench.guard`. The workflow trains at `preset=laptop`, and looks for
weights in LRTL_MIRROR. Further seeds train only the network for fixed cameras again. Results are
kept in WORK, so a second call resumes.
"""

import json
import os
import shutil
import subprocess
from collections.abc import Callable
from functools import partial
from pathlib import Path
from threading import Event
from typing import Annotated

import cv2
import numpy as np
import pandas as pd
import yaml
from cyclopts import App, Parameter

import lrtl
from bench.footage import UNSCORED, read_annotated
from bench.predict import timed
from bench.self_training import score as clip_score
from lrtl.clips.prediction import Predictor
from lrtl.commands.init import init
from lrtl.commands.jobs import SNAKEMAKE
from lrtl.datasets.layout import Sequence
from lrtl.evaluate.metrics import difference_interval
from lrtl.files.images import write_mask
from lrtl.files.runs import FIXED_CAMERA, TEACHERS, read_settings
from lrtl.postprocess.window import NO_FOREGROUND
from lrtl.train.fixed_camera import train_fixed_camera
from lrtl.train.footage import Footage
from lrtl.train.runs import save_weights

RUN, REFINED = "results/runs/mine/lrtl_self_trained/seed0", "--refine"
CORRECTED, NEIGHBOURS = (0.25, 0.5, 0.75), 2  # places in a clip, and frames beside them unscored

app = App()


def kept(path: Path, compute: Callable[[], dict]) -> dict:
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(compute()))
    return json.loads(path.read_text())


def trained(project: Path, clip: Path) -> Path:
    """Make a project for one clip, and train its network."""
    if not project.exists():
        init(project)
        (project / "videos").mkdir()
        shutil.copy(clip, project / "videos" / clip.name.replace("@", "_"))
        config = {"preset": "laptop", "datasets": {"mine": {"folder": "videos"}}}
        config |= {"mirror": os.environ["LRTL_MIRROR"]} if "LRTL_MIRROR" in os.environ else {}
        (project / "config.yaml").write_text(yaml.safe_dump(config))
    with open(project / "bench.log", "a") as log:
        call = [*SNAKEMAKE, "--cores=1", "mine_network"]
        subprocess.run(call, cwd=project, check=True, stdout=log, stderr=log)
    return project / RUN


def with_seed(project: Path, clip: Path, seed: int) -> Path:
    """Copy a project's run, and train its network for fixed cameras with another seed."""
    if not seed:
        return trained(project, clip)
    if not (run := project / f"seed{seed}").exists():
        settings = read_settings(project / RUN)
        ((name, lesson),) = settings[TEACHERS].items()
        assert lesson["weights"][0] == 1, "the workflow would use other labels"
        clips = Sequence.distinct(project / "results/datasets/mine/@clips8" / name)
        masks = project / "results/masks/mine/segment_refined/seed0/@clips8" / name
        soft = Predictor(project / RUN).for_frames(list, 1).soft
        steps, decoder = (
            settings["self_training"]["fixed_camera_steps"],
            lambda f: soft(f, NO_FOREGROUND),
        )
        network = train_fixed_camera(
            [Footage(clips, masks, None, [])], decoder, steps, seed, Event()
        )
        save_weights(shutil.copytree(project / RUN, run) / FIXED_CAMERA, network)
    return run


def measure(run: Path | None, frames: np.ndarray, truth: np.ndarray, scored=np.s_[:]) -> dict:
    """Score a run, or else `--refine`, on frames that are all annotated."""
    call = partial(lrtl.predict_objects, run) if run else partial(lrtl.segment, refine=True)
    result, _, warned = timed(lambda: call(frames), len(frames))
    masks, truth = np.asarray(result.masks)[scored], truth[scored]
    on_empty = (masks & (truth != UNSCORED))[~((truth > 0) & (truth != UNSCORED)).any((1, 2))]
    empty = {"empty": len(on_empty), "marked": int(on_empty.any((1, 2)).sum())}
    return {"J": clip_score(masks, truth), "warned": warned, "pixels": int(on_empty.sum())} | empty


def measure_clip(run: Callable[[], Path] | None, clip: Path) -> dict:
    frames, _, truth = read_annotated(clip)
    return measure(run and run(), frames, truth)


def compare(table: pd.DataFrame, reference: str, others: list) -> None:
    print(table.round(1).to_string())
    ours, theirs = table[others].to_numpy(float).T, table[[reference]].to_numpy(float).T
    low, high = difference_interval(ours, theirs)
    means = f"{ours.mean():.1f} ({', '.join(f'{one:.1f}' for one in ours.mean(1))})"
    print(f"{means}; {ours.mean() - theirs.mean():+.1f} ({low:.1f} to {high:.1f}) over {reference}")


@app.command
def score(
    work: Path,
    *scenes: str,
    seeds: Annotated[tuple[int, ...], Parameter(consume_multiple=True)] = (0, 1, 2),
) -> None:
    """Score each scene's network beside `--refine`, on its training clip and on a later one."""
    rows, empty = ({}, {}), []
    for clips in ([*map(Path, scene.split(","))] for scene in scenes):
        runs = {seed: partial(with_seed, work / clips[0].stem, clips[0], seed) for seed in seeds}
        for own, clip in zip(rows, clips, strict=False):
            found = {
                name: kept(
                    work / f"scores/{clip.stem}.{name}.json", partial(measure_clip, run, clip)
                )
                for name, run in {REFINED: None, **runs}.items()
            }
            own[clip.stem] = {name: one["J"] for name, one in found.items()}
            empty += [{"method": str(name)} | one for name, one in found.items()]
            print(clip.stem, own[clip.stem], flush=True)
    for own in filter(None, rows):
        compare(pd.DataFrame(own).T, REFINED, [*seeds])
    print(pd.DataFrame(empty).groupby("method")[["empty", "marked", "pixels", "warned"]].sum())


@app.command
def corrected(work: Path, *clips: Path) -> None:
    """Take three frames of ground truth for corrections, and score the others."""

    def before_and_after(clip: Path) -> dict:
        frames, _, truth = read_annotated(clip)
        chosen, run = [round(len(frames) * at) for at in CORRECTED], trained(work / clip.stem, clip)
        scored = np.abs(np.arange(len(frames))[:, None] - chosen).min(1) > NEIGHBOURS
        if not (project := work / f"{clip.stem}_corrected").exists():
            shutil.copytree(work / clip.stem, project, symlinks=True)
        folder = project / "videos/Corrections" / clip.stem.replace("@", "_")
        folder.mkdir(parents=True, exist_ok=True)
        for t in chosen:
            write_mask(folder / f"{t:05d}.png", (truth[t] > 0) & (truth[t] != UNSCORED))
        runs = {"before": run, "after": trained(project, clip)}
        return {name: measure(one, frames, truth, scored)["J"] for name, one in runs.items()}

    rows = {
        clip.stem: kept(
            work / f"scores/{clip.stem}.corrected.json", partial(before_and_after, clip)
        )
        for clip in clips
    }
    compare(pd.DataFrame(rows).T, "before", ["after"])


def disturb(kind: str, frames: np.ndarray, truth: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Change the light, move the camera, or let a striped ball roll through a clip."""
    frames, truth, (height, width) = frames.copy(), truth.copy(), truth.shape[1:]
    if kind == "other light":
        return (255 * (frames / 255) ** 1.3 * [0.45, 0.5, 0.6]).astype(np.uint8), truth
    matrix = cv2.getRotationMatrix2D((0.3 * width, 0.4 * height), 2, 1.08)
    stripes = np.uint8([[240, 60, 200], [30, 200, 60]])[np.arange(width) // 4 % 2]
    for t, (frame, ids) in enumerate(zip(frames, truth, strict=True)):
        if kind == "moved camera":
            frame[:] = cv2.warpAffine(frame, matrix, (width, height), borderMode=cv2.BORDER_REFLECT)
            ids[:] = cv2.warpAffine(ids, matrix, (width, height), flags=cv2.INTER_NEAREST)
        else:
            centre = width * t // len(frames), 3 * height // 4
            ball = cv2.circle(np.zeros_like(ids), centre, height // 10, 1, -1) > 0
            frame[ball], ids[ball] = (
                np.broadcast_to(np.roll(stripes, centre[0], 0), frame.shape)[ball],
                1,
            )
    return frames, truth


@app.command
def disturbed(work: Path, *scenes: str) -> None:
    """Score the later clips after changes, and with the network of the scene before."""
    pairs, rows = [[*map(Path, scene.split(","))] for scene in scenes], {}
    for index, (first, later) in enumerate(pairs):
        frames, _, truth = read_annotated(later)
        own, other = (work / clip.stem / RUN for clip in (first, pairs[index - 1][0]))
        cases = {"unchanged": (own, frames, truth), "another scene": (other, frames, truth)}
        for kind in ("other light", "moved camera", "visitor"):
            cases[kind] = own, *disturb(kind, frames, truth)
        for kind, case in cases.items():
            path = work / f"scores/{later.stem}.{'0' if kind == 'unchanged' else kind}.json"
            rows[kind, later.stem] = kept(path, partial(measure, *case))
    table = pd.DataFrame(rows).T[["J", "warned"]].astype(float).unstack()
    print(table.round(1).to_string(), table["J"].mean(axis=1).round(1).to_string(), sep="\n")


if __name__ == "__main__":
    app()
