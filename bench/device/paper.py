"""Compare the parts of the paper's setting with the CPU: its loss, its network and its tracker.

All weights are random. Like the other comparisons, these import lrtl only when they run.
"""

from collections.abc import Iterator
from copy import deepcopy
from dataclasses import replace
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import torch
import torch.nn.functional as F
from torch import Tensor

from bench.device.comparing import CPU, Call, full_float32, relative, value_and_gradient

Row = tuple[str, float, str, str, float]  # name, error, unit, reference and bound
BATCHES, ROUNDS = 3, 4  # of the trajectory loss
QUAD = 4  # images
TRACKED_FRAMES = 12  # two of CoTracker's sliding windows


def trajectory_calls(call: Call) -> Iterator[Row]:
    """Find the largest error of repeated calls of the trajectory loss on a training batch.

    cuSOLVER's batched eigensolver can depend on the matrices' size and on earlier calls. So a short
    call has fewer tracks, but Gram matrices of the same size. The inputs are in float64, like the
    solver's, because the rounding of float32 would hide one wrong eigenvector.
    """
    from lrtl.losses import trajectory_loss

    samples, network, rank = settings("samples"), settings("network"), settings("losses").rank
    images, count = QUAD * samples.quads, 500 if call.short else samples.track_count

    def loss(masks: Tensor, points: Tensor, tracks: Tensor) -> Tensor:
        return trajectory_loss(masks, points, tracks, rank)

    torch.manual_seed(0)
    batches = []
    for index in range(BATCHES):
        masks = (4 * smooth_noise(images, network.components, network.input_size)).softmax(1)
        points, tracks = random_tracks(images, samples.context, count)
        if index == 1:  # a reflected window has singular Gram matrices
            tracks[0, : samples.context] = tracks[0, samples.context + 1 :].flip(0)
        inputs = masks.double(), points.double(), tracks.double()
        batches.append((inputs, value_and_gradient(loss, *inputs)))
    errors = []
    for inputs, expected in ROUNDS * batches:
        found = value_and_gradient(loss, *(one.to(call.device) for one in inputs))
        errors.append([relative(*pair) for pair in zip(found, expected, strict=True)])
    value, gradient = torch.tensor(errors).amax(0).tolist()  # Python's max may skip a NaN
    sizes = f"B={images}, K={network.components}, T={2 * samples.context + 1}, N={count}"
    case = f"float64 on the CPU, the worst of {len(errors)} calls, {sizes}"
    yield "trajectory_calls_value", value, "relative", case, 1e-6
    yield "trajectory_calls_gradient", gradient, "relative", case, 1e-6


def maskformer_step(call: Call) -> Iterator[Row]:
    """Compare the logits, loss and gradient of a training step on one quad, without dropout."""
    from lrtl.models import backbones
    from lrtl.models.dino import DinoKeys
    from lrtl.models.maskformer import build_maskformer
    from lrtl.train.objective import loss_terms

    network, samples = settings("network"), settings("samples")
    size, flow_size, count = network.input_size, samples.flow_size, samples.track_count
    if call.short:
        size, flow_size, count = (32, 32), (48, 80), 500
    torch.manual_seed(0)
    with patch.object(backbones, "load_dino", lambda architecture, _: DinoKeys(architecture)):
        model = build_maskformer(network).eval()
    points, tracks = random_tracks(QUAD, samples.context, count)
    batch = {
        "frames": 255 * smooth_noise(QUAD, 3, size).sigmoid(),
        "flow": 5 * smooth_noise(QUAD, 2, flow_size),
        "points": points,
        "later_points": points + 0.02 * torch.randn_like(points),
        "tracks": tracks,
        "visible": torch.rand(QUAD, count) < 0.9,
    }

    def step(device: torch.device) -> tuple[Tensor, Tensor, Tensor]:
        own = deepcopy(model).to(device, memory_format=torch.channels_last)
        tensors = {name: value.to(device) for name, value in batch.items()}
        logits = own(tensors["frames"])
        loss = loss_terms(logits.softmax(1), tensors, settings("losses"))["loss"]
        gradients = torch.autograd.grad(loss, [*own.parameters()])
        return logits.detach(), loss.detach(), torch.cat([one.flatten() for one in gradients])

    case = f"float32 on the CPU, {network.network}, {QUAD} images of {size[0]} x {size[1]}"
    bounds = {"logits": 1e-3, "loss": 1e-4, "gradient": 2e-2}
    for name, found, expected in zip(bounds, step(call.device), step(CPU), strict=True):
        yield f"maskformer_{name}", relative(found, expected), "relative", case, bounds[name]


def cotracker(call: Call) -> Iterator[Row]:
    """Compare our tracks of CoTracker2 with those of the published forward pass on the CPU."""
    from lrtl.motion.grids import query_grid
    from lrtl.motion.trackers.cotracker import CoTracker, CoTracker2

    # The weights are only hashed.
    config = settings("tracks", weights=__file__, auxiliary="none", precision="float32")
    seen, size = ((64, 96), (96, 160)) if call.short else ((384, 512), config.size)
    model = random_cotracker(seen)
    image = (255 * smooth_noise(1, 3, size).sigmoid())[0].permute(1, 2, 0).byte()
    video = SimpleNamespace(
        frames=range(TRACKED_FRAMES), frame=lambda t: image.roll(2 * t, 1).numpy(), content=None
    )
    points = query_grid(size, 32, 0)

    def track(adapter: type[CoTracker], device: torch.device) -> Tensor:
        tracker = adapter(video, replace(config, size=size), model.to(device))
        return torch.from_numpy(tracker.track(points, 0, 0, TRACKED_FRAMES - 1)[0])

    with full_float32():
        found, expected = track(CoTracker2, call.device), track(CoTracker, CPU)
    motion = (expected - expected[0]).norm(dim=1).mean()
    case = f"float32 on the CPU, {points.shape[1]} points that move by {motion:.2f} px"
    yield "cotracker2_tracks", (found - expected).norm(dim=1).mean().item(), "px", case, 0.02


def random_cotracker(seen: tuple[int, int]) -> Any:
    """Build the published CoTracker2 for frames of a size, with random weights."""
    from cotracker.models.core.cotracker.cotracker import CoTracker2

    torch.manual_seed(0)
    model = CoTracker2(window_len=8, model_resolution=seen).eval().requires_grad_(False)
    # These columns read sines of the displacements. Random weights there amplify rounding errors.
    model.updateformer.input_transform.weight[:, :128] *= 1e-3
    return model


def settings(section: str, **changes: Any) -> Any:
    """Read a section of the settings of the experiment `lrtl` at `preset=paper`."""
    from bench.shared.small import read_config
    from lrtl.settings.resolve import resolve
    from lrtl.settings.stages import SECTIONS

    values = resolve(read_config(preset="paper"), "davis", "lrtl")[section]
    return SECTIONS[section](**values | changes)


def smooth_noise(images: int, channels: int, size: tuple[int, int]) -> Tensor:
    return F.interpolate(torch.randn(images, channels, 12, 20), size, mode="bilinear")


def random_tracks(images: int, context: int, count: int) -> tuple[Tensor, Tensor]:
    """Draw query points (B, 2, N), and noisy tracks (B, T, 2, N) that mix eight random walks."""
    points = 2 * torch.rand(images, 2, count) - 1
    walks = torch.randn(images, 2 * context + 1, 2, 8).cumsum(1)
    tracks = 240 * (1 + points[:, None]) + walks @ torch.randn(images, 1, 8, count)
    return points, tracks + 0.1 * torch.randn_like(tracks)
