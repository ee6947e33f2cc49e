"""Apply all snapshots of a run to some frames, with one pass of its frozen backbone."""

from copy import deepcopy
from pathlib import Path
from typing import cast

import numpy as np
import torch
from safetensors.torch import load_file
from torch import Tensor, nn

from lrtl.datasets.layout import Sequence
from lrtl.files.runs import CHECKPOINTS, SNAPSHOTS, check_snapshots, read_settings, snapshot_name
from lrtl.inference.components import as_trained, stored_inputs
from lrtl.inference.runs import load_run
from lrtl.inference.second_look import look_again
from lrtl.machine.device import device
from lrtl.models.backbones import FrozenDino, StoredKeys
from lrtl.models.feature_store import FeatureStore
from lrtl.models.inputs import network_input
from lrtl.models.maskformer import MaskFormer


class SnapshotModels:
    """The networks of a run's snapshots and of its last weights, by their steps.

    A converted run has its only weights. Any other run that kept no snapshots has no networks.

    Attributes:
        lost: the snapshots that are left out, because they are missing or damaged.

    Raises:
        ValueError: the run is unfinished, or its network takes more than one image.
    """

    def __init__(self, weights: Path, backbone_weights: Path | None = None) -> None:
        last, self.network = load_run(weights, backbone_weights)
        run = weights.parent
        settings, backbone = read_settings(run), getattr(last, "backbone", None)
        self.frozen = backbone if isinstance(backbone, FrozenDino | StoredKeys) else None
        self.models: dict[int, nn.Module] = {}
        self.lost: list[Path] = []
        for step, is_intact in check_snapshots(run).items():
            path = run / SNAPSHOTS / snapshot_name(step)
            if is_intact:
                model = deepcopy(last, {id(self.frozen): self.frozen})
                model.load_state_dict(load_file(path))
                self.models[step] = model.to(device())
            else:
                self.lost.append(path)
        if SNAPSHOTS in settings:
            self.models[settings["training"]["steps"]] = last.to(device())
        elif CHECKPOINTS in settings:
            if {"flow", "masks"} & {*self.network.reads}:
                raise ValueError(f"{run} takes flow or masks as input; pass a run of LRTL or GWM")
            self.models[settings[CHECKPOINTS][0].get("iteration", 0)] = last.to(device())

    @torch.inference_mode()
    def predict(self, video: Sequence, frames: list[int], features: FeatureStore | None) -> Tensor:
        """Predict the components (F, S, K, h, w) of some frames, on the device.

        Raises:
            ValueError: the network reads stored features, and there are none.
        """
        network, models = self.network, list(self.models.values())
        if "features" not in network.reads:
            images = network_input([*map(video.frame, frames)], network.frame_size, network.resize)
            inputs = [images.to(device())]
        elif features:
            inputs = stored_inputs(features, frames)
        else:
            raise ValueError(f"{network.network} reads stored features; pass --features")
        with as_trained(models[0]):
            if self.frozen:
                maskformers = cast(list[MaskFormer], models)
                maps, size = maskformers[0].encode(*inputs)
                logits = [model.decode(maps, size) for model in maskformers]
            else:
                logits = [model(*inputs) for model in models]
        return torch.stack(logits, 1).softmax(2)

    def look_again(self, frame: np.ndarray, components: Tensor) -> Tensor:
        """Refine the components (S, K, h, w) of a frame, each by its own network's second look."""
        pairs = zip(self.models.values(), components, strict=True)
        return torch.stack([look_again(model, self.network, frame, own) for model, own in pairs])
