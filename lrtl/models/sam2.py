"""SAM 2.1 (Ravi et al. 2024), one object and one image at a time.

The layers are those of `transformers`. Its inference session keeps every frame, so this module
leaves the memory bank to the caller. SAM 2.1 was trained on masks that people annotated.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.files.weights import load_weights
from lrtl.machine.guest import private_random
from lrtl.machine.packages import TRANSFORMERS, optional
from lrtl.machine.precision import autocast, resolve_precision
from lrtl.models.inputs import RGB_MEAN, RGB_STD

WEIGHTS = "sam2.1_hiera_tiny.safetensors"
INSTALL = f"SAM 2.1 needs the extra sam2; run: {TRANSFORMERS.install}"
MASK_LOGIT = 6.0  # magnitude of a mask prompt
MEAN, DEVIATION = np.array([RGB_MEAN, RGB_STD], np.float32)


class Features(NamedTuple):
    """An encoded image of side S."""

    fine: list[Tensor]  # (1, C, S/4, S/4) and (1, C, S/8, S/8)
    tokens: Tensor  # (n, 1, C), n = (S/16)^2
    positions: Tensor  # (n, 1, C)


class Prediction(NamedTuple):
    """An object in an image."""

    logits: Tensor  # (S/4, S/4) float32
    quality: Tensor  # (), the model's estimate of the mask's IoU
    presence: Tensor  # (), a logit; below 0 the object is not in the image
    pointer: Tensor  # (C,), which identifies the object


class Memory(NamedTuple):
    """An encoded prediction, which later images attend to."""

    tokens: Tensor  # (n, 1, M)
    positions: Tensor  # (n, 1, M)
    pointer: Tensor


def build_model(side: int) -> Any:
    """Build SAM 2.1 with the Hiera-T encoder and random weights, for inputs of a side."""
    library = optional("transformers", INSTALL)
    config = library.Sam2VideoConfig()
    config.image_size = config.prompt_encoder_config.image_size = side
    config.vision_config.backbone_config.image_size = [side, side]
    config.vision_config.backbone_feature_sizes = [[side // stride] * 2 for stride in (4, 8, 16)]
    config.memory_attention_rope_feat_sizes = [side // 16] * 2
    return library.Sam2VideoModel(config).eval().requires_grad_(False)


@private_random()
def load_sam2(weights: Path | None, side: int, device: torch.device) -> Sam2:
    """Load the pretrained model for square inputs whose side is a multiple of 32."""
    model = load_weights(build_model(side), weights, "sam2", WEIGHTS).to(device)
    return Sam2(model, resolve_precision("auto", device))


class Sam2:
    """The four operations of SAM 2.1: encode, prompt, remember and follow."""

    def __init__(self, model: Any, precision: str) -> None:
        self.model, self.precision, self.side = model, precision, model.image_size
        self.device = model.no_memory_embedding.device
        self.image_positions = model.get_image_wide_positional_embeddings()

    @torch.inference_mode()
    def encode(self, image: np.ndarray) -> Features:
        """Encode an RGB image (S, S, 3) uint8."""
        pixels = torch.from_numpy((image - MEAN) / DEVIATION).permute(2, 0, 1)[None]
        with autocast(self.device, self.precision):
            output = self.model.get_image_features(pixels.to(self.device), return_dict=True)
        *fine, tokens = output.fpn_hidden_states
        return Features([*map(_as_image, fine)], tokens, output.fpn_position_encoding[-1])

    @torch.inference_mode()
    def prompt(
        self, features: Features, mask: np.ndarray, points: np.ndarray, centre: np.ndarray
    ) -> list[Prediction]:
        """Propose five masks for the object of a rough mask (S, S) bool.

        The first is prompted by that mask, and copies its errors. The second is prompted by some
        points (N, 2) as (x, y), and may leave out parts. Both get the bounding box too. The other
        three are prompted by one point (1, 2) alone.
        """
        rows, columns = (np.flatnonzero(mask.any(axis)) for axis in (1, 0))
        box = torch.tensor([[[columns[0], rows[0], columns[-1], rows[-1]]]]).float().to(self.device)
        shares = F.avg_pool2d(torch.from_numpy(mask).float()[None, None], 4)
        logits = shares.logit(1e-6).clamp(-MASK_LOGIT, MASK_LOGIT).to(self.device)
        inside, single = (
            torch.from_numpy(one).float()[None, None].to(self.device) for one in (points, centre)
        )
        tokens = features.tokens + self.model.no_memory_embedding
        prompts = (None, box, logits), (inside, box, None), (single, None, None)
        batches = (self._decode(features, tokens, *prompt) for prompt in prompts)
        return [Prediction(*parts) for batch in batches for parts in zip(*batch, strict=True)]

    @torch.inference_mode()
    def remember(self, features: Features, prediction: Prediction, prompted: bool) -> Memory:
        """Encode a prediction in which the object is present."""
        config = self.model.config
        logits = F.interpolate(prediction.logits[None, None], scale_factor=4, mode="bilinear")
        mask = (logits > 0).float() if prompted else logits.sigmoid()
        mask = mask * config.sigmoid_scale_for_mem_enc + config.sigmoid_bias_for_mem_enc
        with autocast(self.device, self.precision):
            encoded = self.model.memory_encoder(_as_image(features.tokens), mask)
        tokens, positions = (part.flatten(2).permute(2, 0, 1) for part in encoded)
        return Memory(tokens, positions, prediction.pointer)

    @torch.inference_mode()
    def follow(
        self, features: Features, prompts: Sequence[Memory], recent: Sequence[Memory]
    ) -> Prediction:
        """Segment an object from the memories of prompted images and of up to 6 recent ones.

        Args:
            features: of the image.
            prompts: at least one. Each counts as just older than all of `recent`.
            recent: the latest first.
        """
        model, memories = self.model, [*prompts, *recent]
        slots = [-1] * len(prompts) + [*range(len(recent))]
        times = model.memory_temporal_positional_encoding
        ages = [len(recent) + 1] * len(prompts) + [*range(1, len(recent) + 1)]
        pointers = torch.stack([one.pointer for one in memories]).view(-1, 1, model.mem_dim)
        positions = [one.positions + times[slot] for one, slot in zip(memories, slots, strict=True)]
        with autocast(self.device, self.precision):
            tokens = model.memory_attention(  # by position, because one name is misspelt
                features.tokens,
                torch.cat([*(one.tokens for one in memories), pointers]),
                features.positions,
                torch.cat([*positions, self._pointer_times(ages)]),
                num_object_pointer_tokens=len(pointers),
            )
        batch = self._decode(features, tokens.reshape(features.tokens.shape))
        best = batch.quality.argmax(0, keepdim=True)
        return Prediction(*(part[best][0] for part in batch))

    def pack(self, memory: Memory) -> list[tuple[str, np.ndarray]]:
        """Convert a memory to float32 arrays without loss, each with the name of its type."""
        return [(str(t.dtype).removeprefix("torch."), t.float().cpu().numpy()) for t in memory]

    def unpack(self, packed: Sequence[tuple[str, np.ndarray]]) -> Memory:
        """Convert a result of `pack` back."""
        parts = (
            torch.tensor(array).to(self.device, getattr(torch, kind)) for kind, array in packed
        )
        return Memory(*parts)

    def _pointer_times(self, ages: list[int]) -> Tensor:
        """Encode the ages in frames of object pointers, each of which is several tokens."""
        model, half = self.model, self.model.hidden_dim // 2
        times = torch.tensor(ages) / (model.config.max_object_pointers_in_encoder - 1)
        angles = times[:, None] / 10_000 ** (2 * (torch.arange(half) // 2) / half)
        waves = torch.cat([angles.sin(), angles.cos()], 1).to(self.device)
        encoded = model.temporal_positional_encoding_projection_layer(waves)
        return encoded.repeat_interleave(model.hidden_dim // model.mem_dim, 0)[:, None]

    def _decode(
        self,
        features: Features,
        tokens: Tensor,
        points: Tensor | None = None,
        box: Tensor | None = None,
        mask: Tensor | None = None,
    ) -> Prediction:
        """Run the mask decoder. The result is a batch of three, or of one if there is a box."""
        labels = None if points is None else torch.ones_like(points[..., 0], dtype=torch.int)
        if box is None and points is None:  # the model expects one padding point
            points = torch.zeros(1, 1, 1, 2, device=self.device)
            labels = torch.full((1, 1, 1), -1, device=self.device)
        with autocast(self.device, self.precision):
            sparse, dense = self.model.prompt_encoder(points, labels, box, mask)
            masks, qualities, outputs, presence = self.model.mask_decoder(
                image_embeddings=_as_image(tokens),
                image_positional_embeddings=self.image_positions,
                sparse_prompt_embeddings=sparse,
                dense_prompt_embeddings=dense,
                multimask_output=box is None,
                high_resolution_features=features.fine,
            )
            pointers = self.model.object_pointer_proj(outputs[0, 0])
        parts = masks[0, 0], qualities[0, 0], presence[0, 0].expand(len(pointers)), pointers
        return Prediction(*(part.float() for part in parts))


def _as_image(tokens: Tensor) -> Tensor:
    """Arrange the tokens (n, 1, C) of a square image as (1, C, side, side)."""
    side = round(len(tokens) ** 0.5)
    return tokens.permute(1, 2, 0).unflatten(2, (side, side))
