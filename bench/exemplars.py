"""Measure the stages of `refined_dinov2` at preset=laptop, in the workflow's working folder.

python -m bench.exemplars stages               # on DAVIS's training sequences
python -m bench.exemplars objects FOLDER OUT   # see `footage annotated`

Both need `RUN`. `stages` also needs the features of each sequence and its masks of `proposals`. It
reads ground-truth exemplars, as a diagnosis.
"""

from pathlib import Path

import cv2
import numpy as np
import pandas as pd
import torch
from cyclopts import App

from bench.footage import UNSCORED, clip_score, object_score, read_annotated, read_output
from lrtl.datasets import davis
from lrtl.datasets.layout import Sequence
from lrtl.evaluate.metrics import jaccard
from lrtl.inference.runs import load_run
from lrtl.models.inputs import network_input
from lrtl.postprocess.boundaries import LearnedBoundaries
from lrtl.postprocess.window import SERIAL, Window
from lrtl.refinement.cue_inference import correct_clip, read_clips, refine_clip, select_exemplars
from lrtl.refinement.exemplar_cues import Appearance
from lrtl.refinement.label_propagation import Exemplars, propagate_labels
from tests.conftest import merge_config

RUN = Path("results/runs/synthetic/refined_dinov2/seed0/weights.safetensors")
BACKBONE = Path("resources/weights/dinov2_small.safetensors")
ROUNDS, SCORED_EVERY = 3, 8

app = App()


def outlined(frames, soft):
    """Apply the boundary network, and return binary masks at the frames' size."""
    masks = LearnedBoundaries(merge_config()).draw(Window(frames, soft.numpy(), [], []), SERIAL)
    return np.stack([mask > 0.5 for mask in masks])


def shrunk(masks, size):
    small = [cv2.resize(np.float32(one), size[::-1], interpolation=cv2.INTER_AREA) for one in masks]
    return torch.from_numpy(np.stack(small))


def stages_of(name, model, network):
    """Score the stages on the foreground of one sequence, as a single object."""
    video = Sequence.open(Path("results/datasets/davis", name))
    store = Path("results/features/davis", name, "dinov2-280x504.zarr")
    folder = Path("results/masks/davis/proposals/seed0", name)
    clip, masks = next(read_clips(model, video, folder, network, store))
    masks, truth = masks[:, :1], [video.mask(t) > 0 for t in range(len(masks))]
    small = shrunk(truth, network.output_size)[:, None]
    chosen = select_exemplars(model, clip, masks).exemplars
    random = chosen[np.random.default_rng(0).permutation(len(chosen))]
    times = torch.arange(len(masks))[~(chosen | random)[:, 0]][::SCORED_EVERY]
    tokens, best = clip.tokens.permute(0, 3, 1, 2), chosen.nonzero().T[:1]
    known = Exemplars.of(clip.colours, masks, tokens, torch.ones(best.shape), best)

    def corrected(*settings):
        return correct_clip(model, clip, masks, *settings)[times, 1]

    ways = {
        "boundary network alone": masks[times, 0],
        "label propagation": propagate_labels(tokens[times], times, known)[:, 0],
        "corrector, random exemplars": corrected(random),
        "corrector": corrected(chosen),
        "corrector, adapted": corrected(chosen, ROUNDS),
        "corrector, ground-truth exemplars": corrected(chosen, 0, small),
    }
    frames, wanted = [*map(video.frame, times.tolist())], [truth[t] for t in times]
    before = np.array([*map(jaccard, masks[:, 0].numpy() > 0.5, small[:, 0].numpy() > 0.5)])
    return {
        "proposals of all frames": before.mean(),
        "proposals of exemplars": before[chosen[:, 0].numpy()].mean(),
        **{way: np.mean([*map(jaccard, outlined(frames, ways[way]), wanted)]) for way in ways},
    }


@app.command
def stages():
    """Compare selected exemplars with random and ground-truth ones, on frames that are neither."""
    run, names = load_run(RUN, BACKBONE), sorted({*davis.SEQUENCES} - {*davis.SCORED})
    table = 100 * pd.DataFrame([stages_of(name, *run) for name in names], names)
    print(table.round(1).to_string(), table.mean().round(1).to_string(), sep="\n")


@app.command
def objects(folder: Path, out: Path, *groups: str):
    """Refine the objects in an output folder of `lrtl segment`, for some groups of clips."""
    (model, network), rows = load_run(RUN, BACKBONE), {}
    for path in sorted(folder.glob("*/*.mp4")):
        if groups and path.parent.name not in groups:
            continue
        frames, indices, ids = read_annotated(path)
        scored, found = ids != UNSCORED, read_output(out, path.stem, "_objects", range(len(frames)))
        ranks = np.argsort(np.argsort(-np.bincount(found.ravel())[1:]))
        places = np.r_[0, 1 + ranks.clip(max=model.objects - 1)].astype(np.uint8)[found]
        masks = [shrunk(places == k + 1, network.output_size) for k in range(model.objects)]
        encoded = [
            model.features(network_input([f], network.frame_size, "area"))[:2] for f in frames
        ]
        clip = Appearance.of(*map(torch.cat, zip(*encoded, strict=True)))
        results = {"proposed": found[indices]}
        for way, rounds in {"corrected": 0, "adapted": ROUNDS}.items():
            soft = refine_clip(model, clip, torch.stack(masks, 1), rounds)[:, 1:]
            each = soft[indices].permute(0, 2, 3, 1).numpy()
            numbers = np.stack([1 + cv2.resize(one, ids.shape[:0:-1]).argmax(2) for one in each])
            results[way] = numbers * outlined(frames, soft.sum(1))[indices]
        rows[path.stem] = {}
        for way, result in results.items():
            rows[path.stem]["J", way] = clip_score(result * scored > 0, ids * scored > 0)
            rows[path.stem]["J per object", way] = object_score(result * scored, ids * scored)
    table = pd.DataFrame(rows).T.sort_index(axis=1)
    print(table.round(1).to_string(), table.mean().round(1).to_string(), sep="\n")


if __name__ == "__main__":
    app()
