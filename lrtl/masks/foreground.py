"""Components of a video -> its foreground, without ground truth."""

import json
from collections.abc import Callable, Iterable
from pathlib import Path

import numpy as np
import torch
import torch.nn.functional as F
from pydantic import PositiveInt
from torch import Tensor
from tqdm import tqdm

from lrtl.datasets.layout import Sequence
from lrtl.files.images import write_mask
from lrtl.files.whole import whole_folder
from lrtl.masks.affinity import (
    appearance_affinity,
    departure,
    evidence,
    heard,
    motion_affinity,
)
from lrtl.masks.merge import extents, like_proposals, merge_components, overlaps
from lrtl.masks.moving import ABOUT, describe, motion_of, moves, settle
from lrtl.masks.parallax import without_parallax
from lrtl.masks.steady import doubted, steady
from lrtl.models.components import ComponentStore
from lrtl.models.features import features_of
from lrtl.models.inputs import network_input
from lrtl.motion.reading import read_flow
from lrtl.motion.steps import steps_of
from lrtl.motion.store import FlowStore
from lrtl.settings.methods import AFFINITIES, OUTLINES, REFINEMENTS, SEE_FLOW
from lrtl.settings.stages import MergeConfig

BLOCK = 64  # frames whose components and flow are held together
Compare = Callable[[Tensor, range], tuple[Tensor, ...]]  # of masks (n, K, h, w) and their frames
CLIP = 20.0  # px of an 854 x 480 frame, largest flow against its median: beyond, flow is a guess


def write_foreground(
    components: Path,
    sequence: Path,
    flow: Path,
    out: Path,
    config: MergeConfig,
    gap: PositiveInt = 1,
) -> None:
    """Merge the components of a sequence to its foreground, an indexed PNG per frame.

    Affinities decide which components make up the foreground: see `lrtl.masks.merge`. Frames at the
    end that have none follow the last decision; all masks are empty where no frame has any. So they
    are where `still` is given and the foreground does not move on its own, and what does not go on
    from frames in which it moves is left out; `motion.json` beside them says by how much it moves:
    see `lrtl.masks.moving`. No ground truth is read.

    Args:
        components: their store.
        sequence: the prepared sequence, for names, sizes and the affinity of features.
        flow: its store.
        out: the folder, `results/masks/{dataset}/{experiment}/seed{seed}/{sequence}`.
        config: the affinity, and how it makes two groups.
        gap: frames between those whose flow tells motions apart.
    """
    store, frames, motion = ComponentStore.open(components), Sequence.open(sequence), None
    stored = FlowStore.open(flow)
    if store.attributes["names"] != list(frames.frames):
        remedy = "delete the store and run its rule again"
        raise ValueError(f"{store.path} is not of the frames of {frames.name}; {remedy}")
    count, size = len(frames.frames), tuple(store.attributes["size"])
    decisions = decide(store, frames, stored, gap, config)  # (1 or F, K)
    shares = (f"component {k} ({share:.0%})" for k, share in enumerate(decisions.mean(0)) if share)
    print(f"{frames.name}: foreground of {len(decisions)} decisions: {', '.join(shares)}")
    foreground = torch.cat([_sum_of(store, block, decisions) for block in blocks(count)])
    by_flow = store.attributes.get("network") in SEE_FLOW
    foreground = _steadied(foreground, stored, config, by_flow)
    if config.proposed and config.affinity == "proposals" and not by_flow:
        own = torch.cat([_proposed(config, block, size) for block in blocks(count)])
        foreground = torch.lerp(foreground, _steadied(own, stored, config, True), config.proposed)
    if config.parallax == "background":
        foreground = without_parallax(foreground, *steps_of(stored, 1, size))
    if config.still:
        flows = (read_flows(stored, block, gap, size) for block in blocks(count))
        away = [
            departure((f[: len(flow)] > 0.5).float(), flow)
            for f, flow in zip(foreground.split(BLOCK), flows, strict=True)
        ]
        motion, moving = motion_of(*map(torch.cat, zip(*away, strict=True)), config.still)
        print(f"{frames.name}: {describe(motion)}")
        kept = settle(foreground > 0.5, moving) if moves(motion) else torch.zeros(count, *size)
        foreground = foreground * F.max_pool2d(kept.float(), 3, 1, 1)  # and a pixel around
    refine = REFINEMENTS[config.refinement]
    foreground = refine(foreground, frames, stored, config.refinement_weights)
    masks = OUTLINES[config.outlines](foreground, frames, config)
    with whole_folder(out) as folder:
        for name, mask in zip(frames.frames, masks, strict=True):
            write_mask(folder / f"{name}.png", mask)
        if motion is not None:
            (folder / ABOUT).write_text(json.dumps(motion) + "\n")


def unrefined(foreground: Tensor, *_: object) -> Tensor:
    """The foreground as it is; see `REFINEMENTS` in lrtl/settings/methods.py."""
    return foreground


def blocks(count: int) -> list[range]:
    """All of so many frames, some at a time."""
    return [range(start, min(start + BLOCK, count)) for start in range(0, count, BLOCK)]


def read_flows(flow: FlowStore, frames: range, gap: int, size: tuple[int, int]) -> Tensor:
    """Flow (n, 2, h, w) of a gap, of those of some frames in a row that have it."""
    with_flow = range(frames.start, min(frames.stop, flow.attributes["frames"] - gap))
    flows = [read_flow(flow, t, gap, size, "median", CLIP) for t in with_flow]
    return torch.from_numpy(np.stack(flows)) if flows else torch.empty(0, 2, *size)


def decide(
    components: ComponentStore, sequence: Sequence, flow: FlowStore, gap: int, config: MergeConfig
) -> np.ndarray:
    """Foreground components (1 or F, K) of a sequence: what its frames say, some at a time."""
    compare = AFFINITIES[config.affinity](components, sequence, flow, gap, config)
    parts = [
        compare(torch.from_numpy(components.read_frames(frames)), frames)
        for frames in blocks(len(sequence.frames))
    ]
    said = [torch.cat(values) for values in zip(*parts, strict=True)]
    if not len(said[0]):
        count = len(sequence.frames)
        print(f"{sequence.name}: {count} frames are too few for flow at the gaps there are")
        return np.zeros((1, said[0].shape[1]), bool)
    if config.affinity == "proposals":
        return like_proposals(*said, config.decision)
    return choose_alike(*said, config)


def by_proposals(
    components: ComponentStore,
    _sequence: Sequence,
    _flow: FlowStore,
    _gap: int,
    config: MergeConfig,
) -> Compare:
    """Compare components with proposals."""
    size = tuple(components.attributes["size"])
    return lambda masks, frames: overlaps(masks, _proposed(config, frames, size))


def by_motion(
    components: ComponentStore, _sequence: Sequence, flow: FlowStore, gap: int, config: MergeConfig
) -> Compare:
    """Compare how components move."""
    size = tuple(components.attributes["size"])
    return lambda masks, frames: compare_motion(masks, read_flows(flow, frames, gap, size), config)


def by_features(
    components: ComponentStore, sequence: Sequence, _flow: FlowStore, _gap: int, config: MergeConfig
) -> Compare:
    """Compare features of what a network has seen of components."""
    size, resize = tuple(components.attributes["size"]), components.attributes["resize"]
    features = features_of(config.affinity, config.affinity_weights)

    def compare(masks: Tensor, frames: range) -> tuple[Tensor, ...]:
        bar = tqdm(frames, f"compare components {sequence.name}")
        seen = (network_input([sequence.frame(t)], size, resize) for t in bar)
        return compare_looks(masks, seen, features, config.affinity_floor)

    return compare


def compare_motion(masks: Tensor, flows: Tensor, config: MergeConfig) -> tuple[Tensor, ...]:
    """Affinity (n, K, K) of components by their motion, and their `extents`.

    What is decided once for a video goes by the pixels in which a component is the largest, as soft
    masks spill thinly over the frame.

    Args:
        masks: (F, K, h, w) soft masks.
        flows: (n, 2, h, w) of the first n of these frames.
        config: how it is decided.
    """
    masks = masks[: len(flows)]
    if config.decision == "video":
        masks = torch.zeros_like(masks).scatter_(1, masks.argmax(1, keepdim=True), 1)
    return motion_affinity(masks, flows), *extents(masks)


@torch.inference_mode()
def compare_looks(
    masks: Tensor, frames: Iterable[Tensor], features: Callable[[Tensor], Tensor], floor: float
) -> tuple[Tensor, ...]:
    """Affinity (F, K, K) of components by features, and their `extents`.

    Args:
        masks: (F, K, h, w) soft masks.
        frames: (1, 3, h, w) of each, as a network sees them.
        features: of them, which are compared.
        floor: the least affinity.
    """
    affinity = []
    for soft, frame in zip(masks.split(1), frames, strict=True):
        seen = features(frame)  # (1, C, h', w')
        affinity.append(appearance_affinity(soft.to(seen.device), seen, floor).cpu())
    return torch.cat(affinity), *extents(masks)


def choose_alike(affinity: Tensor, share: Tensor, area: Tensor, config: MergeConfig) -> np.ndarray:
    """Foreground components (1 or F, K) by the affinity and extents of all frames.

    By motion it goes by the components that are there, see `heard`, and what is decided once for a
    video by the frames that say something, see `evidence`.
    """
    weights = None
    if config.affinity == "motion":
        weights = evidence(affinity, area) if config.decision == "video" else None
        affinity = heard(affinity, area)
    return merge_components(affinity, share, area, config.grouping, config.decision, weights)


def _sum_of(components: ComponentStore, frames: range, decisions: np.ndarray) -> Tensor:
    """The chosen (1 or n, K) of components together: (F, h, w), of some frames."""
    masks = torch.from_numpy(components.read_frames(frames))
    chosen = torch.from_numpy(decisions[np.minimum(frames, len(decisions) - 1)])  # (F, K)
    return (masks * chosen[:, :, None, None]).sum(1)


def _steadied(masks: Tensor, flow: FlowStore, config: MergeConfig, by_flow: bool) -> Tensor:
    """Masks (F, h, w) that last, see `steady`; those of a network that sees flow are doubted."""
    if not config.steady:
        return masks
    height, width = masks.shape[1:]
    steps = steps_of(flow, 2 * config.steady, (height, width))
    masks = doubted(masks, *steps) if by_flow else masks
    return steady(masks, *steps, config.steady)


def _proposed(config: MergeConfig, frames: range, size: tuple[int, int]) -> Tensor:
    """The foreground (n, h, w) that proposals say some frames have."""
    if config.proposals is None:
        raise ValueError("merging by proposals needs their components; give --proposals")
    found = ComponentStore.open(config.proposals).read_frames(frames)[:, 1:].sum(1)
    return F.interpolate(torch.from_numpy(found)[:, None], size, mode="bilinear")[:, 0]
