"""ARFlow and PWC-Net: flow from coarse to fine, by matching features of one frame with the other's.

Sun et al., "PWC-Net: CNNs for Optical Flow Using Pyramid, Warping, and Cost Volume", CVPR 2018, and
Liu et al., "Learning by Analogy: Reliable Supervision from Transformations for Unsupervised Optical
Flow Estimation", CVPR 2020, whose network is a lighter one of the kind. Layers carry the names of
the published state dicts.
"""

from itertools import pairwise

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from lrtl.files.weights import load_weights
from lrtl.machine.device import device
from lrtl.machine.guest import private_random
from lrtl.settings.stages import FlowConfig

REACH = 4  # px that features are matched over, each way, at every level
MATCHES = (2 * REACH + 1) ** 2
MULTIPLE = 64  # px, of the sides of what a network sees
DILATIONS = (1, 2, 4, 8, 16, 1)
CONTEXT = (128, 128, 128, 96, 64, 32)  # channels of the layers with these dilations


class ArFlow(nn.Module):
    """PWC-Lite of two frames, 2.2 M parameters; the same estimator at every level."""

    aligned = True  # the corners, where flow is enlarged

    def __init__(self) -> None:
        super().__init__()
        widths = (3, 16, 32, 64, 96, 128, 192)
        levels = [nn.Sequential(_layer(a, b, 2), _layer(b, b)) for a, b in pairwise(widths)]
        self.feature_pyramid_extractor = nn.ModuleDict({"convs": nn.ModuleList(levels)})
        self.conv_1x1 = nn.ModuleList(_layer(width, 32, size=1) for width in widths[:1:-1])
        channels = [(32 + MATCHES + 2, 128), (128, 128), (256, 96), (224, 64), (160, 32)]
        layers = {f"conv{place}": _layer(a, b) for place, (a, b) in enumerate(channels, 1)}
        layers["predict_flow"] = nn.Sequential(nn.Conv2d(96, 2, 3, padding=1))
        self.flow_estimators = nn.ModuleDict(layers)
        last = nn.Sequential(nn.Conv2d(32, 2, 3, padding=1))
        convolutions = nn.Sequential(*_context(34), last)
        self.context_networks = nn.ModuleDict({"convs": convolutions})

    def encode(self, images: Tensor) -> list[Tensor]:
        """Features of images (B, 3, H, W), RGB in 0..1, of 1/64 to 1/4 of their size."""
        features = []
        for level in self.feature_pyramid_extractor["convs"].children():
            images = level(images)
            features.append(images)
        return features[:0:-1]

    def forward(self, first: list[Tensor], second: list[Tensor]) -> Tensor:
        """Flow (B, 2, H/4, W/4) in px of the images, by the features of both."""
        flow = first[0].new_zeros(len(first[0]), 2, *first[0].shape[2:])
        for level, (one, other) in enumerate(zip(first, second, strict=True)):
            if level:
                flow = F.interpolate(2 * flow, scale_factor=2, mode="bilinear", align_corners=True)
                other = warped(other, flow, "border")
            seen = torch.cat([matches(one, other), self.conv_1x1[level](one), flow], 1)
            features, change = self._estimate(seen)
            flow = flow + change
            flow = flow + self.context_networks["convs"](torch.cat([features, flow], 1))
        return 4 * flow

    def _estimate(self, x: Tensor) -> tuple[Tensor, Tensor]:
        """Features, and by how much the flow changes; every layer sees the two before it."""
        layers = self.flow_estimators
        before = layers["conv1"](x)
        x = layers["conv2"](before)
        for place in (3, 4, 5):
            before, x = x, layers[f"conv{place}"](torch.cat([before, x], 1))
        return x, layers["predict_flow"](torch.cat([before, x], 1))


class PwcNet(nn.Module):
    """PWC-DC-Net, 9.4 M parameters; an estimator for every level, each of whose layers sees all."""

    aligned = False

    def __init__(self) -> None:
        super().__init__()
        widths = (3, 16, 32, 64, 96, 128, 196)
        layers = {}
        for level, (a, b) in enumerate(pairwise(widths), 1):
            for place, name in enumerate(_names(level)):
                layers[name] = _layer(b if place else a, b, 1 if place else 2)
        for level in range(6, 1, -1):
            inputs = MATCHES + (widths[level] + 4 if level < 6 else 0)
            for place, channels in enumerate((128, 128, 96, 64, 32)):
                layers[f"conv{level}_{place}"] = _layer(inputs, channels)
                inputs += channels
            layers[f"predict_flow{level}"] = nn.Conv2d(inputs, 2, 3, padding=1)
            layers[f"deconv{level}"] = nn.ConvTranspose2d(2, 2, 4, 2, 1)
            if level > 2:
                layers[f"upfeat{level}"] = nn.ConvTranspose2d(inputs, 2, 4, 2, 1)
        for place, layer in enumerate(_context(inputs), 1):
            layers[f"dc_conv{place}"] = layer
        layers["dc_conv7"] = nn.Conv2d(32, 2, 3, padding=1)
        self.layers = nn.ModuleDict(layers)

    def encode(self, images: Tensor) -> list[Tensor]:
        """Features of images (B, 3, H, W), RGB in 0..1, of 1/64 to 1/4 of their size."""
        images, features = images.flip(1), []  # it has learnt from BGR
        for level in range(1, 7):
            for name in _names(level):
                images = self.layers[name](images)
            features.append(images)
        return features[:0:-1]

    def forward(self, first: list[Tensor], second: list[Tensor]) -> Tensor:
        """Flow (B, 2, H/4, W/4) in px of the images, by the features of both."""
        seen, flow = self._estimate(6, matches(first[0], second[0]))
        for level, one, other in zip(range(5, 1, -1), first[1:], second[1:], strict=True):
            flow = self.layers[f"deconv{level + 1}"](flow)  # in units of 20 px
            features = self.layers[f"upfeat{level + 1}"](seen)
            around = matches(one, warped(other, 20 / 2**level * flow, "zeros"))
            seen, flow = self._estimate(level, torch.cat([around, one, flow, features], 1))
        for place in range(1, 8):
            seen = self.layers[f"dc_conv{place}"](seen)
        return 20 * (flow + seen)

    def _estimate(self, level: int, x: Tensor) -> tuple[Tensor, Tensor]:
        """Features and flow of a level."""
        for place in range(5):
            x = torch.cat([self.layers[f"conv{level}_{place}"](x), x], 1)
        return x, self.layers[f"predict_flow{level}"](x)


def matches(first: Tensor, second: Tensor) -> Tensor:
    """How alike features (B, C, H, W) are with those up to `REACH` px away: (B, MATCHES, H, W)."""
    height, width = first.shape[2:]
    padded, places = F.pad(second, [REACH] * 4), range(2 * REACH + 1)
    alike = [
        (first * padded[:, :, y : y + height, x : x + width]).mean(1)
        for y in places
        for x in places
    ]
    return F.leaky_relu(torch.stack(alike, 1), 0.1)


def warped(features: Tensor, flow: Tensor, outside: str) -> Tensor:
    """Features (B, C, H, W) at every pixel's target; what is not all inside is 0 with `zeros`."""
    height, width = flow.shape[2:]
    y, x = torch.meshgrid(
        torch.arange(height, device=flow.device),
        torch.arange(width, device=flow.device),
        indexing="ij",
    )
    last = flow.new_tensor([width - 1, height - 1]).clamp(min=1)
    places = (torch.stack([x, y]) + flow).permute(0, 2, 3, 1) * 2 / last - 1  # (B, H, W, 2)
    found = F.grid_sample(features, places, padding_mode=outside, align_corners=True)
    if outside == "border":
        return found
    inside = F.grid_sample(torch.ones_like(features[:, :1]), places, align_corners=True)
    return found * (inside >= 0.9999)


class PyramidFlow:
    """One of these networks; a frame is encoded once for all the pairs it is in."""

    batch = 4  # pairs at once

    @private_random()
    def __init__(self, config: FlowConfig) -> None:
        build, file, convert = NETWORKS[config.estimator]
        model = load_weights(build(), config.weights, config.estimator, file, convert)
        self.device, self.size = device(), config.size
        self.model = model.to(self.device)
        self.seen = [-(-side // MULTIPLE) * MULTIPLE for side in config.size]

    @torch.inference_mode()
    def encode(self, frame: np.ndarray) -> list[Tensor]:
        """Encode an RGB frame (H, W, 3) uint8."""
        image = cv2.resize(frame, self.seen[::-1], interpolation=cv2.INTER_LINEAR)
        image = torch.from_numpy(image).permute(2, 0, 1)[None].to(self.device)
        return self.model.encode(image / 255)

    @torch.inference_mode()
    def flow(self, first: list[list[Tensor]], second: list[list[Tensor]]) -> np.ndarray:
        """Return the flows (B, 2, H, W) float32 in pixels from B frames to B others."""
        frames = [
            [torch.cat(level) for level in zip(*many, strict=True)] for many in (first, second)
        ]
        corners = self.model.aligned
        flow = F.interpolate(self.model(*frames), self.size, mode="bilinear", align_corners=corners)
        scale = [side / seen for side, seen in zip(self.size, self.seen, strict=True)]
        return (flow * flow.new_tensor(scale[::-1])[:, None, None]).cpu().numpy()


NETWORKS = {  # the network, its published file, and what makes its state dict of that
    "arflow": (ArFlow, "pwclite_ar.tar of ARFlow's checkpoints/Sintel", dict),
    "pwc_net": (
        PwcNet,
        "NVlabs' pwc_net.pth.tar",
        lambda state: {f"layers.{name}": value for name, value in state.items()},
    ),
}


def _names(level: int) -> tuple[str, ...]:
    """The layers of a level of PWC-Net's pyramid, in their order."""
    return tuple(
        f"conv{level}{place}" for place in (("aa", "a", "b") if level == 6 else ("a", "aa", "b"))
    )


def _context(inputs: int) -> list[nn.Sequential]:
    """Layers that look further and further around."""
    channels = zip(pairwise((inputs, *CONTEXT)), DILATIONS, strict=True)
    return [_layer(a, b, dilation=dilation) for (a, b), dilation in channels]


def _layer(inputs: int, outputs: int, stride: int = 1, size: int = 3, dilation: int = 1):
    """A convolution and its activation."""
    padding = dilation * (size - 1) // 2
    convolution = nn.Conv2d(inputs, outputs, size, stride, padding, dilation)
    return nn.Sequential(convolution, nn.LeakyReLU(0.1))
