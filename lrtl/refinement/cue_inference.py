"""Run a `CueRefiner` on the objects of a video. It is small, so only DINOv2 uses a GPU."""

from collections import abc
from collections.abc import Iterator
from itertools import chain
from pathlib import Path
from typing import NamedTuple

import numpy as np
import torch
from torch import Tensor
from tqdm import tqdm

from lrtl.datasets.layout import Sequence
from lrtl.machine.device import device
from lrtl.models.feature_store import FeatureStore
from lrtl.models.inputs import network_input
from lrtl.models.interface import Inputs, only
from lrtl.refinement.cue_refiner import CueRefiner
from lrtl.refinement.exemplar_cues import Appearance, exemplar_cues
from lrtl.refinement.inference import MAX_FRAMES, MIN_COVERAGE, as_components, read_objects
from lrtl.refinement.refiner import judge
from lrtl.settings.stages import NetworkConfig

STRETCHES = 5  # of an object's frames, which contribute equally many exemplars
ABSENT_LOGIT = -20.0


class Selection(NamedTuple):
    """The selector's findings on K objects in T frames."""

    errors: Tensor  # (K, T, 3, H, W), see `CueRefiner.errors`
    scores: Tensor  # (K, T), see `judge`
    exemplars: Tensor  # (T, K) bool


def predict(
    model: CueRefiner, network: NetworkConfig, inputs: Inputs, frames: abc.Sequence[int]
) -> Iterator[Tensor]:
    """Yield the refined components (1 + K, h, w) of some frames."""
    assert inputs.masks
    clips = read_clips(model, inputs.sequence, inputs.masks, network, inputs.features)
    refined = (refine_clip(model, clip, objects, inputs.adapt) for clip, objects in clips)
    return only(chain.from_iterable(refined), frames)


def read_clips(
    model: CueRefiner,
    video: Sequence,
    masks: Path,
    network: NetworkConfig,
    features: Path | None = None,
) -> Iterator[tuple[Appearance, Tensor]]:
    """Yield the frames and objects (T, K, H, W) of a video, in parts of up to `MAX_FRAMES`.

    Without the store `features`, DINOv2 encodes the frames here.
    """
    store = FeatureStore.open_for(features, video, network) if features else None

    def encode(t: int) -> list[Tensor]:
        if store:
            return [*map(torch.tensor, store.read(t, "colours", "tokens"))]
        image = network_input([video.frame(t)], network.frame_size, "area").to(device())
        return [part[0].cpu() for part in model.features(image)[:2]]

    objects = torch.from_numpy(read_objects(video, masks, network.output_size, model.objects))
    parts = np.array_split(np.arange(len(objects)), -(-len(objects) // MAX_FRAMES))
    for part in tqdm(parts, f"refine {video.name}", unit="part"):
        encoded = zip(*map(encode, part.tolist()), strict=True)
        yield Appearance.of(*map(torch.stack, encoded)), objects[part]


def refine_clip(model: CueRefiner, clip: Appearance, masks: Tensor, rounds: int = 0) -> Tensor:
    """Refine masks (T, K, H, W) to components (T, 1 + K, H, W), with `rounds` of adaptation."""
    return correct_clip(model, clip, masks, select_exemplars(model, clip, masks).exemplars, rounds)


@torch.inference_mode()
def select_exemplars(model: CueRefiner, clip: Appearance, masks: Tensor) -> Selection:
    """Score masks (T, K, H, W), and choose each object's best frames among those that show it.

    The best frames of a whole video tend to be neighbours, so each stretch has its own.
    """
    present, each = masks.amax((2, 3)) > MIN_COVERAGE, masks.transpose(0, 1)
    found, errors = present.any(0), masks.new_zeros(*each.shape[:2], 3, *each.shape[2:])
    if found.any():
        cues = exemplar_cues(clip, masks[:, found], present[:, found])
        errors[found] = model.errors(clip.colours, masks[:, found], cues)
    scores, exemplars = judge(errors, each), torch.zeros_like(present)
    quotas = [*map(len, np.array_split(range(model.exemplars), min(STRETCHES, model.exemplars)))]
    for k, shown in enumerate(present.T):
        stretches = shown.nonzero()[:, 0].tensor_split(len(quotas))
        for times, quota in zip(stretches, quotas, strict=True):
            exemplars[times[scores[k, times].argsort(descending=True)[:quota]], k] = True
    return Selection(errors, scores, exemplars)


@torch.inference_mode()
def correct_clip(
    model: CueRefiner, clip: Appearance, masks: Tensor, exemplars: Tensor, rounds: int = 0
) -> Tensor:
    """Correct masks (T, K, H, W), and return components (T, 1 + K, H, W).

    Args:
        model, clip, masks: as for `select_exemplars`.
        exemplars: (T, K) bool. An object without any is empty.
        rounds: of test-time adaptation. Each fits the cues again, to the corrected exemplars.
    """
    found, logits = exemplars.any(0), torch.full_like(masks, ABSENT_LOGIT)
    labels = masks
    for _ in range(1 + rounds if found.any() else 0):
        cues = exemplar_cues(clip, labels[:, found], exemplars[:, found])
        logits[:, found] = model.corrector(clip.colours, masks[:, found], cues)
        labels = (as_components(logits)[:, 1:] > 0.5).float()
    return as_components(logits)
