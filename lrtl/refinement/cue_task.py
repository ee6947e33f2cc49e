"""Training samples and the objective of `CueRefiner`.

DINOv2 encodes a fixed pool of synthetic clips once. Each step corrupts the masks of one anew.
"""

from functools import lru_cache

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.losses import foreground_loss
from lrtl.models.feature_encoder import FeatureEncoder
from lrtl.models.inputs import network_input
from lrtl.models.interface import Batch, Forward, Task
from lrtl.refinement.cue_refiner import OBJECTS
from lrtl.refinement.exemplar_cues import Appearance, exemplar_cues
from lrtl.refinement.losses import selection_loss
from lrtl.refinement.mistakes import with_mistakes
from lrtl.settings.stages import NetworkConfig
from lrtl.synthetic.videos.scene import draw_video

POOL = 56  # clips
TIMES = np.array([0.0, 4, 8, 12, -4, -8])  # of a clip's frames
EXEMPLARS = 3  # of those frames
MAX_OBJECTS = 3  # of a clip
AREA = (0.01, 0.35)  # range of the fraction of a clip that its objects cover
RANK_NOISE = 0.15  # IoU; the corrector must tolerate the selector's mistakes

_encoder = lru_cache(maxsize=1)(FeatureEncoder)


@lru_cache(maxsize=POOL)
def pooled_clip(seed: int, index: int, network: NetworkConfig) -> tuple[Appearance, Tensor]:
    """Render and encode a clip. Its ground truth (T, K, 4h, 4w) ends with an empty object."""
    rng = np.random.default_rng([seed, index, 3])
    while True:
        video = draw_video(rng, network.input_size, TIMES)
        numbers = np.setdiff1d(video.ids, 0).astype(int)
        if len(numbers) <= MAX_OBJECTS and AREA[0] < np.mean(video.ids > 0) < AREA[1]:
            break
    frames = network_input(video.frames, network.frame_size, "area")
    truth = torch.from_numpy(video.ids[:, None] == np.append(numbers, -1)[:, None, None]).float()
    features = _encoder(network.backbone_weights)(frames)
    return Appearance.of(features.colours, features.tokens), F.avg_pool2d(truth, 2)


def draw_cues(seed: int, step: int, network: NetworkConfig) -> Batch:
    """Corrupt the masks of a clip, choose exemplars by the ground truth, and compute the cues."""
    rng = np.random.default_rng([seed, step])
    clip, truth = pooled_clip(seed, step % POOL, network)
    masks = torch.zeros_like(truth)
    while masks.max() <= 0.5:
        masks = torch.from_numpy(with_mistakes(rng, truth.numpy()))
    found = masks.amax((0, 2, 3)) > 0.5
    masks, truth = masks[:, found], truth[:, found]
    present = masks.amax((2, 3)) > 0.5
    overlap = masks.minimum(truth).sum((2, 3)) / (masks.maximum(truth).sum((2, 3)) + 1)
    ranks = overlap + torch.from_numpy(rng.normal(0, RANK_NOISE, overlap.shape)) + 10 * present
    exemplars = present & (ranks >= ranks.topk(EXEMPLARS, 0).values[-1])
    batch = {
        "colours": clip.colours,
        "masks": masks,
        "of_all": exemplar_cues(clip, masks, present),
        "of_exemplars": exemplar_cues(clip, masks, exemplars),
        "truth": truth,
    }
    return {name: values.numpy() for name, values in batch.items()}


def cue_objective(forward: Forward, batch: dict[str, Tensor], _step: int) -> dict[str, Tensor]:
    """Compute the selector's loss, Eq. 4, and a loss of the corrector's masks."""
    masks, truth = batch["masks"], batch["truth"]
    errors, logits = forward(batch["colours"], masks, batch["of_all"], batch["of_exemplars"])
    selection = selection_loss(errors.float(), masks.transpose(0, 1), truth.transpose(0, 1))
    logits, truth = logits.float().flatten(0, 1), truth.flatten(0, 1)
    both = torch.stack([torch.zeros_like(logits), logits], 1)
    correction = foreground_loss(both, truth, torch.ones_like(truth))
    return {"loss": selection + correction, "selection": selection, "correction": correction}


TASK = Task(draw_cues, cue_objective, OBJECTS + 1)
