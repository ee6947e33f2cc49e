"""Score `lrtl_self_trained` at `preset=laptop` on single recordings, each a dataset of its own.

python -m bench.self_training whole WORK CLIP.mp4...         # the workflow's masks
python -m bench.self_training halves WORK CLIP.mp4...        # `lrtl predict` on the second half
python -m bench.self_training empty WORK DAVIS-data.zip 206  # a recording of `bench.visits`

The clips are annotated as for `bench.guard`. A second call resumes.
The workflow looks for weights in LRTL_MIRROR.
"""

import os
import shutil
import subprocess
from pathlib import Path

import numpy as np
import pandas as pd
import yaml
from cyclopts import App
from PIL import Image

import lrtl
from bench.footage import UNSCORED, clip_score, read_annotated
from bench.guard import COMMITTED, REFINED
from bench.visits import Recording
from lrtl.commands.jobs import SNAKEMAKE
from lrtl.evaluate.metrics import difference_interval
from lrtl.files.images import read_mask
from lrtl.media.decoding import decode
from lrtl.settings.layers import ROOT
from lrtl.settings.resolve import SELF_TRAINED

MAX_PREDICTED = 12  # frames of a clip, each of which takes seconds

app = App()


def make(work: Path, name: str, pattern: str, experiment: str) -> Path:
    """Have the workflow make an output of the dataset in `data/NAME`."""
    config = {"preset": "laptop", "datasets": {name: {"folder": f"data/{name}"}}}
    config |= {"mirror": os.environ["LRTL_MIRROR"]} if "LRTL_MIRROR" in os.environ else {}
    (work / "config.yaml").write_text(yaml.safe_dump(config))
    target = pattern.format(run=f"{name}/{experiment}/seed0", name=name)
    with open(work / f"{name}.log", "a") as log:
        call = [*SNAKEMAKE, f"--snakefile={ROOT}/Snakefile", "--cores=1", target]
        subprocess.run(call, cwd=work, check=True, stdout=log, stderr=log)
    return work / target


def trained(work: Path, name: str, experiment: str) -> Path:
    """Make a run that `lrtl predict` can apply."""
    needed = "weights.safetensors" if experiment == SELF_TRAINED else "foreground.csv"
    return make(work, name, "results/runs/{run}/" + needed, experiment).parent


def score(masks: np.ndarray, truth: np.ndarray) -> float:
    return clip_score(masks & (truth != UNSCORED), (truth > 0) & (truth != UNSCORED))


def report(rows: dict[str, dict[str, float]]) -> None:
    """Print each clip, the means, and the paired differences from `--refine`."""
    table = pd.DataFrame(rows).T
    print(table.round(1).to_string())
    for method, values in table.items():
        low, high = difference_interval(values.to_numpy()[None], table[REFINED].to_numpy()[None])
        gain = f"{(values - table[REFINED]).mean():+.1f} ({low:.1f} to {high:.1f})"
        print(f"{method}: {values.mean():.1f}; minus --refine {gain}")


@app.command
def whole(work: Path, *clips: Path, experiment: tuple[str, ...] = (SELF_TRAINED, "lrtl")):
    """Score all annotated frames, beside the committed scores of `--refine`."""
    refined, rows = pd.read_csv(COMMITTED).set_index(["method", "clip"])["J"][REFINED], {}
    for clip in clips:
        if not (folder := work / "data" / clip.stem).exists():
            folder.mkdir(parents=True)
            shutil.copy(clip, folder)
        _, annotated, truth = read_annotated(clip)
        row = rows[clip.stem] = {REFINED: refined[clip.stem]}
        for name in experiment:
            masks = make(work, clip.stem, "results/masks/{run}/{name}", name)
            row[name] = score(
                np.stack([read_mask(masks / f"{t:05d}.png") > 0 for t in annotated]), truth
            )
        print(clip.stem, row, flush=True)
    report(rows)


@app.command
def halves(work: Path, *clips: Path, experiment: tuple[str, ...] = (SELF_TRAINED, "lrtl")):
    """Train on each clip's first half. `--refine` gets the second half as a video."""
    rows = {}
    for clip in clips:
        frames, annotated, truth = read_annotated(clip)
        middle, name = len(frames) // 2, f"{clip.stem}_half"
        if not (folder := work / f"data/{name}/JPEGImages/{name}").exists():
            folder.mkdir(parents=True)
            for t in range(middle):
                Image.fromarray(frames[t]).save(folder / f"{t:05d}.jpg", quality=95)
        later = np.flatnonzero(annotated >= middle)
        later = later[:: -(-len(later) // MAX_PREDICTED)]
        shown, refined = annotated[later], lrtl.segment(frames[middle:], refine=True, cores=1).masks
        masks = {REFINED: np.asarray(refined)[shown - middle]}
        masks["bundled"] = lrtl.predict(frames[shown])
        masks |= {one: lrtl.predict(trained(work, name, one), frames[shown]) for one in experiment}
        rows[clip.stem] = {method: score(one, truth[later]) for method, one in masks.items()}
        print(clip.stem, rows[clip.stem], flush=True)
    report(rows)


@app.command
def empty(work: Path, archive: Path, *seeds: int):
    """Train on a recording of a brief visit, and predict frames with and without the visitor."""
    for seed in seeds:
        recording, video = Recording(archive, seed), work / f"data/visit{seed}/visit.mp4"
        if not video.exists():
            video.parent.mkdir(parents=True)
            dict(recording.film(video))
        run, visit = trained(work, video.parent.name, SELF_TRAINED), recording.visit
        without = np.setdiff1d(range(recording.length), visit)
        without, during = (one[:: -(-len(one) // MAX_PREDICTED)] for one in (without, visit))
        frames = {t: frame for t, frame in enumerate(decode(video)) if t in {*without, *during}}
        truth = np.stack([recording.frame(t)[1] for t in during])
        for name, network in {SELF_TRAINED: [run], "bundled": []}.items():
            false, found = (
                lrtl.predict(*network, [frames[t] for t in some]) for some in (without, during)
            )
            marked = f"{false.any((1, 2)).sum()} of {len(false)} empty frames, {false.mean():.2%}"
            print(f"{seed}, {name}: marks {marked}; J {clip_score(found, truth):.1f}", flush=True)


if __name__ == "__main__":
    app()
