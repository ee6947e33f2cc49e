"""Training a segmenter on the motion of videos."""

import hashlib
import json
from collections.abc import Iterable, Iterator
from dataclasses import asdict, fields, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Event

import torch
from safetensors.torch import load_file
from torch import nn
from torch.utils.data import default_convert

import lrtl
from lrtl.compat.removed import LOSS_KEYS
from lrtl.datasets.layout import Sequence
from lrtl.files.formats import FORMAT, data_digest, migrate_run
from lrtl.files.runs import TEACHERS
from lrtl.files.whole import checked, sha256_of, sha256_of_folder
from lrtl.files.yaml_files import load_yaml
from lrtl.inference.runs import CONFIG, WEIGHTS, load_run
from lrtl.losses import target_loss
from lrtl.machine.compute import Compute
from lrtl.models.building import build_network
from lrtl.models.feature_store import FeatureStore, write_features
from lrtl.models.interface import Batch, Forward
from lrtl.motion.store import FlowStore
from lrtl.settings.stages import LossConfig, NetworkConfig, SamplesConfig, TrainConfig
from lrtl.train.collapse import mask_statistics
from lrtl.train.explained import BATCHES, judge_network
from lrtl.train.loader import to_device
from lrtl.train.loop import fit, stop_at_sigterm
from lrtl.train.motions import held, open_motions
from lrtl.train.objective import loss_terms
from lrtl.train.own_code import rehearse, start_loss
from lrtl.train.runs import network_settings, settings_text, training_settings
from lrtl.train.samples import Motion, Quads
from lrtl.train.survey import survey
from lrtl.train.task import TrainingTask
from lrtl.train.views import Views


def train_segmenter(
    sequences: list[Path],
    flow: list[Path],
    out: Path,
    seed: int,
    samples: SamplesConfig,
    network: NetworkConfig,
    losses: LossConfig,
    training: TrainConfig,
    tracks: list[Path] | None = None,
    start: Path | None = None,
    targets: list[Path] | None = None,
    gaps: list[str] | None = None,
    features: list[Path] | None = None,
    positions: list[Path] | None = None,
) -> None:
    """Train a segmenter on the motion of its sequences; SIGTERM saves a checkpoint and ends it.

    Args:
        sequences: the prepared sequences to train on.
        flow: one flow store per sequence.
        out: the run's folder, `results/runs/{dataset}/{experiment}/seed{seed}`.
        seed: the random seed for initialisation, sampling and dropout.
        samples: what is drawn of the motion.
        network: the segmenter.
        losses: what is minimised.
        training: how.
        tracks: one track store per sequence, if a loss uses tracks.
        start: initial weights, from a network with the same settings.
        targets: one folder of pseudo-labels per sequence, if a loss uses them. The folders of
            further teachers may follow in the same order; their labels are averaged.
        gaps: one list of frame gaps per sequence, such as 1,2. It overrides `samples.quad_gaps`.
        features: one feature store per sequence, if the network is trained on stored features.
        positions: one file of `lrtl excerpts` per sequence. The default is the choice `even`.
    """
    targets, stages = targets or [], (samples, network, losses, training)
    stores = flow, tracks, targets, gaps, features, positions
    motions = open_motions(samples, network, sequences, *stores)
    data = data_digest([*flow, *(tracks or []), *(features or []), *targets])
    views = None
    if samples.augment and features:
        if not (targets and losses.target_weight):
            raise ValueError("augmented views need pseudo-labels; pass --targets and their weight")
        masks = [targets[index :: len(flow)] for index in range(len(flow))]
        views = Views([*map(Sequence.distinct, sequences)], masks, network, seed)
    train(motions, *stages, seed, out, stop_at_sigterm(), start, data, views)


def train(
    motions: list[Motion],
    samples: SamplesConfig,
    network: NetworkConfig,
    losses: LossConfig,
    training: TrainConfig,
    seed: int,
    out: Path,
    stop: Event | None = None,
    start: Path | None = None,
    data: str | None = None,
    views: Views | None = None,
) -> None:
    """Train a segmenter on motion that is open; see `fit` for what it writes and raises.

    `data` is the `data_digest` of its stores and masks. No checkpoint of other data is resumed.
    `views` join each batch, in place of an augmentation of its frames.
    """
    motions = held(motions, samples, training.steps)
    settings = {
        "network": network_settings(network),
        "samples": asdict(samples),
        "losses": asdict(losses),
        "training": training_settings(training),
        "seed": seed,
        "start": start and sha256_of(start),
        "version": lrtl.__version__,
        "format": FORMAT,
        "data": data,
        "sequences": [motion.name for motion in motions],
        "content": _sha256(_content(motions, losses.reads_tracks)),
        "flow": motions[0].flow.attributes,
        "tracks": motions[0].followed.attributes if losses.reads_tracks else None,
        "targets": _sha256(_targets(motions)) if losses.target_weight else None,
    }
    if any(motion.gaps for motion in motions):
        settings["gaps"] = [motion.gaps and list(motion.gaps) for motion in motions]
    if any(motion.is_placed for motion in motions):
        settings["starts"] = [motion.starts for motion in motions]
    torch.manual_seed(seed)
    model = build_network(network)
    if start:
        model.load_state_dict(load_file(checked(start)))
    rehearse(model, network)
    samples = replace(samples, augment=False) if views else samples
    quads = Quads(motions, samples, losses, training.workers)
    for line in survey(quads):
        print(line, flush=True)

    def objective(forward: Forward, batch: dict[str, torch.Tensor], step: int) -> dict:
        inputs = {name: batch[name] for name in ("frames", "keys") if name in batch}
        if views:  # in one pass, so that they share the batch statistics
            inputs = {name: torch.cat([x, batch[f"view_{name}"]]) for name, x in inputs.items()}
        (frames, *keys), count = inputs.values(), len(batch["frames"])
        masks = forward(frames.float(), *keys).float().softmax(1)  # (B, K, h, w)
        if not views:
            return loss_terms(masks, batch, losses, step) | mask_statistics(masks)
        terms = loss_terms(masks[:count], batch, losses, step) | mask_statistics(masks)
        of_views = target_loss(masks[count:], batch["view_targets"] / 255)
        return terms | {"loss": terms["loss"] + losses.target_weight * of_views, "views": of_views}

    def draw(seed: int, step: int) -> Batch:
        return quads.draw(seed, step) | (views.batch(seed, step) if views else {})

    def build(drawn: dict[str, torch.Tensor], compute: Compute) -> dict[str, torch.Tensor]:
        of_views = {name: x for name, x in drawn.items() if name.startswith("view_")}
        return quads.build(drawn, compute) | to_device(of_views, compute.device)

    def judge(trained: nn.Module, compute: Compute) -> dict:
        if samples.augment or not training.steps:  # there is no flow, or nothing was learned
            return {}
        first = (quads.draw(seed, step) for step in range(min(BATCHES, training.steps)))
        return judge_network(trained, (build(default_convert(one), compute) for one in first))

    task = TrainingTask(draw, objective, build, judge, start_loss(losses), is_segmenter=True)
    fit(model, task, training, seed, settings_text(settings), out, stop)


def adapted(
    weights: Path, network: NetworkConfig, sequence: Path, flow: Path, steps: int
) -> nn.Module:
    """A run's network after some steps on one video that it may not have seen (GWM, C.1).

    It learns as it did in its training, but at a constant rate, from the flow loss alone.

    Args:
        weights: of the run, beside its settings; they stay as they are.
        network: what `load_run` says of them.
        sequence: the prepared sequence.
        flow: its store.
        steps: of this training.

    Raises:
        ValueError: the run was not trained on motion here, and does not say how to go on.
    """
    settings = migrate_run(load_yaml(weights.parent / CONFIG))
    if "losses" not in settings:
        remedy = "omit `adapt`, or use a run that lrtl trained on motion"
        raise ValueError(f"{weights.parent} has no training settings; {remedy}")
    if TEACHERS in settings:
        raise ValueError(f"{weights.parent} was not trained on motion; omit `adapt`")
    weighted = {key.name for key in fields(LossConfig) if key.name.endswith("_weight")}
    others = weighted - {"flow_weight"}
    losses = {key: value for key, value in settings["losses"].items() if key not in LOSS_KEYS}
    losses |= dict.fromkeys(others, 0.0)
    store = FlowStore.open(flow)
    losses |= {"custom_loss": "none", "loss_options": {}}
    both = {gap for gap in store.attributes["gaps"] if gap > 0 and -gap in store.attributes["gaps"]}
    gaps = sorted(both & set(settings["samples"]["quad_gaps"]) or both)
    samples = settings["samples"] | {"batches": "frames", "quad_gaps": gaps, "excerpts": 0}
    constant = {"steps": steps, "warmup_steps": 0, "decay_steps": steps, "decay_power": 0.0}
    training = settings["training"] | constant | {"ema_every": 0}
    pace = {"checkpoint_every": steps, "workers": 0}
    with TemporaryDirectory() as folder:
        features = None
        if "features" in network.reads and network.backbone_weights:
            features = Path(folder) / "features.zarr"
            write_features(sequence, features, network.backbone_weights, network.frame_size)
        motion = Motion.load(Sequence.distinct(sequence), store, None, network, features=features)
        run = Path(folder) / "run"
        stages = (
            SamplesConfig(**samples),
            network,
            LossConfig(**losses),
            TrainConfig(**training | pace),
        )
        train([motion], *stages, settings["seed"], run, start=weights)
        return load_run(run / WEIGHTS, network.backbone_weights)[0]


def _content(motions: list[Motion], reads_tracks: bool) -> Iterator[bytes]:
    """All by which motion is told from other motion of the same names."""
    for motion in motions:
        if isinstance(motion.frames, FeatureStore):
            yield sha256_of_folder(motion.frames.path).encode()
        else:
            yield from (frame.tobytes() for frame in motion.frames)
        for store in (motion.flow, *([motion.followed] if reads_tracks else [])):
            yield json.dumps(store.attributes).encode()


def _targets(motions: list[Motion]) -> Iterator[bytes]:
    """All that is learnt from another experiment.

    Raises:
        ValueError: a sequence has no targets.
    """
    for motion in motions:
        if motion.targets is None:
            raise ValueError(f"{motion.name} has no pseudo-labels; pass --targets")
        yield from (target.tobytes() for target in motion.targets)


def _sha256(parts: Iterable[bytes]) -> str:
    total = hashlib.sha256()
    for part in parts:
        total.update(part)
    return total.hexdigest()
