"""Train a segmenter on the pseudo-labels of a few frames of each video (our addition).

It reads no motion. The last half of its components is the foreground in every video, so the run
segments new images without a choice of components.
"""

import zlib
from dataclasses import asdict
from functools import lru_cache, partial
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
import torch
from pydantic import NonNegativeInt
from safetensors.torch import load_file
from torch import Tensor, nn
from torch.nn.functional import adaptive_avg_pool2d

import lrtl
from lrtl.datasets.corrections import Correction
from lrtl.datasets.layout import Sequence
from lrtl.files.formats import FORMAT, data_digest
from lrtl.files.images import read_mask
from lrtl.files.runs import CORRECTED, FIXED_CAMERA, TEACHERS, WEIGHTS
from lrtl.files.whole import checked, sha256_of
from lrtl.inference.components import soft_masks_near
from lrtl.inference.runs import load_run
from lrtl.losses.supervised import foreground_of, target_dice, target_loss
from lrtl.machine.device import device
from lrtl.masks.foreground import UNATTENDED_WEIGHT
from lrtl.models.building import build_network
from lrtl.models.components import ComponentStore
from lrtl.models.feature_encoder import FeatureEncoder
from lrtl.models.feature_store import FeatureStore
from lrtl.models.inputs import network_input, training_frame
from lrtl.models.interface import Batch, Forward
from lrtl.postprocess.window import NO_FOREGROUND
from lrtl.settings.stages import LossConfig, NetworkConfig, SamplesConfig, TrainConfig
from lrtl.train.fixed_camera import train_fixed_camera
from lrtl.train.footage import open_corrections, open_footage
from lrtl.train.loop import fit, stop_at_sigterm
from lrtl.train.motions import HELD_BYTES
from lrtl.train.own_code import rehearse
from lrtl.train.runs import network_settings, save_weights, settings_text, training_settings
from lrtl.train.task import TrainingTask
from lrtl.train.teachers import weigh_teachers

OUTRANKED_WEIGHT = 0.02  # of pseudo-labels beside corrections; it keeps what those do not show
MIN_CONFIDENCE = 0.1  # so that a label of 0.5 is ignored, whatever `target_confidence` is


class LabelledFrame(NamedTuple):
    """A training frame, of which memory holds only a few kilobytes."""

    video: Sequence
    store: FeatureStore | None
    t: int
    label: bytes  # (h, w) uint8, compressed

    def read(self, network: NetworkConfig) -> Batch:
        """Read the network's inputs, and the pseudo-label as `targets`."""
        video, store, t, label = self
        if store:
            inputs = dict(zip(("frames", "keys"), store.read(t, "colours", "keys"), strict=True))
        else:
            inputs = {"frames": training_frame(video.frame(t), network.frame_size, network.resize)}
        targets = np.frombuffer(zlib.decompress(label), np.uint8)
        return inputs | {"targets": targets.reshape(network.at_inference.output_size)}


def self_train(
    sequences: list[Path],
    out: Path,
    seed: int,
    samples: SamplesConfig,
    network: NetworkConfig,
    losses: LossConfig,
    training: TrainConfig,
    *,
    targets: list[Path] | None = None,
    features: list[Path] | None = None,
    proposals: list[Path] | None = None,
    start: Path | None = None,
    fixed_camera_steps: NonNegativeInt = 0,
    footage: list[Path] | None = None,
    footage_masks: list[Path] | None = None,
    corrections: list[Path] | None = None,
    videos: list[Path] | None = None,
) -> None:
    """Train a segmenter on its teachers' masks; SIGTERM saves a checkpoint and ends it.

    Args:
        sequences: the training frames of each video, as prepared sequences.
        out: the run's folder, `results/runs/{dataset}/{experiment}/seed{seed}`.
        seed: the random seed for initialisation, sampling and dropout.
        samples: the size of a batch, which has four frames for each of `quads`.
        network: the segmenter.
        losses: the weight and the confidence of pseudo-labels.
        training: steps, learning rate and averaging.
        targets: the first teacher's folder of masks for each sequence, then those of the next.
        features: one feature store per sequence, if the network is trained on stored features.
        proposals: the proposer's components of each sequence, to weigh the teachers.
        start: initial weights, from a network with the same settings.
        fixed_camera_steps: the training steps of a further small network for fixed cameras.
        footage: for that network, the clips of each video, as prepared sequences.
        footage_masks: one teacher's folder of masks for each of them.
        corrections: corrected masks, each named after its frame, in one folder per video. They
            outrank the teachers in the second half of the steps.
        videos: the whole prepared sequence of each of those folders.

    Raises:
        ValueError: a loss needs motion, or the files are not one for each sequence.
    """
    targets, features, proposals = targets or [], features or [], proposals or []
    _check(len(sequences), targets, features, proposals, network, losses)
    trained, corrections = [*map(Sequence.distinct, sequences)], corrections or []
    corrected = open_corrections(trained, corrections, videos or [])
    clips = (
        open_footage(footage or [], footage_masks or [], corrected) if fixed_camera_steps else []
    )
    votes, labelled, is_outranked = {}, list[list[LabelledFrame]](), list[bool]()
    for n, video in enumerate(trained):
        store = (
            FeatureStore.open_for(features[n], video, network.at_inference) if features else None
        )
        teachers = [_read_masks(one, video, network) for one in targets[n :: len(sequences)]]
        motion = _salient_motion(proposals[n], store, video, network) if proposals else None
        pictures = _grey_frames(video, network) if fixed_camera_steps else None
        lesson = weigh_teachers(np.stack(teachers), motion, pictures)
        votes[video.name] = {"weights": lesson.weights, "agreement": lesson.agreement}
        print(f"{video.name}: teachers' weights {lesson.weights}, agreement {lesson.agreement}")
        labels = enumerate(np.rint(255 * lesson.labels).astype(np.uint8))
        labelled.append([LabelledFrame(video, store, t, zlib.compress(x)) for t, x in labels])
        is_outranked += [bool(corrected[n].corrections)] * len(video.frames)
    frames = [frame for own in labelled for frame in own]
    frame_bytes = sum(x.nbytes for x in frames[0].read(network).values())
    keep = lru_cache(HELD_BYTES // max(training.workers, 1) // frame_bytes)
    read_frame = keep(lambda t: frames[t].read(network))
    corrected_frames = _encode([one for own in corrected for one in own.corrections], network)
    read = [*features, *targets, *proposals, *(one.masks for one in clips), *corrections]
    settings = {
        "network": network_settings(network),
        "samples": asdict(samples),
        "losses": asdict(losses),
        "training": training_settings(training),
        "seed": seed,
        "start": start and sha256_of(start),
        "version": lrtl.__version__,
        "format": FORMAT,
        "data": data_digest(read),
        "sequences": [path.name for path in sequences],
        TEACHERS: votes,
    }
    if fixed_camera_steps:
        settings["self_training"] = {"fixed_camera_steps": fixed_camera_steps}
    if corrections:
        settings[CORRECTED] = {v.name: [one.name for one in own] for v, own in corrected if v}
    torch.manual_seed(seed)
    model = build_network(network)
    if start:
        model.load_state_dict(load_file(checked(start)))
    rehearse(model, network)

    def draw(seed: int, step: int) -> Batch:
        rng, half = np.random.default_rng([seed, step]), 2 * samples.quads
        chosen = rng.integers(len(frames), size=2 * half)
        drawn, marks = [read_frame(t) for t in chosen], {}
        if corrections and step >= training.steps // 2:
            drawn[half:] = (corrected_frames[t] for t in rng.integers(len(corrections), size=half))
            marks = {"is_outranked": np.take(is_outranked, chosen[:half])}
        return {name: np.stack([one[name] for one in drawn]) for name in drawn[0]} | marks

    def objective(forward: Forward, batch: dict[str, Tensor], _step: int) -> dict[str, Tensor]:
        keys = [batch["keys"]] if "keys" in batch else []
        masks = forward(batch["frames"].float(), *keys).float().softmax(1)
        if "is_outranked" in batch:
            terms = _corrected_terms(masks, batch, losses.target_confidence)
        else:
            terms = _terms(masks, batch["targets"] / 255, losses.target_confidence)
        return {"loss": losses.target_weight * (terms["target"] + terms["dice"])} | terms

    text, stop = settings_text(settings), stop_at_sigterm()
    fit(model, TrainingTask(draw, objective, is_segmenter=True), training, seed, text, out, stop)
    small = nn.Module()
    if fixed_camera_steps:
        model, applied = load_run(out / WEIGHTS, network.backbone_weights)
        chosen = []
        for n in range(len(clips)):
            folders, weights = targets[n :: len(trained)], votes[trained[n].name]["weights"]
            vote = weights[folders.index(clips[n].masks)] if clips[n].masks in folders else 1.0
            masks = (_foreground(model, frame.read(network)) for frame in labelled[n])
            decoded = dict(zip(trained[n].frames, masks, strict=True))
            chosen.append(clips[n]._replace(vote=vote, decoded=decoded))
        decoder = partial(_rough_foreground, model, applied)
        small = train_fixed_camera(chosen, decoder, fixed_camera_steps, seed, stop)
    save_weights(out / FIXED_CAMERA, small)


@torch.inference_mode()
def _foreground(model: nn.Module, frame: Batch) -> np.ndarray:
    """Compute the mask (h, w) bool of a training frame."""
    given = (
        torch.tensor(frame[name], device=device())[None] for name in frame if name != "targets"
    )
    pixels, *keys = given
    return (
        foreground_of(model.to(device())(pixels.float(), *keys).softmax(1))[0].cpu().numpy() > 0.5
    )


def _rough_foreground(model: nn.Module, network: NetworkConfig, frame: np.ndarray) -> np.ndarray:
    return foreground_of(soft_masks_near(model, frame, network, NO_FOREGROUND))[0].numpy()


def _terms(masks: Tensor, labels: Tensor, confidence: float) -> dict[str, Tensor]:
    given = masks, labels, confidence
    return {"target": target_loss(*given), "dice": target_dice(*given)}


def _corrected_terms(
    masks: Tensor, batch: dict[str, Tensor], confidence: float
) -> dict[str, Tensor]:
    """Compute the losses of a batch whose second half is corrected frames.

    In a corrected video, a pseudo-label is ignored once the network contradicts it. Otherwise the
    network would learn to tell the corrected frames from the others.
    """
    half, labels = len(masks) // 2, batch["targets"] / 255
    found = foreground_of(masks[:half].detach())
    found = adaptive_avg_pool2d(found, (labels.shape[1], labels.shape[2]))
    is_contradicted = (found - labels[:half]).abs() > 0.5
    kept = labels[:half].masked_fill(is_contradicted & batch["is_outranked"][:, None, None], 0.5)
    confidence = max(confidence, MIN_CONFIDENCE)
    pseudo = _terms(masks[:half], kept, confidence)
    corrected = _terms(masks[half:], labels[half:], confidence)
    return {name: corrected[name] + OUTRANKED_WEIGHT * pseudo[name] for name in pseudo}


@torch.inference_mode()
def _encode(corrections: list[Correction], network: NetworkConfig) -> list[Batch]:
    """Turn corrected frames into training frames, whose features no store has."""
    is_encoded = corrections and "features" in network.reads
    encoder, frames = FeatureEncoder(network.backbone_weights) if is_encoded else None, []
    for one in corrections:
        if encoder:
            image = network_input([one.picture()], network.at_inference.frame_size, "area")
            colours, _, keys, _ = (part[0].cpu().numpy() for part in encoder(image.to(device())))
            inputs = {"frames": colours, "keys": keys}
        else:
            inputs = {"frames": training_frame(one.picture(), network.frame_size, network.resize)}
        label = np.rint(255 * _resized(one.label(), network)).astype(np.uint8)
        frames.append(inputs | {"targets": label})
    return frames


def _check(
    count: int,
    targets: list[Path],
    features: list[Path],
    proposals: list[Path],
    network: NetworkConfig,
    losses: LossConfig,
) -> None:
    if losses.reads_flow or losses.reads_tracks or losses.custom_weight:
        raise ValueError("a loss other than that of pseudo-labels needs `lrtl train --flow`")
    if not targets or len(targets) % count:
        raise ValueError(f"{len(targets)} --targets for {count} sequences; pass as many for each")
    if len(features) != count * ("features" in network.reads):
        raise ValueError(
            f"{network.network} does not fit {len(features)} --features; pass one each"
        )
    if proposals and len(proposals) != count:
        raise ValueError(f"{len(proposals)} --proposals for {count} sequences; pass one each")


def _read_masks(folder: Path, video: Sequence, network: NetworkConfig) -> np.ndarray:
    """Read a teacher's masks (n, h, w) of a sequence. The folder may have further frames."""
    checked(folder)
    masks = (read_mask(folder / f"{name}.png", video.size) > 0 for name in video.frames)
    return np.stack([_resized(mask, network) for mask in masks])


def _salient_motion(
    proposals: Path, features: FeatureStore | None, video: Sequence, network: NetworkConfig
) -> np.ndarray:
    """Read the proposer's foreground (n, h, w), which counts for less where DINOv2 ignores it."""
    store, motion = ComponentStore.open(proposals), []
    for t, name in enumerate(video.frames):
        motion.append(_resized(store.read(store.index(name))[1:].sum(0), network))
        if features:
            is_salient = _resized(features.read(t, "attention")[0][0] > 1, network)
            motion[-1] *= is_salient.clip(UNATTENDED_WEIGHT["gap_proposals"])
    return np.stack(motion)


def _grey_frames(video: Sequence, network: NetworkConfig) -> np.ndarray:
    frames = map(video.frame, range(len(video.frames)))
    return np.stack([_resized(frame, network).mean(2) / 255 for frame in frames])


def _resized(image: np.ndarray, network: NetworkConfig) -> np.ndarray:
    size = network.at_inference.output_size[::-1]
    return cv2.resize(image.astype(np.float32), size, interpolation=cv2.INTER_AREA)
