"""The frozen DINOv2 features of a sequence, computed once into a Zarr store."""

from pathlib import Path
from typing import Any, Self

import numpy as np
import torch
from tqdm import tqdm

import lrtl
from lrtl.datasets.layout import Sequence
from lrtl.files.sources import checked_sha256
from lrtl.files.store import Store
from lrtl.machine.device import device
from lrtl.models.dino_decoder import TOKEN_SCALE, FeatureEncoder
from lrtl.models.inputs import network_input
from lrtl.settings.methods import READ_FEATURES
from lrtl.settings.stages import CELL, PATCH, NetworkConfig
from lrtl.settings.types import Size, require


class FeatureStore(Store):
    """The input of `DinoDecoder` for every frame of a sequence.

    `tokens` (frame, row, column, channel) int8 holds the backbone's output in units of
    `scale_factor`. `colours` (frame, y, x, rgb) uint8 holds the frame at eight pixels per patch,
    so training keeps no frame in memory and decodes no JPEG.
    """

    @classmethod
    def build(cls, path: Path, shape: tuple[int, ...], attributes: dict[str, Any]) -> Self:
        """Begin or continue a store whose tokens have `shape` (frames, rows, columns, channels)."""
        frames, rows, columns, _ = shape
        arrays = {
            "tokens": {
                "shape": shape,
                "dtype": "int8",
                "dimensions": ["frame", "row", "column", "channel"],
                "attributes": {"scale_factor": TOKEN_SCALE},
                "compressed": False,
            },
            "colours": {
                "shape": (frames, CELL * rows, CELL * columns, 3),
                "dtype": "uint8",
                "dimensions": ["frame", "y", "x", "rgb"],
                "compressed": False,
            },
        }
        return cls._build(path, arrays, {"frame": frames}, attributes | {"frames": frames})

    @classmethod
    def open_for(cls, path: Path, sequence: Sequence, network: NetworkConfig) -> Self:
        """Open a store, and check that it holds a network's input for a sequence.

        Raises:
            ValueError: it was computed from other frames or weights, or at another size.
        """
        if network.network not in READ_FEATURES:
            raise ValueError(f"{network.network} does not read features such as {path}; omit them")
        store = cls.open(path)
        wanted = _origin(sequence, network.frame_size, network.backbone_weights)
        if differing := [key for key in wanted if store.attributes.get(key) != wanted[key]]:
            raise ValueError(
                f"{path} does not fit {sequence.name} and the network, as its {differing[0]} "
                "differs; delete the store and run its rule again"
            )
        return store

    def __len__(self) -> int:
        return self.attributes["frames"]

    def write(self, frame: int, colours: np.ndarray, tokens: np.ndarray) -> None:
        """Store the colours (3, 8h, 8w) uint8 and the tokens (C, h, w) int8 of a frame."""
        self._put((frame,), colours=colours.transpose(1, 2, 0), tokens=tokens.transpose(1, 2, 0))

    def read(self, frame: int) -> tuple[np.ndarray, np.ndarray]:
        """Read the colours (3, 8h, 8w) uint8 and the tokens (C, h, w) int8 of a frame."""
        colours, tokens = (self._read(name, (frame,)) for name in ("colours", "tokens"))
        return colours.transpose(2, 0, 1), tokens.transpose(2, 0, 1)


def write_features(sequence: Path, out: Path, weights: Path, size: Size) -> None:
    """Compute the DINOv2 features of a sequence. An interrupted call resumes.

    Args:
        sequence: the prepared sequence.
        out: the store to write, `results/features/{dataset}/{sequence}/{features}.zarr`.
        weights: the pretrained weights of DINOv2's ViT-S/14.
        size: height and width in px of the backbone's input, multiples of 14.
    """
    require(all(side % PATCH == 0 for side in size), "size", size, f"multiples of {PATCH} px")
    video, encoder = Sequence.open(sequence), FeatureEncoder(weights)
    shape = (len(video.frames), size[0] // PATCH, size[1] // PATCH, encoder.channels)
    attributes = _origin(video, size, weights) | {"version": lrtl.__version__}
    store = FeatureStore.build(out, shape, attributes)
    missing = [frame for frame in range(shape[0]) if not store.is_done(frame)]
    with torch.inference_mode():
        for frame in tqdm(missing, f"features {video.name}", unit="frame"):
            image = network_input([video.frame(frame)], size, "area").to(device())
            store.write(frame, *(part[0].cpu().numpy() for part in encoder(image)))
    store.finish()


def _origin(sequence: Sequence, size: Size, weights: Path | None) -> dict[str, Any]:
    """Collect the attributes that determine a store's content."""
    return {
        "content": sequence.content,
        "weights_sha256": checked_sha256(weights),
        "height": size[0],
        "width": size[1],
    }
