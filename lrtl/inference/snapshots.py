"""Apply all snapshots of a run to a frame, with one pass of its frozen backbone."""

from copy import deepcopy
from pathlib import Path
from typing import cast

import torch
import yaml
from safetensors.torch import load_file
from torch import Tensor, nn

from lrtl.datasets.layout import Sequence
from lrtl.files.whole import checked
from lrtl.inference.runs import CONFIG, SNAPSHOTS, load_run, snapshot_name
from lrtl.machine.device import device
from lrtl.models.backbones import FrozenDino, StoredKeys
from lrtl.models.feature_store import FeatureStore
from lrtl.models.inputs import network_input
from lrtl.models.maskformer import MaskFormer


class SnapshotModels:
    """The networks of a run's snapshots and of its last weights, by their steps.

    There are none if the run kept no snapshots, or if their folder was deleted.

    Raises:
        ValueError: the run is unfinished, or a snapshot is damaged.
    """

    def __init__(self, weights: Path, backbone_weights: Path | None = None) -> None:
        last, self.network = load_run(weights, backbone_weights)
        settings = yaml.safe_load(weights.with_name(CONFIG).read_text("utf-8"))
        steps, folder = settings.get(SNAPSHOTS), weights.with_name(SNAPSHOTS)
        backbone = getattr(last, "backbone", None)
        self.frozen = backbone if isinstance(backbone, FrozenDino | StoredKeys) else None
        self.models: dict[int, nn.Module] = {}
        if steps is None or (steps and not folder.exists()):
            return
        for step in steps:
            model = deepcopy(last, {id(self.frozen): self.frozen})
            model.load_state_dict(load_file(checked(folder / snapshot_name(step))))
            self.models[step] = model.to(device())
        self.models[settings["training"]["steps"]] = last.to(device())

    @torch.inference_mode()
    def predict(self, video: Sequence, frame: int, features: FeatureStore | None) -> Tensor:
        """Predict the components (S, K, h, w) of a frame, on the device.

        Raises:
            ValueError: the network reads stored features, and there are none.
        """
        network, models = self.network, list(self.models.values())
        if "features" not in network.reads:
            image = network_input([video.frame(frame)], network.frame_size, network.resize)
            inputs = [image.to(device())]
        elif features:
            stored = features.read(frame, "colours", "keys")
            inputs = [torch.tensor(part, device=device())[None] for part in stored]
        else:
            raise ValueError(f"{network.network} reads stored features; pass --features")
        if self.frozen:
            maskformers = cast(list[MaskFormer], models)
            maps, size = maskformers[0].encode(*inputs)
            logits = [model.decode(maps, size) for model in maskformers]
        else:
            logits = [model(*inputs) for model in models]
        return torch.cat(logits).softmax(1)
