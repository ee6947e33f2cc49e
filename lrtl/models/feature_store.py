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
from lrtl.machine.precision import resolve_precision
from lrtl.models.feature_encoder import INT8_STEP, FeatureEncoder, Features
from lrtl.models.feature_updates import UpdatingEncoder
from lrtl.models.inputs import network_input
from lrtl.motion.excerpts import describe, first_frames, stored_frames
from lrtl.settings.stages import CELL, PATCH, EncodedFraction, NetworkConfig
from lrtl.settings.types import Size, require

SPAN = 32  # frames that are updated from one fully encoded frame


class FeatureStore(Store):
    """The `Features` of every frame of a sequence, as arrays with the channels last.

    The store includes the colours, so training keeps no frame in memory and decodes no JPEG.
    """

    @classmethod
    def build(cls, path: Path, shape: tuple[int, ...], attributes: dict[str, Any]) -> Self:
        """Begin or continue a store whose tokens have `shape` (frames, rows, columns, channels)."""
        frames, rows, columns, _ = shape
        grid = ["frame", "row", "column"]
        quantised = {
            "shape": shape,
            "dtype": "int8",
            "dimensions": [*grid, "channel"],
            "attributes": {"scale_factor": INT8_STEP, "_FillValue": np.iinfo(np.int8).min},
            "compressed": False,
        }
        arrays = {
            "tokens": quantised,
            "keys": quantised,
            "attention": {
                "shape": (frames, rows, columns, 1),
                "dtype": "float32",
                "dimensions": [*grid, "query"],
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
        if "features" not in network.reads:
            raise ValueError(f"{network.network} does not read features such as {path}; omit them")
        store = cls.open(path)
        store.check(sequence, **_origin(sequence, network.frame_size, network.backbone_weights))
        return store

    def check(self, sequence: Sequence, **attributes: Any) -> None:
        """Raise a ValueError unless the store is of a sequence, and has the given attributes."""
        wanted = {"content": sequence.content} | attributes
        if differing := [key for key in wanted if self.attributes.get(key) != wanted[key]]:
            key = differing[0]
            raise ValueError(
                f"{self.path} has the {key} {self.attributes.get(key)}, but {sequence.name} needs "
                f"{wanted[key]} here; pass another store, or delete it and run its rule again"
            )

    def __len__(self) -> int:
        return self.attributes["frames"]

    def write(self, frame: int, *features: np.ndarray) -> None:
        """Store the arrays (channels, height, width) of a frame, in the order of `Features`."""
        named = zip(Features._fields, features, strict=True)
        self._put((frame,), **{name: array.transpose(1, 2, 0) for name, array in named})

    def read(self, frame: int, *names: str) -> list[np.ndarray]:
        """Read the named `Features` of a frame, each as (channels, height, width)."""
        if not self.is_done(frame):
            raise ValueError(f"{self.path} has no features of frame {frame}; pass a complete store")
        return [self._read(name, (frame,)).transpose(2, 0, 1) for name in names]


def write_features(
    sequence: Path,
    out: Path,
    weights: Path,
    size: Size,
    encoded_fraction: EncodedFraction = 1.0,
    *,
    excerpts: str | None = None,
    positions: Path | None = None,
) -> None:
    """Compute the DINOv2 features of a sequence. An interrupted call resumes.

    Args:
        sequence: the prepared sequence.
        out: the store to write, `results/features/{dataset}/{sequence}/{features}.zarr`.
        weights: the pretrained weights of DINOv2's ViT-S/14.
        size: height and width in px of the backbone's input, multiples of 14.
        encoded_fraction: below 1, most frames have only this fraction of their patches encoded, or
            more where much moves. The other patches' features follow the flow.
        excerpts: COUNTxFRAMES, such as 3x0-1-5-6, to store only those frames of COUNT excerpts.
        positions: the file of `lrtl excerpts` that places them. The default is the choice `even`.
    """
    require(all(side % PATCH == 0 for side in size), "size", size, f"multiples of {PATCH} px")
    is_valid = not excerpts or encoded_fraction == 1
    require(is_valid, "encoded_fraction", encoded_fraction, "1 with --excerpts")
    video = Sequence.distinct(sequence)
    shape = (len(video.frames), size[0] // PATCH, size[1] // PATCH, FeatureEncoder(None).channels)
    attributes = _origin(video, size, weights) | {"version": lrtl.__version__} | video.skipped
    # An unfinished store of another precision is begun again.
    attributes["precision"] = resolve_precision("auto", device())
    if encoded_fraction < 1:
        attributes["encoded_fraction"] = encoded_fraction
    starts = first_frames(video, excerpts, positions)
    store = FeatureStore.build(out, shape, attributes | describe(excerpts, starts, positions))
    frames = stored_frames(len(video.frames), excerpts, starts)
    _fill(store, video, frames, FeatureEncoder(weights), size, encoded_fraction)
    store.finish()  # the backbone is freed by now


@torch.inference_mode()
def _fill(
    store: FeatureStore,
    video: Sequence,
    frames: list[int],
    encoder: FeatureEncoder,
    size: Size,
    fraction: float,
) -> None:
    """Encode each unfinished span from its first frame, so that resuming changes no feature."""
    length = SPAN if fraction < 1 else 1
    spans = [frames[first : first + length] for first in range(0, len(frames), length)]
    spans = [span for span in spans if not all(map(store.is_done, span))]
    with tqdm(total=sum(map(len, spans)), desc=f"features {video.name}", unit="frame") as bar:
        for span in spans:
            encode = UpdatingEncoder(encoder, fraction) if fraction < 1 else encoder
            for frame in span:
                image = network_input([video.frame(frame)], size, "area").to(device())
                store.write(frame, *(part[0].cpu().numpy() for part in encode(image)))
                bar.update()


def _origin(sequence: Sequence, size: Size, weights: Path | None) -> dict[str, Any]:
    """Collect the attributes that determine a store's content."""
    return {
        "content": sequence.content,
        "weights_sha256": checked_sha256(weights),
        "height": size[0],
        "width": size[1],
        "layout": [*Features._fields],
    }
