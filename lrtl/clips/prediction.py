"""Apply a trained network to frames, without their motion.

Motion decides what is foreground during training only. A component's share is the fraction of its
pixels that became foreground, averaged over the training sequences. In a new frame, a pixel is
foreground where its soft masks, weighted by these shares, add up to more than a half.
"""

import hashlib
import logging
from collections.abc import Iterator
from functools import cached_property
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import torch
import torch.nn.functional as F
import yaml
from torch import nn
from tqdm import tqdm

from lrtl.clips.qualities import Options
from lrtl.datasets.clips import NAME
from lrtl.datasets.layout import write_sequence
from lrtl.figures.overlays import draw_foreground, overlay_line
from lrtl.files.images import encode_jpeg, write_mask
from lrtl.files.whole import sha256_of
from lrtl.inference.components import BATCH, soft_masks
from lrtl.inference.runs import CONFIG, WEIGHTS, folder_of, load_run
from lrtl.masks.shares import find_shares, read_shares
from lrtl.media.decoding import decode, frame_names
from lrtl.media.paths import mask_file, name_of
from lrtl.motion.flow import estimate_flow
from lrtl.settings.stages import FlowConfig, NetworkConfig

logger = logging.getLogger(__name__)


class Predictor:
    """The network of a run, and the share of each component in the foreground.

    Raises:
        ValueError: the run is not finished, or is damaged.
    """

    def __init__(self, run: Path, backbone_weights: Path | None = None) -> None:
        self.run = folder_of(run)
        backbone_weights = backbone_weights or _backbone_of(self.run)
        self.model, self.network = load_run(self.run / WEIGHTS, backbone_weights)
        self.shares_file = find_shares(self.run)
        self.shares = read_shares(self.shares_file, self.network.components, self.run / WEIGHTS)

    @cached_property
    def checksum(self) -> str:
        """The hash of the files that decide the masks."""
        files = self.run / WEIGHTS, self.run / CONFIG, self.shares_file
        lines = "".join(f"{sha256_of(path)}  {path.name}\n" for path in files)
        return hashlib.sha256(lines.encode(errors="surrogateescape")).hexdigest()

    def model_for(self, clip: Path, steps: int) -> nn.Module:
        """Return the network after `steps` of test-time adaptation to the flow of a clip."""
        if not steps or len([*islice(decode(clip, logger.debug), 2)]) < 2:
            return self.model
        from lrtl.train.segmenter import adapted  # only adaptation needs training code

        with TemporaryDirectory() as folder:
            sequence, flow = Path(folder) / "sequence", Path(folder) / "flow.zarr"
            frames = enumerate(map(encode_jpeg, decode(clip, logger.debug)))
            write_sequence(
                sequence, NAME, name_of(clip), ((f"{t:05d}", f) for t, f in frames), [], {}
            )
            estimate_flow(sequence, flow, FlowConfig(**Options().settings["flow"]))
            return adapted(self.run / WEIGHTS, self.network, sequence, flow, steps)


def foreground(
    model: nn.Module, frames: list[np.ndarray], network: NetworkConfig, shares: np.ndarray
) -> np.ndarray:
    """Predict the foreground (B, H, W) bool of frames (H, W, 3) uint8, given the shares (K,)."""
    soft = soft_masks(model, frames, network) * torch.from_numpy(shares)[:, None, None]
    large = F.interpolate(soft.sum(1, keepdim=True), frames[0].shape[:2], mode="bilinear")
    return (large[:, 0] > 0.5).numpy()


def segment_frames(
    model: nn.Module, clip: Path, network: NetworkConfig, shares: np.ndarray, masks: Path
) -> Iterator[np.ndarray]:
    """Write the mask of every frame of a clip to a folder, and yield its overlay (H, W, 3)."""
    frames, names = (
        iter(tqdm(decode(clip, logger.info), clip.name, unit=" frames")),
        frame_names(clip),
    )
    while batch := list(islice(frames, BATCH)):
        for frame, mask in zip(batch, foreground(model, batch, network, shares), strict=True):
            write_mask(mask_file(masks, next(names)), mask)
            yield draw_foreground(frame, mask, None, overlay_line(frame.shape[1]))


def _backbone_of(run: Path) -> Path | None:
    """Find a run's pretrained backbone among the weights of the workflow folder around it."""
    try:
        wanted = yaml.safe_load((run / CONFIG).read_text("utf-8"))["network"]["backbone_weights"]
        folder = run.resolve().parents[4] / "resources/weights"
    except (OSError, ValueError, LookupError, TypeError, yaml.YAMLError):
        return None  # `load_run` says what is wrong
    candidates = sorted(folder.glob("*.*")) if wanted else []
    return next((path for path in candidates if path.is_file() and sha256_of(path) == wanted), None)
