"""Components of a video -> its foreground, without ground truth."""

import logging
from collections.abc import Callable, Iterable

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor
from tqdm import tqdm

from lrtl.datasets.layout import Sequence
from lrtl.masks.affinity import (
    appearance_affinity,
    evidence,
    heard,
    motion_affinity,
    with_contrast,
    with_salience,
)
from lrtl.masks.fitted import MAX_FRAMES, STRIDE, fit_foreground
from lrtl.masks.merge import extents, like_proposals, merge_components, most_salient, overlaps
from lrtl.masks.static_regions import drop_static_regions, is_still_scene, weaken_static_pixels
from lrtl.models.components import ComponentStore
from lrtl.models.feature_store import FeatureStore
from lrtl.models.features import features_of
from lrtl.models.inputs import network_input
from lrtl.motion.reading import read_flow
from lrtl.motion.store import FlowStore
from lrtl.settings.methods import AFFINITIES, BY_LABELS, PROPOSERS, network_entry
from lrtl.settings.stages import MergeConfig

logger = logging.getLogger(__name__)

BLOCK = 64  # frames whose components and flow are held together
# The weight of the proposals where DINOv2 pays little attention. The proposer of one gap takes
# ripples for objects. That of several gaps seldom does, so it can outvote the attention.
UNATTENDED_WEIGHT = {"proposals": 0.05, "gap_proposals": 0.3}
EXTENDED = {"dinov2_salience": with_salience, "dinov2_contrast": with_contrast}  # of stored keys
Compare = Callable[[Tensor, range], tuple[Tensor, ...]]  # of masks (n, K, h, w) and their frames
CLIP = 20.0  # px of an 854 x 480 frame, largest flow against its median: beyond, flow is a guess


def select_foreground(
    components: ComponentStore,
    sequence: Sequence,
    flow: FlowStore | None,
    gap: int,
    config: MergeConfig,
) -> Callable[[range], Tensor]:
    """Decide on the components, and return a function from frames to their foreground (n, h, w).

    Trailing frames without an affinity follow the last decision. With proposals and stored
    features, static regions of the selected components are left out.
    """
    is_fitted = config.affinity == "fitted_proposals" and config.decision == "video"
    is_fitted &= not network_entry(components.attributes.get("network")).is_pretrained
    if is_fitted:
        combine = _fit_to_proposals(components, config)
    else:
        combine = _choose_union(components, sequence, flow, gap, config)

    def of_block(block: range) -> Tensor:
        soft = combine(block)
        if _uses_salient_motion(components, config):
            size = tuple(components.attributes["size"])
            motions = read_salient_motion(config, block, size, components)
            for t, motion in enumerate(motions.numpy()):
                kept = drop_static_regions(soft[t].numpy(), motion)
                if is_fitted:
                    kept = weaken_static_pixels(kept, motion)
                soft[t] = torch.from_numpy(kept)
        return soft

    return lambda frames: torch.cat([*map(of_block, blocks(frames))])


def _choose_union(
    components: ComponentStore,
    sequence: Sequence,
    flow: FlowStore | None,
    gap: int,
    config: MergeConfig,
) -> Callable[[range], Tensor]:
    decisions = decide(components, sequence, flow, gap, config)  # (1 or F, K)
    shares = (f"component {k} ({share:.0%})" for k, share in enumerate(decisions.mean(0)) if share)
    chosen = ", ".join(shares)
    logger.info("%s: foreground of %d decisions: %s", sequence.name, len(decisions), chosen)
    return lambda frames: _sum_of(components, frames, decisions)


def _fit_to_proposals(components: ComponentStore, config: MergeConfig) -> Callable[[range], Tensor]:
    count, size = len(components.attributes["names"]), tuple(components.attributes["size"])
    read = read_salient_motion if config.features else read_proposals
    sample, grid = range(0, count, -(-count // MAX_FRAMES)), np.s_[..., ::STRIDE, ::STRIDE]
    labels = read(config, sample, size, components)[grid] * (not _is_still(components, config))
    foreground = fit_foreground(torch.from_numpy(components.read_frames(sample)[grid]), labels)
    return lambda frames: foreground(torch.from_numpy(components.read_frames(frames)))


def _is_still(components: ComponentStore, config: MergeConfig) -> bool:
    frames, size = range(len(components.attributes["names"])), tuple(components.attributes["size"])
    proposals = (read_proposals(config, some, size, components) for some in blocks(frames))
    return is_still_scene(some.numpy() for some in proposals)


def blocks(frames: range) -> list[range]:
    """Split consecutive frames into blocks that are held in memory together."""
    return [frames[start : start + BLOCK] for start in range(0, len(frames), BLOCK)]


def read_flows(flow: FlowStore, frames: range, gap: int, size: tuple[int, int]) -> Tensor:
    """Flow (n, 2, h, w) of a gap, of those of some frames in a row that have it."""
    with_flow = range(frames.start, min(frames.stop, flow.attributes["frames"] - gap))
    flows = [read_flow(flow, t, gap, size, "median", CLIP) for t in with_flow]
    return torch.from_numpy(np.stack(flows)) if flows else torch.empty(0, 2, *size)


def decide(
    components: ComponentStore,
    sequence: Sequence,
    flow: FlowStore | None,
    gap: int,
    config: MergeConfig,
) -> np.ndarray:
    """Foreground components (1 or F, K) of a sequence: what its frames say, some at a time."""
    compare = AFFINITIES[config.affinity](components, sequence, flow, gap, config)
    parts = [
        compare(torch.from_numpy(components.read_frames(frames)), frames)
        for frames in blocks(range(len(sequence.frames)))
    ]
    said = [torch.cat(values) for values in zip(*parts, strict=True)]
    if not len(said[0]):
        count = len(sequence.frames)
        logger.warning(
            "%s: %d frames are too few for flow at the stored gaps", sequence.name, count
        )
        return np.zeros((1, said[0].shape[1]), bool)
    if config.affinity == BY_LABELS:
        return said[0][:1].numpy()
    sees_slow = PROPOSERS.get(config.affinity) == "gap_proposals"
    if sees_slow and _uses_salient_motion(components, config) and _is_still(components, config):
        return np.zeros((1, said[0].shape[1]), bool)
    if config.affinity in PROPOSERS:
        return like_proposals(*said, config.decision)
    if config.affinity == "attention":
        return most_salient(said[0], said[1], config.decision)
    return choose_alike(*said, config)


def by_proposals(
    components: ComponentStore,
    _sequence: Sequence,
    _flow: FlowStore | None,
    _gap: int,
    config: MergeConfig,
) -> Compare:
    """Compare components with proposals."""
    size = tuple(components.attributes["size"])
    read = read_salient_motion if _uses_salient_motion(components, config) else read_proposals
    return lambda masks, frames: overlaps(masks, read(config, frames, size, components))


def _uses_salient_motion(components: ComponentStore, config: MergeConfig) -> bool:
    has_objects = network_entry(components.attributes.get("network")).per_object  # salient or not
    return bool(config.features) and config.affinity in PROPOSERS and not has_objects


def by_attention(
    components: ComponentStore,
    _sequence: Sequence,
    _flow: FlowStore | None,
    _gap: int,
    config: MergeConfig,
) -> Compare:
    """Compare components with the salient patches."""
    size = tuple(components.attributes["size"])
    return lambda masks, frames: overlaps(masks, read_salient(config, frames, size))


def by_labels(*_: object) -> Compare:
    """Mark the components (n, K) that pseudo-labels have trained as the foreground."""

    def compare(masks: Tensor, _frames: range) -> tuple[Tensor, ...]:
        count = masks.shape[1]
        return ((torch.arange(count) >= count // 2).expand(len(masks), -1),)

    return compare


def by_motion(
    components: ComponentStore, _sequence: Sequence, flow: FlowStore, gap: int, config: MergeConfig
) -> Compare:
    """Compare how components move."""
    size = tuple(components.attributes["size"])
    return lambda masks, frames: compare_motion(masks, read_flows(flow, frames, gap, size), config)


def by_features(
    components: ComponentStore,
    sequence: Sequence,
    _flow: FlowStore | None,
    _gap: int,
    config: MergeConfig,
) -> Compare:
    """Compare features of what a network has seen of components."""
    size, resize = tuple(components.attributes["size"]), components.attributes["resize"]
    features = features_of(config.affinity, config.affinity_weights)

    def compare(masks: Tensor, frames: range) -> tuple[Tensor, ...]:
        bar = tqdm(frames, f"compare components {sequence.name}")
        seen = (network_input([sequence.frame(t)], size, resize) for t in bar)
        return compare_looks(masks, seen, features, config.affinity_floor)

    return compare


def by_stored_features(
    _components: ComponentStore,
    _sequence: Sequence,
    _flow: FlowStore | None,
    _gap: int,
    config: MergeConfig,
) -> Compare:
    """Compare the mean DINOv2 keys of components, as the papers compare DINO's."""
    if config.features is None:
        raise ValueError("merging by dinov2 needs the feature store; pass --features")
    store = FeatureStore.open(config.features)
    return lambda masks, frames: compare_stored(
        masks, frames, store, config.affinity, config.affinity_floor
    )


def compare_stored(
    masks: Tensor, frames: Iterable[int], store: FeatureStore, affinity: str, floor: float
) -> tuple[Tensor, ...]:
    """Compute the affinity (F, K, K) of masks (F, K, h, w) by stored features, and `extents`."""
    affinities = []
    for soft, t in zip(masks.split(1), frames, strict=True):
        keys, attention = (torch.tensor(x)[None] for x in store.read(t, "keys", "attention"))
        keys = EXTENDED[affinity](keys, attention) if affinity in EXTENDED else keys.float()
        per_patch = F.interpolate(soft, keys.shape[-2:], mode="area")
        affinities.append(appearance_affinity(per_patch, keys, floor))
    return torch.cat(affinities), *extents(masks)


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
        masks = torch.zeros_like(masks).scatter_(1, masks.max(1, keepdim=True).indices, 1)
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


def read_proposals(
    config: MergeConfig, frames: range, size: tuple[int, int], of: ComponentStore | None = None
) -> Tensor:
    """The foreground (n, h, w) that proposals say some frames have.

    Given the store `of` those frames, the proposals may have further frames.
    """
    if config.proposals is None:
        raise ValueError("merging by proposals needs their components; pass --proposals")
    store, indices = ComponentStore.open(config.proposals), frames
    if of and len(store.attributes["names"]) > len(names := of.attributes["names"]):
        indices = [store.index(names[t]) for t in frames]
    found = np.stack([store.read(t) for t in indices])[:, 1:].sum(1)
    return F.interpolate(torch.from_numpy(found)[:, None], size, mode="bilinear")[:, 0]


def read_salient(config: MergeConfig, frames: range, size: tuple[int, int]) -> Tensor:
    """Mark the patches (n, h, w) that get more than the mean attention of DINOv2's class token."""
    if config.features is None:
        raise ValueError("merging by attention needs the feature store; pass --features")
    store = FeatureStore.open(config.features)
    attention = np.stack([store.read(t, "attention")[0] for t in frames])
    return F.interpolate(torch.from_numpy(attention > 1).float(), size)[:, 0]


def read_salient_motion(
    config: MergeConfig, frames: range, size: tuple[int, int], of: ComponentStore | None = None
) -> Tensor:
    """Weight the proposals (n, h, w) by attention, of which ripples and reflections get little."""
    weights = read_salient(config, frames, size).clamp(
        min=UNATTENDED_WEIGHT[PROPOSERS[config.affinity]]
    )
    return weights * read_proposals(config, frames, size, of)
