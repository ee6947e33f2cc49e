"""Train `lrtl_self_trained` at `preset=laptop` on a recording of a brief visit.

python -m bench.self_training empty WORK DAVIS-data.zip 206  # a recording of `bench.visits`

A second call resumes. The workflow looks for weights in LRTL_MIRROR.
"""

import os
import subprocess
from pathlib import Path

import numpy as np
import yaml
from cyclopts import App

import lrtl
from bench.footage import UNSCORED, clip_score
from bench.visits import Recording
from lrtl.commands.jobs import SNAKEMAKE
from lrtl.media.decoding import decode
from lrtl.settings.layers import ROOT
from lrtl.settings.resolve import SELF_TRAINED

MAX_PREDICTED = 12  # frames of a clip, each of which takes seconds

app = App()


def trained(work: Path, name: str) -> Path:
    """Have the workflow train the network of the dataset in `data/NAME`."""
    config = {"preset": "laptop", "datasets": {name: {"folder": f"data/{name}"}}}
    config |= {"mirror": os.environ["LRTL_MIRROR"]} if "LRTL_MIRROR" in os.environ else {}
    (work / "config.yaml").write_text(yaml.safe_dump(config))
    with open(work / f"{name}.log", "a") as log:
        call = [*SNAKEMAKE, f"--snakefile={ROOT}/Snakefile", "--cores=1", f"{name}_network"]
        subprocess.run(call, cwd=work, check=True, stdout=log, stderr=log)
    return work / f"results/runs/{name}/{SELF_TRAINED}/seed0"


def score(masks: np.ndarray, truth: np.ndarray) -> float:
    return clip_score(masks & (truth != UNSCORED), (truth > 0) & (truth != UNSCORED))


@app.command
def empty(work: Path, archive: Path, *seeds: int):
    """Train on a recording of a brief visit, and predict frames with and without the visitor."""
    for seed in seeds:
        recording, video = Recording(archive, seed), work / f"data/visit{seed}/visit.mp4"
        if not video.exists():
            video.parent.mkdir(parents=True)
            dict(recording.film(video))
        run, visit = trained(work, video.parent.name), recording.visit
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
