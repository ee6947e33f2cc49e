"""Apply a trained network to frames, without their motion.

Motion decides what is foreground during training only. A run stores the map from its components to
that foreground; see `lrtl.masks.shares`.
"""

import hashlib
from collections.abc import Callable, Iterable, Iterator
from functools import cached_property, partial
from itertools import groupby
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import torch
import torch.nn.functional as F
import yaml
from torch import Tensor, nn

from lrtl.clips.qualities import Options
from lrtl.datasets.clips import NAME
from lrtl.datasets.layout import write_sequence
from lrtl.files.cache import cached_weights
from lrtl.files.images import encode_jpeg
from lrtl.files.runs import FIXED_CAMERA, is_self_trained
from lrtl.files.whole import sha256_of
from lrtl.files.yaml_files import load_yaml
from lrtl.inference.applied import Network
from lrtl.inference.components import soft_masks, soft_masks_near
from lrtl.inference.runs import CONFIG, WEIGHTS, folder_of, load_run
from lrtl.inference.second_look import foreground_in_detail
from lrtl.losses.supervised import foreground_of
from lrtl.masks.shares import find_shares, read_foreground
from lrtl.media.bars import bars_of
from lrtl.models.fixed_camera_net import load_fixed_camera_net
from lrtl.models.inputs import undistorted
from lrtl.motion.flow import estimate_flow
from lrtl.postprocess.boundaries import LearnedBoundaries
from lrtl.postprocess.window import SERIAL, Window
from lrtl.settings.config import check
from lrtl.settings.layers import ROOT, is_template, layered, overlay
from lrtl.settings.loading import user_config
from lrtl.settings.methods import WEIGHTS as SOURCES
from lrtl.settings.methods import network_in
from lrtl.settings.stages import FlowConfig, MergeConfig
from lrtl.settings.user import Config, find_mirror, read_user_config, shipped_config
from lrtl.workflow.cache.collected_video import prediction_settings


class Predictor:
    """The network of a run, and its map from components to the foreground.

    Args:
        run: its folder, or its weights.
        backbone_weights: the pretrained backbone, in place of a download.
        adapt: steps of test-time adaptation to each shot.

    Raises:
        ValueError: the run is not finished, or is damaged.
    """

    def __init__(self, run: Path, backbone_weights: Path | None = None, adapt: int = 0) -> None:
        self.run, self.adapt = folder_of(run), adapt
        backbone_weights = backbone_weights or backbone_of(self.run)
        self.model, self.network = load_run(self.run / WEIGHTS, backbone_weights)
        self.second_look, self.shares_file, self.combine = False, None, foreground_of
        self.draws, self.fixed_camera = is_self_trained(self.run), None
        if load_fixed_camera_net(self.run / FIXED_CAMERA):
            self.fixed_camera = self.run / FIXED_CAMERA
        if not self.draws:
            self.second_look, self.shares_file = has_seen_close_ups(self.run), find_shares(self.run)
            count = self.network.components
            self.combine = read_foreground(self.shares_file, count, self.run / WEIGHTS)

    @cached_property
    def identity(self) -> str:
        """The hash of the files that decide the masks, and any adaptation."""
        files = self.run / WEIGHTS, self.run / CONFIG, self.shares_file, self.fixed_camera
        lines = "".join(f"{sha256_of(path)}  {path.name}\n" for path in files if path)
        checksum = hashlib.sha256(lines.encode(errors="surrogateescape")).hexdigest()
        return checksum + (f", adapt {self.adapt}" if self.adapt else "")

    def for_frames(self, read: Callable[[], Iterable[np.ndarray]], count: int) -> Network:
        """Return the network for a stream, after any adaptation to the frames that `read` gives."""
        model = self._adapted(read()) if self.adapt and count > 1 else self.model
        return Network(
            lambda frame: self.foreground([frame], model)[0],
            partial(self._probabilities, model),
            "features" in self.network.reads,
        )

    def foreground(self, frames: list[np.ndarray], model: nn.Module | None = None) -> np.ndarray:
        """Predict the foreground (B, H, W) bool of photos (H, W, 3) uint8.

        Black bars are cropped from each, and are background.
        """
        masks, model = [], model or self.model
        for bars, group in groupby(frames, bars_of):
            pictures = [bars.cut_off(frame) for frame in group]
            network = undistorted(self.network, pictures[0].shape[:2])
            soft = self.combine(soft_masks(model, pictures, network))
            if self.second_look:
                large = map(partial(self._in_detail, model), pictures, soft)
            elif self.draws:
                large = _drawn(pictures, soft)
            else:
                large = F.interpolate(soft[:, None], pictures[0].shape[:2], mode="bilinear")[:, 0]
            masks += (bars.put_back(one.numpy() > 0.5) for one in large)
        return np.stack(masks)

    def _probabilities(
        self, model: nn.Module, frame: np.ndarray, guess: np.ndarray | None
    ) -> np.ndarray:
        soft = self.combine(soft_masks_near(model, frame, self.network, guess))[0]
        return (self._in_detail(model, frame, soft) if self.second_look else soft).numpy()

    def _in_detail(self, model: nn.Module, picture: np.ndarray, soft: Tensor) -> Tensor:
        return foreground_in_detail(model, self.network, self.combine, picture, soft)

    def _adapted(self, frames: Iterable[np.ndarray]) -> nn.Module:
        from lrtl.train.segmenter import adapted  # only adaptation needs training code

        with TemporaryDirectory() as folder:
            sequence, flow = Path(folder) / "sequence", Path(folder) / "flow.zarr"
            named = ((f"{t:05d}", encode_jpeg(frame)) for t, frame in enumerate(frames))
            write_sequence(sequence, NAME, "clip", named, [], {})
            estimate_flow(sequence, flow, FlowConfig(**Options().settings["flow"]))
            return adapted(self.run / WEIGHTS, self.network, sequence, flow, self.adapt)


def _drawn(pictures: list[np.ndarray], soft: Tensor) -> Iterator[Tensor]:
    """Enlarge probabilities (B, h, w) along the edges of their pictures, each by itself."""
    step = LearnedBoundaries(MergeConfig(**Options().settings["merge"]))
    for picture, one in zip(pictures, soft.numpy(), strict=True):
        yield from map(torch.from_numpy, step.draw(Window([picture], one[None], [], []), SERIAL))


def stated_for(run: Path, folder: Path | None = None) -> tuple[Config, str | None]:
    """Read the `prediction_settings` of a run's project, and over them those of a folder's config.

    Returns:
        The settings, and the reason if a config file was ignored.

    Raises:
        ValueError: a config of lrtl is not valid.
    """
    run, stated, unread = run.resolve(), {}, None
    project = run.parents[4] if run.match("results/runs/*/*/seed*") else None
    if not (project and (project / "Snakefile").exists()):
        project = None
    elif (path := user_config(project)) and not is_template(path):
        # Only the settings that are used are checked, because the others may need its folder.
        config, (dataset, experiment) = layered(ROOT, [path]), run.parts[-3:-1]
        dataset = dataset if dataset in config["datasets"] else NAME  # either may have been removed
        experiment = experiment if experiment in config["experiments"] else None
        try:
            if stated := prediction_settings(config, dataset, experiment):
                check(overlay(layered(ROOT), stated))
        except ValueError as error:
            raise ValueError(f"{path}: {error}") from error
    if folder and folder.resolve() != project:
        own, unread = read_user_config(folder)
        if own:
            stated = overlay(
                stated, prediction_settings(overlay(shipped_config(), own), NAME, None)
            )
    return stated, unread


def has_seen_close_ups(run: Path) -> bool:
    """Tell whether a run was trained on the augmented views of `lrtl.train.views`."""
    stored = load_yaml(run / CONFIG)
    reads_features = "features" in network_in(stored["network"]).reads
    return reads_features and bool(stored.get("samples", {}).get("augment"))


def backbone_of(run: Path) -> Path | None:
    """Find a run's pretrained backbone: in the workflow folder around it, or else by its name."""
    try:
        network = load_yaml(run / CONFIG)["network"]
        wanted, name = network["backbone_weights"], network_in(network).weights
    except OSError, ValueError, LookupError, TypeError, yaml.YAMLError:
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
