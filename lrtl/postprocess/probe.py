"""Refine a video's masks with a linear probe on DINOv2's keys, fitted to those masks.

Motion misses the parts of an object that rest, and includes the reflections and wakes that move
with it. A logistic regression on a few principal components of DINOv2's keys is too simple to copy
most such errors. It is self-trained. The labels of a round combine the previous round's probe with:

- motion: the masks, and long tracks, which show slow objects and near static ones;
- appearance: the bundled LRTL network, and the attention of DINOv2's class token.

Frames are weighted by how well their masks agree with the probe, so good frames correct bad ones,
as in "Appearance-based refinement". Clear motion then overrules the probe; see `clear_motion`.

Only key frames go through DINOv2. The flow propagates the probe's masks to the frames between.
With a feature store, every frame is a key frame.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.files.images import with_aspect
from lrtl.machine.device import device
from lrtl.machine.precision import autocast, resolve_precision
from lrtl.masks.regions import keep_supported, nearby_motion, region_means
from lrtl.models.dino import load_dino
from lrtl.models.feature_encoder import INT8_STEP
from lrtl.models.inputs import network_input
from lrtl.models.object_prior import load_prior
from lrtl.models.regression import principal_components, regress
from lrtl.models.token_merging import attend_to
from lrtl.motion.independence import Evidence, motion_evidence
from lrtl.postprocess.clear_motion import FAINT, never_moves, plainly_moves
from lrtl.postprocess.step import Step
from lrtl.postprocess.temporal import carry, downweight_inconsistent, mix, smooth_along_flow
from lrtl.postprocess.window import SERIAL, Runner, Window
from lrtl.settings.stages import MergeConfig
from lrtl.settings.steps import looks_again

KEY_STRIDE = 6  # frames from one key frame to the next
DENSE_FRAMES = 24  # the first frames get twice the key frames, so that a short clip has enough
MAX_FRAMES = 300  # frames per probe, which bounds memory
MAX_STORED_FRAMES = 120  # the same with a feature store
INPUT_SIZE = (336, 602)  # DINOv2 takes frames at this area, in their own aspect ratio
ROUNDS = 10  # of self-training
FOREGROUND_WEIGHT = 2.0  # of a patch: motion has more false negatives than false positives
FEEDBACK = 2.0  # weight of the probe's logits in the next labels
MASK_EPS = 0.05  # masks are clipped this far from 0 and 1, which is a logit of 2.9
ATTENTION_SLOPE = 2.0  # logits per e-fold of attention
TYPICAL_LOGIT = 1.6  # of a patch that gets as much attention as its frame's foreground
MAX_ATTENTION_LOGIT = 2.0  # too low for attention alone to make a patch foreground
MOVING_LOGIT = 3.0  # bonus where long tracks move independently
STATIC_LOGIT = 9.0  # penalty where they move like a near static object
OBJECT_LOGITS = (-1.5, 2.5)  # the range of the bundled network's logits that counts
BLEND_EPS = 0.02  # keeps the logits of a segmenter and of the probe within 4
MOVING_FRACTION = 0.2  # a whole region counts as moving if this fraction of it moves


class Patches(NamedTuple):
    """The features of a frame in DINOv2's last block."""

    keys: Tensor  # (h, w, C) float16, of unit length
    attention: Tensor  # (h, w) log attention of the class token, averaged over heads
    objectness: Tensor = torch.zeros(())  # (h, w) logits of the bundled network, if it is used


class Refined(NamedTuple):
    """The result for F frames."""

    soft: np.ndarray  # (F, h, w) probabilities
    ruled_out: np.ndarray  # (F, h, w), see `Window`


class Probe(Step):
    """The refinement step that fits a probe to the features of DINOv2's ViT-S/14."""

    def __init__(self, config: MergeConfig) -> None:
        self.store, backbone = None, config.refinement_weights
        self.ahead: dict[int, Patches] = {}  # of the last window's lookahead, by index in the clip
        if config.features:
            from lrtl.models.feature_store import FeatureStore  # zarr is slow to import

            self.store = FeatureStore.open(config.features)
            backbone = self.store.attributes["weights_sha256"]
        if not config.features or looks_again(config):
            self.dino = load_dino("dinov2_vits14", config.refinement_weights, stride=14).to(
                device()
            )
        self.precision = resolve_precision("auto", device())
        self.prior = load_prior(config.prior_weights, backbone)

    def encode(self, index: int, frame: np.ndarray, soft: np.ndarray | None = None) -> Patches:
        """Compute the features of a clip's frame (H, W, 3) uint8; `soft` is as for `describe`."""
        if self.store:
            keys, attention = map(torch.tensor, self.store.read(index, "keys", "attention"))
            return self._patches(INT8_STEP * keys, attention[0])
        return self.describe(frame, soft, INPUT_SIZE)

    def describe(
        self, picture: np.ndarray, soft: np.ndarray | None, area: tuple[int, int]
    ) -> Patches:
        """Run DINOv2 on a picture (H, W, 3) uint8, which keeps its aspect ratio.

        Given its probabilities (h, w), similar patches of the background share their tokens.
        """
        size = with_aspect(area, picture.shape[:2], self.dino.patch)
        images = network_input([picture], size, "area").to(device())
        with autocast(images.device, self.precision):
            keys, attention = (
                self.dino.attended(images) if soft is None else attend_to(self.dino, images, soft)
            )
        return self._patches(keys[0], attention[0])

    def _patches(self, keys: Tensor, attention: Tensor) -> Patches:
        unit = F.normalize(keys.float(), dim=0).permute(1, 2, 0)  # (h, w, C)
        objectness = self.prior(keys) if self.prior else torch.zeros(attention.shape)
        return Patches(unit.half().cpu(), attention.float().log().cpu(), objectness)

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Refine the window's probabilities, in parts of bounded length."""
        longest = MAX_STORED_FRAMES if self.store else MAX_FRAMES
        parts = np.array_split(np.arange(len(window)), -(-len(window) // longest))
        known, self.ahead = self.ahead if window.start else {}, {}
        crops = (window.crop(int(part[0]), int(part[-1]) + 1) for part in parts)
        refined = [self._refine(crop, known, runner) for crop in crops]
        soft, ruled_out = map(np.concatenate, zip(*refined, strict=True))
        return replace(window, foreground=soft, ruled_out=ruled_out)

    def _refine(self, part: Window, known: dict[int, Patches], runner: Runner) -> Refined:
        """Encode the key frames that are not `known` yet, and fit one probe."""
        encode = runner.on_device(self.encode)

        def features(t: int) -> Patches:
            index = part.start + t
            return known.get(index) or encode(index, part.frames[t], part.foreground[t])

        keys = [t for t in range(len(part)) if self._is_key(part.start + t)]
        patches = dict(zip(keys, runner.map("refinement", features, keys), strict=True))
        self.ahead |= {part.start + t: patches[t] for t in keys if t >= len(part) - part.lookahead}
        refine = runner.timed("refinement", refine_by_probe)
        return refine(part.foreground, patches, [*part.forward], [*part.backward], runner)

    def _is_key(self, index: int) -> bool:
        stride = KEY_STRIDE // 2 if index < DENSE_FRAMES else KEY_STRIDE
        return bool(self.store) or index % stride == 0

    def state(self) -> dict[int, Any]:
        """Return what the next window needs."""
        return {index: [part.numpy() for part in one] for index, one in self.ahead.items()}

    def restore(self, state: dict[int, Any]) -> None:
        """Continue from a result of `state`."""
        self.ahead = {index: Patches(*map(torch.from_numpy, one)) for index, one in state.items()}


class ProbeProposals(Probe):
    """Refine the proposals as `--refine` would, and add their logits to a segmenter's.

    A mean of probabilities would leave it to colour wherever the two disagree.
    """

    def __init__(self, config: MergeConfig) -> None:
        super().__init__(config)
        self.weight = config.proposed

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Use up the window's proposals, if it has any."""
        if window.proposals is None:
            return window
        flows = [*window.forward], [*window.backward]
        soft = downweight_inconsistent(window.proposals, *flows, runner)
        soft = smooth_along_flow(soft, *flows, KEY_STRIDE - 1, runner)
        refined = super().__call__(replace(window, foreground=soft), runner)
        both = torch.tensor(np.stack([window.foreground, refined.foreground])).clamp(0, 1)
        own, other = ((both + BLEND_EPS) / (1 - both + BLEND_EPS)).log()
        soft = (2 * own.lerp(other, self.weight)).sigmoid().numpy()
        return replace(window, foreground=soft, proposals=None)

    def _is_key(self, index: int) -> bool:
        return index % (KEY_STRIDE // 2) == 0


@torch.inference_mode()
def refine_by_probe(
    soft: np.ndarray,
    patches: Mapping[int, Patches],
    forward: Sequence[np.ndarray],
    backward: Sequence[np.ndarray],
    runner: Runner = SERIAL,
) -> Refined:
    """Refine the probabilities of consecutive frames.

    Args:
        soft: (F, h, w) foreground probabilities.
        patches: of the key frames, by their index in `soft`.
        forward: F - 1 flows (2, h, w) in pixels, from each frame to the next.
        backward: F - 1 flows from the next frame to each frame.
        runner: executes the work of each frame.

    Returns:
        The probabilities are unchanged if no patch, or every patch, is foreground.
    """
    filled = (
        (one.keys, *torch.broadcast_tensors(one.attention, one.objectness))
        for one in patches.values()
    )
    keys, attention, objectness = map(torch.stack, zip(*filled, strict=True))
    given = torch.from_numpy(soft)
    masks = _resized(given[[*patches]], attention, "bilinear")
    if not masks.min() < 0.5 < masks.max():
        return Refined(soft, np.zeros_like(soft))
    own_keys = soft[[*patches]]
    each = runner.map(
        "refinement", lambda t: motion_evidence(soft[t], t, forward, backward), patches
    )
    evidence = Evidence(*map(np.stack, zip(*each, strict=True)))
    salient = (objectness > 0) | (attention.exp() > attention.exp().mean((1, 2), keepdim=True))
    not_water = _resized(salient.float(), given, "bilinear").numpy()
    moving = evidence.independent * not_water
    by_tracks = torch.tensor(MOVING_LOGIT * moving - STATIC_LOGIT * evidence.near)
    prior = masks.logit(MASK_EPS) + _resized(by_tracks, masks, "bilinear")
    tracked = _resized(torch.tensor(evidence.independent), masks, "bilinear")
    prior += confirmed_by_motion(objectness, masks, tracked)
    logits = self_train(keys, attention, masks, prior)
    probed = _resized(logits, given, "bicubic").sigmoid().numpy()

    motion = soft.copy()
    motion[[*patches]] = np.maximum(own_keys, moving)
    still = never_moves(probed, motion[[*patches]], evidence.speed, keys)
    # Moving tracks exempt a pixel. `moving` was eroded, so it is dilated here.
    still *= 1 - F.max_pool2d(torch.from_numpy(moving), 3, 1, 1).numpy()
    moves = np.stack(
        [*map(plainly_moves, probed, own_keys, evidence.speed, evidence.moving, evidence.near)]
    )
    undone = np.where(probed > own_keys, still, moves)
    of_keys = (probed + undone * (own_keys - probed)).clip(0, 1)

    both = dict(zip(patches, np.stack([of_keys, still], 1), strict=True))
    of_all, still = propagate(both, forward, backward, runner).swapaxes(0, 1)
    predicted = torch.from_numpy(of_all)
    # Where the probe is uncertain, a frame with a good mask decides.
    own = agreement(predicted, given) * given.logit(MASK_EPS)
    refined = keep_near_motion((predicted.logit() + own).sigmoid().numpy(), motion)
    return Refined(refined, still * (np.maximum(soft, refined) < FAINT))


def confirmed_by_motion(objectness: Tensor, masks: Tensor, moving: Tensor) -> Tensor:
    """Scale the bundled network's logits (n, h, w) by how far motion lets them count.

    The network completes an object of which a part moves, and does not add a parked car. It removes
    smoke and plants from the masks, but not a ball whose tracks show that it moves.

    Args:
        objectness: (n, h, w) logits of the network.
        masks, moving: (n, h, w) from 0 to 1, the foreground and the motion of long tracks.
    """

    def moves(regions: Tensor, motion: Tensor) -> Tensor:
        means = np.stack([*map(region_means, regions.numpy(), motion.numpy())])
        return (torch.from_numpy(means) / MOVING_FRACTION).clamp(max=1)

    is_object = objectness > 0
    to_add = moves(is_object, torch.maximum(masks, moving))
    to_remove = 1 - masks * moves(masks > 0.5, moving)
    return objectness.clamp(*OBJECT_LOGITS) * torch.where(is_object, to_add, to_remove)


def self_train(keys: Tensor, attention: Tensor, masks: Tensor, prior: Tensor) -> Tensor:
    """Fit the probe to noisy masks, and return its logits (n, h, w).

    Args:
        keys: (n, h, w, C) of n frames, see `Patches`.
        attention: (n, h, w), likewise.
        masks: (n, h, w) foreground, 0 to 1.
        prior: (n, h, w) logits from motion and from the bundled network.
    """
    features = principal_components(keys.flatten(0, 2).float())  # (nhw, D)
    labels, logits, quality = masks, torch.zeros_like(masks), torch.ones(())
    for _ in range(ROUNDS):
        labels = (prior + salience(attention, labels) + FEEDBACK * logits).sigmoid()
        logits = regress(features, labels, quality * (1 + (FOREGROUND_WEIGHT - 1) * labels))
        quality = agreement(logits.sigmoid(), masks)
    return logits


def salience(attention: Tensor, foreground: Tensor) -> Tensor:
    """Convert log attention (n, h, w) to logits, relative to the attention of the foreground.

    Attention sums to one in a frame, so each patch of a large object gets little of it.
    """
    typical = _per_frame(attention * foreground) / _per_frame(foreground).clamp(min=1e-6)
    return (TYPICAL_LOGIT + ATTENTION_SLOPE * (attention - typical)).clamp(max=MAX_ATTENTION_LOGIT)


def agreement(predicted: Tensor, masks: Tensor) -> Tensor:
    """Compute the squared soft IoU (n, 1, 1) of masks (n, h, w), relative to the best frame's."""
    both = _per_frame(predicted * masks)
    overlap = both / (_per_frame(predicted + masks) - both).clamp(min=1)
    return (overlap / overlap.max()).square()


def propagate(
    predicted: Mapping[int, np.ndarray],
    forward: Sequence[np.ndarray],
    backward: Sequence[np.ndarray],
    runner: Runner = SERIAL,
) -> np.ndarray:
    """Interpolate the masks of key frames along the flow to all frames (F, ..., h, w).

    Args:
        predicted: masks (..., h, w) of the key frames, by index.
        forward, backward, runner: as for `refine_by_probe`.
    """
    keys = sorted(predicted)

    def interpolate(t: int) -> np.ndarray:
        if t in predicted:
            return predicted[t]
        nearest = [key for key in keys if key < t][-1:] + [key for key in keys if key > t][:1]
        return mix([carry(predicted[key], key, t, forward, backward) for key in nearest])

    return np.stack([*runner.map("refinement", interpolate, range(len(forward) + 1))])


def keep_near_motion(predicted: np.ndarray, soft: np.ndarray) -> np.ndarray:
    """Keep the regions of masks (F, h, w) that are near motion in `soft`, or moved earlier.

    This removes a parked car that resembles the passing ones.
    """
    kept, moved = [], np.zeros_like(soft[0])
    for mask, own, near in zip(predicted, soft, nearby_motion(soft), strict=True):
        kept.append(keep_supported(mask, np.maximum(near, moved)))
        moved = keep_supported(kept[-1], np.maximum(own, moved))
    return np.stack(kept)


def _resized(maps: Tensor, like: Tensor, mode: str) -> Tensor:
    return F.interpolate(maps[:, None], like.shape[1:], mode=mode, antialias=True)[:, 0]


def _per_frame(maps: Tensor) -> Tensor:
    return maps.sum((1, 2), keepdim=True)
