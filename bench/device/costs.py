"""Traced peak GPU memory and FLOPs of the GPU rules at the paper's size. No GPU is needed.

    python -m bench.device.costs [--rules flow tracks ...] [--shared DAVIS-data.zip SEQUENCE ...]

Prints CSV: rule, case, peak_gib, tflop, and the unit of work that the FLOPs are counted for.
For that unit, some rows also have the GB moved, the kernel launches and the copies from the host.
The rows of `tracks` need CoTracker's code, but no weights. See `tracing` for what is counted.
"""

import argparse
import csv
import json
import sys
from contextlib import redirect_stdout
from copy import deepcopy
from dataclasses import replace
from functools import cache
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

import numpy as np
import torch

from bench.device import tracker_costs
from bench.device.tracing import GIB, META, cuda_autocast, traced
from lrtl.datasets import davis, davis_1080p
from lrtl.files.images import with_aspect
from lrtl.inference.components import BATCH as FRAMES_AT_ONCE
from lrtl.models import backbones, dino
from lrtl.motion.estimators import raft
from lrtl.postprocess import probe
from lrtl.proposer import flow_unet_task as fields
from lrtl.settings.config import read_config
from lrtl.settings.methods import NETWORKS
from lrtl.settings.resolve import resolve
from lrtl.settings.stages import SECTIONS
from lrtl.train import learner
from lrtl.train.muon import Muon
from lrtl.train.objective import loss_terms

ROOT = Path(__file__).parents[2]
PRECISIONS = ("float32", "float16")
CARDS_GIB = (140, 8)
DOG_FRAMES = 60
CUDA_CONTEXT_BYTES = GIB // 2
TRAINED = ("flow_only", "tracks_only", "flow_and_tracks", "lrtl")


@cache
def settings(section, experiment=None):
    """Read a section of the settings of DAVIS at `preset=paper`."""
    config = read_config(ROOT) | {"preset": "paper"}
    return SECTIONS[section](**resolve(config, davis.NAME, experiment)[section])


def empty(*shape, dtype=torch.float32):
    return torch.empty(shape, dtype=dtype, device=META)


def network(experiment):
    """Build an experiment's network on the meta device; also return any frozen backbone."""
    config = settings("network", experiment)
    with torch.device(META):
        frozen = [dino.DinoKeys("dino_vitb8")] if config.network == "maskformer_dino" else []
    with patch.object(backbones, "load_dino", lambda *_: frozen[0]):
        return NETWORKS[config.network](config).to(META), *frozen


def flow():
    """A batch of pairs, with the encodings of the frames that `lrtl flow` holds meanwhile."""
    config, model = settings("flow"), raft.Raft(small=False).to(META).eval()
    cases = [("480p", config.size, 24), *(("1080p", davis_1080p.SIZE, gib) for gib in CARDS_GIB)]
    for (name, size, card_gib), precision in product(cases, PRECISIONS):
        batch, budget = raft.gpu_batch(size, card_gib * GIB - CUDA_CONTEXT_BYTES)
        new_frames = max(batch // len(config.gaps), 1)
        with traced(model) as trace, torch.inference_mode(), cuda_autocast(META, precision):
            held = [model.encode(empty(1, 3, *size)) for _ in range(len(config.gaps) + new_frames)]
            encoding = work_of(trace)
            pairs = [raft.Encoding(*(torch.cat([x] * batch) for x in held[t])) for t in range(2)]
            model.flow(*pairs, size, config.updates, budget)
        work = (work_of(trace) - encoding) / batch + encoding / len(held) / len(config.gaps)
        case = f"raft_large at {name} on {card_gib} GiB, {precision}, batch of {batch}"
        yield case, trace.peak, work[0], "pair", *work[1:]


def work_of(trace):
    return np.array([trace.flops, trace.moved, trace.launches, trace.copies], float)


def tracks():
    config = settings("tracks")
    published = tracker_costs.peak_bytes(replace(config, precision="float32"), blocks=False)
    yield "cotracker2 as published", published, None, ""
    for card_gib, precision in product(CARDS_GIB, PRECISIONS):
        changed, free = replace(config, precision=precision), card_gib * GIB - CUDA_CONTEXT_BYTES
        peak, flops, *rest = tracker_costs.query_frame_work(changed, DOG_FRAMES, free)
        yield f"cotracker2 on {card_gib} GiB, {precision}", peak, flops, "query frame", *rest
    flops = tracker_costs.sequence_flops(config, davis.LENGTH)
    yield "cotracker2", None, flops, f"{davis.LENGTH} frames"
    for part, flops in zip(
        ("encoded frame", "window", "point in a window"),
        tracker_costs.unit_flops(config),
        strict=True,
    ):
        yield "cotracker2", None, flops, part


def tracks_scaling():
    config = settings("tracks")
    cases = {f"stride {stride}": {"stride": stride} for stride in (6, 8)}
    cases |= {f"radius {radius}": {"radius": radius} for radius in (13, 52)}
    for case, changes in cases.items():
        changed = replace(config, **changes)
        flops = tracker_costs.sequence_flops(changed, davis.LENGTH)
        yield case, tracker_costs.peak_bytes(changed), flops, f"{davis.LENGTH} frames"
    for precision in PRECISIONS:
        peak = tracker_costs.peak_bytes(replace(config, queries="shared", precision=precision))
        yield f"shared queries, {precision}", peak, None, ""


def cotracker3():
    for tracker, fewer in (("cotracker3_online", 12_840), ("cotracker3_offline", 6_420)):
        config = replace(settings("tracks"), tracker=tracker, precision="float32")
        yield f"{tracker} as published", tracker_costs.peak_bytes(config, blocks=False), None, ""
        yield f"{tracker} in blocks", tracker_costs.peak_bytes(config), None, ""
        peak = tracker_costs.peak_bytes(config, fewer)
        yield f"{tracker} in blocks, {fewer} points per call", peak, None, ""


def shared(changes, archive, *sequences):
    config = replace(settings("tracks"), **changes)
    for name in sequences:
        with TemporaryDirectory() as work, redirect_stdout(sys.stderr):
            frames, queries = tracker_costs.shared_queries(config, Path(archive), name, Path(work))
        unit, points = f"{frames} frames", sum(query[0] for query in queries)
        yield f"{name}, every frame", None, tracker_costs.sequence_flops(config, frames), unit
        case = f"{name}, shared: {points} points in {len(queries)} query frames"
        yield case, None, tracker_costs.sequence_flops(config, frames, queries), unit


def trace_step(models, objective, batch, training, precision):
    """Trace a training step in which the batch, the optimiser's state and old gradients exist."""
    model = models[0].train()
    groups = learner.parameter_groups(model, training.weight_decay)
    optimizer = Muon(groups) if training.optimizer == "muon" else torch.optim.AdamW(groups)

    def forward(*inputs):
        with cuda_autocast(META, precision):
            return model(*inputs)

    with traced(*models) as trace:
        average = deepcopy(model)
        trace.hold(*batch.values())
        for _ in range(2):
            trace.flops = 0
            learner.take_step(model, optimizer, objective(forward)["loss"], 1e-4, training)
            learner.update_average(average, model, 0.5)
    return trace


def train():
    samples, size = settings("samples"), settings("network").input_size
    images, count, window = 4 * samples.quads, samples.track_count, 2 * samples.context + 1
    batch = {
        "frames": empty(images, 3, *size),
        "flow": empty(images, 2, *samples.flow_size),
        "points": empty(images, 2, count),
        "later_points": empty(images, 2, count),
        "tracks": empty(images, window, 2, count),
        "visible": empty(images, count, dtype=torch.bool),
        "valid": empty(images, window - 1, count, dtype=torch.bool),
    }
    for experiment, precision in [(each, "float32") for each in TRAINED] + [("lrtl", "bfloat16")]:

        def objective(forward, losses=settings("losses", experiment)):  # noqa: B008
            return loss_terms(forward(batch["frames"]).float().softmax(1), batch, losses)

        trace = trace_step(network(experiment), objective, batch, settings("training"), precision)
        yield f"{experiment}, {precision}", trace.peak, trace.flops, "step"


def components():
    for experiment in ("lrtl", "proposals"):
        models, config = network(experiment), settings("network", experiment)
        inputs = drawn()["seen"].shape[1] if experiment == "proposals" else 3
        with traced(*models) as trace, torch.inference_mode():
            models[0].eval()(empty(FRAMES_AT_ONCE, inputs, *config.input_size)).softmax(1)
        yield config.network, trace.peak, trace.flops / FRAMES_AT_ONCE, "frame"


def merge():
    model = dino.DinoKeys("dinov2_vits14", stride=14).to(META)
    with traced(model) as trace:
        model.attended(
            empty(1, 3, *with_aspect(probe.INPUT_SIZE, settings("flow").size, model.patch))
        )
    yield "DINOv2 probe", trace.peak, trace.flops / probe.KEY_STRIDE, "frame"


@cache
def drawn():
    """Render a batch of the proposer's training data."""
    return fields.draw_fields(0, 0, settings("network", "proposals"))


def train_synthetic():
    batch = {name: empty(*array.shape) for name, array in drawn().items()}

    def objective(forward):
        return fields.foreground_objective(forward, batch, 0)

    training = settings("training", "proposals")
    trace = trace_step(network("proposals"), objective, batch, training, "float32")
    yield "proposals", trace.peak, trace.flops, "step"


RULES = (flow, tracks, train, components, merge, train_synthetic)
ON_REQUEST = (tracks_scaling, cotracker3)


def main():
    parser = argparse.ArgumentParser(prog="python -m bench.device.costs", description=__doc__)
    known = {rule.__name__: rule for rule in (*RULES, *ON_REQUEST)}
    parser.add_argument("--rules", nargs="*", choices=known, default=list(known)[: len(RULES)])
    parser.add_argument("--shared", nargs="+", help="a DAVIS archive, then sequences in it")
    parser.add_argument("--tracks", type=json.loads, default={}, help='for --shared: {"stride": 8}')
    arguments = parser.parse_args()
    parts = {name: known[name]() for name in arguments.rules}
    parts |= {"shared": shared(arguments.tracks, *arguments.shared)} if arguments.shared else {}
    table = csv.writer(sys.stdout, lineterminator="\n")
    table.writerow(["rule", "case", "peak_gib", "tflop", "per", "gb_moved", "launches", "copies"])
    for name, rows in parts.items():
        for case, peak, flops, unit, *traffic in rows:
            figures = peak and f"{peak / GIB:.2f}", flops and f"{flops / 1e12:.5g}"
            counts = (
                f"{value / scale:.0f}" for value, scale in zip(traffic, (1e9, 1, 1), strict=False)
            )
            table.writerow([name, case, *figures, unit, *counts])
            sys.stdout.flush()


if __name__ == "__main__":
    main()
