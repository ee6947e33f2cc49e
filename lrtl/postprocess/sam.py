"""Redraw masks with Segment Anything (Kirillov et al. 2023).

As in "Appearance-based refinement" (Xie et al. 2024), each region of a mask is prompted separately,
with a grid of points and with the region itself. Unlike the other networks here, SAM was trained on
masks that human annotators drew or checked.
"""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from PIL import Image
from torch import Tensor

from lrtl.files.weights import load_weights
from lrtl.machine.device import device
from lrtl.machine.guest import private_random
from lrtl.machine.packages import optional
from lrtl.masks.regions import find_regions
from lrtl.models.backbones import TRANSFORMERS
from lrtl.models.inputs import RGB_MEAN, RGB_STD
from lrtl.postprocess.boundaries import LearnedBoundaries
from lrtl.postprocess.window import Runner, Window
from lrtl.settings.methods import OUTLINES
from lrtl.settings.stages import MergeConfig

SIDE, PROMPT_SIDE = 1024, 256  # pixels of the square input image and of a mask prompt
MEAN, DEVIATION = np.array([RGB_MEAN, RGB_STD], np.float32)
POINTS = 10  # approximate number of point prompts in a region
INSET = 2  # minimum distance in pixels of a point prompt from the region's boundary
MAX_LOGIT = 6.0  # magnitude of a mask prompt
MIN_AREA = 0.001  # fraction of the frame; smaller regions are not prompted
HUGE = {
    "hidden_size": 1280,
    "num_hidden_layers": 32,
    "num_attention_heads": 16,
    "global_attn_indexes": [7, 15, 23, 31],
}
VISION: dict[str, dict] = {"sam": HUGE, "sam_base": {}, "sam_hq": HUGE}
TIED = ("shared_image_embedding", "prompt_encoder.shared_embedding")  # files may have one of them


class Sam:
    """A pretrained SAM variant, named by a key of `VISION`."""

    def __init__(self, name: str, weights: Path | None) -> None:
        library = optional("transformers", TRANSFORMERS)
        kind = "SamHQ" if name == "sam_hq" else "Sam"
        vision = VISION[name]
        # SAM-HQ's decoder also takes features of the encoder.
        decoder = {"vit_dim": vision["hidden_size"]} if kind == "SamHQ" else {}
        config = getattr(library, f"{kind}Config")(
            vision_config=vision, mask_decoder_config=decoder
        )
        model = getattr(library, f"{kind}Model")(config)
        self.model = load_weights(model, weights, name, OUTLINES[name].weights, _tied).to(device())

    @torch.inference_mode()
    def redraw(self, frame: np.ndarray, mask: np.ndarray) -> np.ndarray:
        """Prompt with each region of a mask (H, W) bool, and return the union of the results."""
        regions, areas = find_regions(mask, MIN_AREA)
        drawn = np.zeros_like(mask)
        if not len(areas):
            return drawn
        size = scaled_size(frame.shape[:2])
        embedded = self.model.get_image_embeddings(image_input(frame).to(device()))
        # SAM-HQ returns the features of its first layers too.
        parts = embedded if isinstance(embedded, tuple) else (embedded,)
        embeddings = dict(zip(("image_embeddings", "intermediate_embeddings"), parts, strict=False))
        for region in range(1, len(areas) + 1):
            inside = regions == region
            points = torch.from_numpy(point_prompts(inside) * (size[1] / frame.shape[1]))
            output = self.model(
                **embeddings,
                input_points=points.float()[None, None].to(device()),
                input_labels=torch.ones(1, 1, len(points), dtype=torch.int, device=device()),
                input_masks=mask_prompt(inside).to(device()),
                multimask_output=False,
            )
            drawn |= upsample_logits(output.pred_masks[:, 0].float().cpu(), frame.shape[:2]) > 0
        return drawn


def _tied(state: dict[str, Any]) -> dict[str, Any]:
    """Copy the positional embedding of a state dict to both of its names."""
    first, second = (f"{name}.positional_embedding" for name in TIED)
    tensor = state.get(first, state.get(second))
    return state if tensor is None else state | {first: tensor, second: tensor}


def scaled_size(size: tuple[int, int]) -> tuple[int, int]:
    """Scale a frame size (H, W) so that its longer side is `SIDE`."""
    height, width = (int(side * SIDE / max(size) + 0.5) for side in size)
    return height, width


def image_input(frame: np.ndarray) -> Tensor:
    """Scale, normalise and zero-pad a frame (H, W, 3) uint8 to (1, 3, SIDE, SIDE)."""
    height, width = scaled_size(frame.shape[:2])
    resized = np.array(Image.fromarray(frame).resize((width, height), Image.Resampling.BILINEAR))
    normal = torch.from_numpy((resized - MEAN) / DEVIATION)
    return F.pad(normal.permute(2, 0, 1)[None], (0, SIDE - width, 0, SIDE - height))


def mask_prompt(region: np.ndarray) -> Tensor:
    """Convert a region (H, W) bool to logits (1, 1, PROMPT_SIDE, PROMPT_SIDE)."""
    height, width = (round(side * PROMPT_SIDE / SIDE) for side in scaled_size(region.shape))
    square = np.zeros((PROMPT_SIDE, PROMPT_SIDE), np.float32)
    small = cv2.resize(region.astype(np.float32), (width, height), interpolation=cv2.INTER_AREA)
    square[:height, :width] = small
    return torch.from_numpy(square)[None, None].logit(1e-6).clamp(-MAX_LOGIT, MAX_LOGIT)


def point_prompts(region: np.ndarray) -> np.ndarray:
    """Place a grid of about `POINTS` points (N, 2) as (x, y) in a region (H, W) bool; N >= 1."""
    rows, columns = np.nonzero(region)
    step = max(np.sqrt(len(rows) / POINTS), 1)
    depth = cv2.distanceTransform(np.pad(region, 1).astype(np.uint8), cv2.DIST_L2, 5)[1:-1, 1:-1]
    centre = np.array([columns.mean(), rows.mean()])
    ends = np.array(region.shape[::-1])
    x, y = (np.arange(c % step, end - 0.5, step) for c, end in zip(centre, ends, strict=True))
    grid = np.stack(np.meshgrid(x, y), -1).reshape(-1, 2)
    column, row = grid.round().astype(int).T
    kept = grid[depth[row, column] > INSET]
    return kept if len(kept) else np.argwhere(depth == depth.max())[:1, ::-1].astype(float)


def upsample_logits(logits: Tensor, size: tuple[int, int]) -> np.ndarray:
    """Upsample SAM's logits (1, 1, h, w) to `size` = (H, W), without the padding."""
    height, width = scaled_size(size)
    square = F.interpolate(logits, (SIDE, SIDE), mode="bilinear")
    return F.interpolate(square[..., :height, :width], size, mode="bilinear")[0, 0].numpy()


class SamBoundaries(LearnedBoundaries):
    """Redraw the masks of `LearnedBoundaries` with Segment Anything."""

    needs_flow = True  # for masks that are good enough as prompts

    @private_random()
    def __init__(self, config: MergeConfig) -> None:
        super().__init__(config)
        self.sam = Sam(config.outlines, config.outline_weights)

    def draw(self, window: Window, runner: Runner) -> Iterator[np.ndarray]:
        """Yield the binary mask of each frame."""
        for soft, frame in zip(super().draw(window, runner), window.frames, strict=False):
            with runner.all_cores():
                mask = runner.timed("sam", self.sam.redraw)(frame, soft > 0.5)
            yield mask.astype(np.float32)
