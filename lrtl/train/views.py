"""Augmented views of pseudo-labelled frames, for a network on frozen features.

Stored features cannot be cropped or recoloured, so a fixed set of views is encoded before training.
They show what the videos lack: close-ups, small objects, upright frames, and grey, dim or blurred
pictures. A view has no motion, so only its pseudo-label counts.
"""

from pathlib import Path

import cv2
import numpy as np
import torch
from tqdm import tqdm

from lrtl.datasets.layout import Sequence
from lrtl.files.images import read_mask, resize_frame
from lrtl.machine.device import device
from lrtl.models.feature_encoder import FeatureEncoder
from lrtl.models.inputs import network_input
from lrtl.models.interface import Batch
from lrtl.settings.stages import NetworkConfig

VIEWS_PER_VIDEO, MAX_VIEWS = 32, 2048  # a view of 20 x 36 patches takes 0.4 MB
VIEWS_PER_STEP = 12
# The probability of each kind of view, and of each defect.
UPRIGHT, CLOSE_UP, DISTANT = 0.25, 0.5, 0.25
GREY, DIM, BLURRED = 0.3, 0.25, 0.4
CLOSE_UP_SIDE = (1.0, 3.0)  # square root of a close-up's area, relative to that of the foreground
DISTANT_SIDE, OTHER_SIDE = (1.3, 3.0), (0.3, 1.0)  # the same, relative to that of the frame
MIN_SIDE = 0.15  # of the frame; smaller crops show no detail
PADDING = ("wrap", "symmetric")  # of rows and columns; mirrored rows would look like reflections
STREAM = 2  # tells the random numbers of views from those of quads


class Views:
    """The encoded views of some videos.

    Args:
        videos: the prepared sequences.
        targets: for each, the folders of its pseudo-labels, which are averaged.
        network: it decides the size of the views, and their encoder.
        seed: of the choice of views.
    """

    def __init__(
        self, videos: list[Sequence], targets: list[list[Path]], network: NetworkConfig, seed: int
    ) -> None:
        self.network, self.encoder = network, FeatureEncoder(network.backbone_weights)
        self.views = []
        for index in tqdm(range(min(VIEWS_PER_VIDEO * len(videos), MAX_VIEWS)), "views"):
            rng, own = np.random.default_rng([seed, index, STREAM]), index % len(videos)
            self.views.append(self._encode(rng, videos[own], targets[own]))

    def batch(self, seed: int, step: int) -> Batch:
        """Draw `view_frames`, `view_keys` and `view_targets`, in the shapes of `Quads.batch`."""
        rng = np.random.default_rng([seed, step, STREAM, 1])
        drawn = [self.views[index] for index in rng.integers(len(self.views), size=VIEWS_PER_STEP)]
        return {name: np.stack([view[name] for view in drawn]) for name in drawn[0]}

    @torch.inference_mode()
    def _encode(self, rng: np.random.Generator, video: Sequence, targets: list[Path]) -> Batch:
        t, order = int(rng.integers(len(video.frames))), -1 if rng.random() < UPRIGHT else 1
        masks = [read_mask(folder / f"{video.frames[t]}.png", video.size) > 0 for folder in targets]
        (height, width), label = self.network.frame_size[::order], np.uint8(255 * np.mean(masks, 0))
        view = resize_frame(
            crop(rng, np.dstack([video.frame(t), label]), height / width), (height, width)
        )
        image = network_input([degrade(rng, view[..., :3])], (height, width), "area")
        features, (rows, columns) = (
            self.encoder(image.to(device())),
            self.network.output_size[::order],
        )
        parts = {
            "view_frames": features.colours[0].cpu().numpy(),
            "view_keys": features.keys[0].cpu().numpy(),
            "view_targets": resize_frame(view[..., 3], (rows, columns)),
        }
        # An upright view is transposed after its encoding, so that it fits in a batch.
        return {name: x.swapaxes(-1, -2) if order < 0 else x for name, x in parts.items()}


def crop(rng: np.random.Generator, image: np.ndarray, aspect: float) -> np.ndarray:
    """Crop RGB and a label (H, W, 4) at random, to a height of `aspect` times the width.

    A crop that is larger than the image is filled with copies of it.
    """
    size, inside, kind = np.array(image.shape[:2]), np.argwhere(image[..., 3] > 127), rng.random()
    whole, centre = np.sqrt(size.prod()), rng.random(2) * size
    if kind < CLOSE_UP and len(inside):
        side = np.clip(
            len(inside) ** 0.5 * _log_uniform(rng, CLOSE_UP_SIDE), MIN_SIDE * whole, whole
        )
        centre = inside[rng.integers(len(inside), size=2).min()]  # more often a head than feet
    else:
        side = whole * _log_uniform(rng, DISTANT_SIDE if kind > 1 - DISTANT else OTHER_SIDE)
    sides = np.ceil(side * aspect ** np.array([0.5, -0.5])).astype(int)
    first = np.clip(centre - sides / 2, *np.sort([0 * size, size - sides], 0)).astype(int)
    rows, columns = (
        np.pad(np.arange(length), extent, mode)[extent + start :][:extent]
        for length, start, extent, mode in zip(size, first, sides, PADDING, strict=True)
    )
    return np.ascontiguousarray(image[rows][:, columns[:: rng.choice([-1, 1])]])


def degrade(rng: np.random.Generator, picture: np.ndarray) -> np.ndarray:
    """Make a picture (H, W, 3) uint8 grey, dim and noisy, or small and compressed, at random."""
    scale = rng.uniform(0.3, 0.7) if rng.random() < BLURRED else 1.0
    colours = cv2.resize(picture, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA) / 255
    colours *= rng.uniform(0.85, 1.15, 3)
    if rng.random() < GREY:
        colours[:] = colours.mean(2, keepdims=True)
    if rng.random() < DIM:
        colours = rng.uniform(0.2, 0.7) * colours ** rng.uniform(1, 1.8)
        colours += rng.normal(0, rng.uniform(0, 0.02), (*colours.shape[:2], 1))
    quality = [cv2.IMWRITE_JPEG_QUALITY, int(rng.integers(40, 96))]
    data = cv2.imencode(".jpg", (255 * colours.clip(0, 1)).astype(np.uint8), quality)[1]
    return np.asarray(cv2.imdecode(data, cv2.IMREAD_COLOR))


def _log_uniform(rng: np.random.Generator, ends: tuple[float, float]) -> float:
    low, high = np.log(ends).tolist()
    return float(np.exp(rng.uniform(low, high)))
