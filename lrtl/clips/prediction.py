"""Apply a trained network to frames, without their motion.

Motion decides what is foreground during training only. A run stores the map from its components to
that foreground; see `lrtl.masks.shares`.
"""

import hashlib
import logging
from collections.abc import Iterator
from functools import cached_property, partial
from itertools import groupby, islice
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import torch
import torch.nn.functional as F
import yaml
from torch import Tensor, nn
from tqdm import tqdm

from lrtl.clips.qualities import Options
from lrtl.clips.summary import describe_bars
from lrtl.clips.survey import WHOLE, Selection
from lrtl.datasets.clips import NAME
from lrtl.datasets.layout import write_sequence
from lrtl.figures.overlays import draw_foreground, overlay_line
from lrtl.files.cache import cached_weights
from lrtl.files.images import encode_jpeg, write_mask
from lrtl.files.runs import is_self_trained
from lrtl.files.whole import sha256_of
from lrtl.inference.components import BATCH, soft_masks
from lrtl.inference.runs import CONFIG, WEIGHTS, folder_of, load_run
from lrtl.inference.second_look import foreground_in_detail
from lrtl.losses.supervised import foreground_of
from lrtl.masks.shares import Foreground, find_shares, read_foreground
from lrtl.media.bars import NO_BARS, Bars, bars_of
from lrtl.media.decoding import frame_names, read_frames
from lrtl.media.paths import mask_file, name_of
from lrtl.media.streams import Say, quiet
from lrtl.models.inputs import undistorted
from lrtl.motion.flow import estimate_flow
from lrtl.postprocess.boundaries import LearnedBoundaries
from lrtl.postprocess.window import SERIAL, Window
from lrtl.settings.methods import WEIGHTS as SOURCES
from lrtl.settings.methods import network_in
from lrtl.settings.stages import FlowConfig, MergeConfig, NetworkConfig
from lrtl.settings.user import find_mirror

logger = logging.getLogger(__name__)


class Predictor:
    """The network of a run, and its map from components to the foreground.

    Raises:
        ValueError: the run is not finished, or is damaged.
    """

    def __init__(self, run: Path, backbone_weights: Path | None = None) -> None:
        self.run = folder_of(run)
        backbone_weights = backbone_weights or backbone_of(self.run)
        self.model, self.network = load_run(self.run / WEIGHTS, backbone_weights)
        self.second_look, self.shares_file, self.combine = False, None, foreground_of
        self.draws = is_self_trained(self.run)
        if not self.draws:
            self.second_look, self.shares_file = has_seen_close_ups(self.run), find_shares(self.run)
            count = self.network.components
            self.combine = read_foreground(self.shares_file, count, self.run / WEIGHTS)

    @cached_property
    def checksum(self) -> str:
        """The hash of the files that decide the masks."""
        files = filter(None, (self.run / WEIGHTS, self.run / CONFIG, self.shares_file))
        lines = "".join(f"{sha256_of(path)}  {path.name}\n" for path in files)
        return hashlib.sha256(lines.encode(errors="surrogateescape")).hexdigest()

    def model_for(self, clip: Path, steps: int, selection: Selection = WHOLE) -> nn.Module:
        """Return the network after `steps` of test-time adaptation to the flow of a clip."""
        if not steps or len([*islice(read_pictures(clip, selection), 2)]) < 2:
            return self.model
        from lrtl.train.segmenter import adapted  # only adaptation needs training code

        with TemporaryDirectory() as folder:
            sequence, flow = Path(folder) / "sequence", Path(folder) / "flow.zarr"
            bars = Bars(*np.min([*map(bars_of, read_pictures(clip, selection))], 0).tolist())
            frames = enumerate(
                encode_jpeg(bars.cut_off(one)) for one in read_pictures(clip, selection)
            )
            write_sequence(
                sequence, NAME, name_of(clip), ((f"{t:05d}", f) for t, f in frames), [], {}
            )
            estimate_flow(sequence, flow, FlowConfig(**Options().settings["flow"]))
            return adapted(self.run / WEIGHTS, self.network, sequence, flow, steps)


def foreground(
    model: nn.Module,
    frames: list[np.ndarray],
    network: NetworkConfig,
    combine: Foreground,
    second_look: bool = False,
    draws: bool = False,
) -> np.ndarray:
    """Predict the foreground (B, H, W) bool of frames (H, W, 3) uint8.

    Black bars are cropped from each frame, and are background. With `draws`, the boundary network
    enlarges the masks.
    """
    masks = []
    for bars, group in groupby(frames, bars_of):
        pictures = [bars.cut_off(frame) for frame in group]
        size = pictures[0].shape[:2]
        soft = combine(soft_masks(model, pictures, undistorted(network, size)))
        if second_look:
            large = map(partial(foreground_in_detail, model, network, combine), pictures, soft)
        elif draws:
            large = _drawn(pictures, soft)
        else:
            large = F.interpolate(soft[:, None], size, mode="bilinear")[:, 0]
        masks += (bars.put_back(one.numpy() > 0.5) for one in large)
    return np.stack(masks)


def _drawn(pictures: list[np.ndarray], soft: Tensor) -> Iterator[Tensor]:
    """Enlarge probabilities (B, h, w) along the edges of their pictures, each by itself."""
    step = LearnedBoundaries(MergeConfig(**Options().settings["merge"]))
    for picture, one in zip(pictures, soft.numpy(), strict=True):
        yield from map(torch.from_numpy, step.draw(Window([picture], one[None], [], []), SERIAL))


def read_pictures(clip: Path, selection: Selection, say: Say = quiet) -> Iterator[np.ndarray]:
    """Yield the selected frames (H, W, 3) uint8 of a clip."""
    return (frame.picture for frame in read_frames(clip, *selection[:3], say=say))


def segment_frames(
    model: nn.Module,
    clip: Path,
    network: NetworkConfig,
    combine: Foreground,
    masks: Path,
    selection: Selection = WHOLE,
    second_look: bool = False,
    draws: bool = False,
) -> Iterator[np.ndarray]:
    """Write the mask of each selected frame to a folder, and yield its overlay (H, W, 3)."""
    frames = iter(tqdm(read_pictures(clip, selection, logger.info), clip.name, unit=" frames"))
    names, bars = islice(frame_names(clip), *selection[:3]), NO_BARS
    while batch := list(islice(frames, BATCH)):
        if not any(bars) and any(bars := max(map(bars_of, batch))):
            logger.info(f"{clip}: {describe_bars(bars)}")
        found = foreground(model, batch, network, combine, second_look, draws)
        for frame, mask in zip(batch, found, strict=True):
            write_mask(mask_file(masks, next(names)), mask)
            yield draw_foreground(frame, mask, None, overlay_line(frame.shape[1]))


def has_seen_close_ups(run: Path) -> bool:
    """Tell whether a run was trained on the augmented views of `lrtl.train.views`."""
    stored = yaml.safe_load((run / CONFIG).read_text("utf-8"))
    reads_features = "features" in network_in(stored["network"]).reads
    return reads_features and bool(stored.get("samples", {}).get("augment"))


def backbone_of(run: Path) -> Path | None:
    """Find a run's pretrained backbone: in the workflow folder around it, or else by its name."""
    try:
        network = yaml.safe_load((run / CONFIG).read_text("utf-8"))["network"]
        wanted, name = network["backbone_weights"], network_in(network).weights
    except (OSError, ValueError, LookupError, TypeError, yaml.YAMLError):
        return None  # `load_run` says what is wrong
    if not wanted:
        return None
    for folder in run.resolve().parents[4:5]:
        for path in sorted(folder.glob("resources/weights/*.*")):
            if path.is_file() and sha256_of(path) == wanted:
                return path
    if name not in SOURCES or SOURCES[name].sha256 not in (None, wanted):
        return None  # the run has a backbone of the user's own
    try:
        return cached_weights(name, SOURCES[name], find_mirror())
    except OSError as error:
        remedy = f"lrtl predict also takes the file {name} as --backbone-weights"
        raise ValueError(f"{run} needs its pretrained backbone. {error}\n{remedy}") from error
