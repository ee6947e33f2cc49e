"""What the device computes against the CPU: losses, networks, RAFT and steps of a training.

Losses and the U-Net are compared with float64 on the CPU. Convolutions and matrix products are in
full float32 here, not in TF32, which torch takes for convolutions by default.
"""

import torch
from torch import Tensor

from bench.device.comparing import CPU, full_float32, relative, value_and_gradient
from bench.device.paper import maskformer_step, trajectory_calls


def agreement(call):
    """Rows of relative errors, in pixels for flow."""
    with full_float32():
        yield from losses(call)
        yield from ranks(call)
        yield from flow(call)
        yield from network(call)
        yield from patches(call)
        yield from steps(call)
        yield from trajectory_calls(call)
        yield from maskformer_step(call)


def losses(call):
    """Every loss and its gradient, in float32 against float64."""
    from lrtl import losses as of

    torch.manual_seed(0)
    size, count = ((24, 40), 300) if call.short else ((96, 160), 20_000)
    masks = torch.randn(2, 4, *size, dtype=torch.float64).softmax(1)
    later, points = masks.flip(0), 2 * torch.rand(2, 2, count).double() - 1
    tracks = 400 * torch.rand(2, 11, 2, count).double()
    field = 5 * torch.randn(2, 2, 2 * size[0], 2 * size[1]).double()
    seen = torch.rand(2, count) < 0.9
    cases = {
        "flow_released": (of.flow_loss, field),
        "flow_paper": (lambda m, f: of.flow_loss(m, f, convention="paper"), field),
        "trajectory": (lambda *a: of.trajectory_loss(*a, 5), points, tracks),
        "reconstruction": (lambda *a: of.reconstruction_loss(*a, 5), points, tracks),
        "perspective": (of.perspective_loss, points, tracks),
        "track_flow": (lambda *a: of.track_flow_loss(*a, "quadratic"), points, tracks),
        "smoothness": (of.smoothness_loss, later, points, points.flip(0), seen),
    }
    for name, (loss, *inputs) in cases.items():
        expected = value_and_gradient(loss, masks, *inputs)
        found = value_and_gradient(loss, *(on(call.device, value) for value in (masks, *inputs)))
        error, slope = (relative(a, b) for a, b in zip(found, expected, strict=True))
        yield f"{name}_value", error, "relative", "float64 on the CPU", 1e-4
        yield f"{name}_gradient", slope, "relative", "float64 on the CPU", 1e-3


def ranks(call):
    """The sum of small singular values over several blocks, in float64, against `gesvd`."""
    from bench.trajectory import gradient, svdvals_excess
    from lrtl.losses.blocks import COLUMNS
    from lrtl.losses.trajectory import excess_rank

    torch.manual_seed(0)
    count = COLUMNS[call.device.type] * (2 if call.short else 3) + 7
    options = {"dtype": torch.float64}
    tracks = 100 * torch.randn(1, 42, 5, **options) @ torch.randn(1, 5, count, **options)
    tracks += 1e-2 * torch.randn(1, 42, count, **options)
    weights = torch.rand(1, 2, count, **options)
    expected = gradient(svdvals_excess, weights, tracks)
    found = gradient(excess_rank, weights.to(call.device), tracks.to(call.device))
    case = f"float64 svdvals on the CPU, rank 5 and noise of 1e-4, N={count}"
    for name, a, b in zip(("value", "gradient"), found, expected, strict=True):
        yield f"excess_rank_{name}", relative(a, b), "relative", case, 1e-6


def patches(call):
    """DINOv2's keys and attention, of random weights: all that the probe computes on a device."""
    from lrtl.models.dino import DinoKeys

    torch.manual_seed(0)
    model = DinoKeys("dinov2_vits14", stride=14)
    frame = 255 * torch.rand(1, 3, *((56, 84) if call.short else (336, 602)))
    found = model.to(call.device).attended(frame.to(call.device))
    expected = model.to(CPU).double().attended(frame.double())
    for name, a, b in zip(("keys", "attention"), found, expected, strict=True):
        yield f"dinov2_{name}", relative(a, b), "relative", "float64 on the CPU", 1e-4


def flow(call):
    """RAFT's flow, of random weights, in pixels."""
    from lrtl.motion.estimators.raft import Raft

    size, updates = ((128, 160), 3) if call.short else ((240, 424), 12)
    for small in (True, False):
        torch.manual_seed(0)
        model = Raft(small).eval().requires_grad_(False)
        images = 255 * torch.rand(2, 1, 3, *size)
        expected, found = (
            estimate(model.to(device), images.to(device), size, updates)
            for device in (CPU, call.device)
        )
        name = "raft_small" if small else "raft_large"
        case = f"{updates} updates, {size[0]} x {size[1]}, flow of {expected.abs().mean():.2f} px"
        yield f"{name}_flow", (found.cpu() - expected).abs().max().item(), "px", case, 0.02


@torch.inference_mode()
def estimate(model, images: Tensor, size: tuple[int, int], updates: int) -> Tensor:
    """The flow from the first image to the second."""
    first, second = (model.encode(image) for image in images)
    return model.flow(first, second, size, updates)


def network(call):
    """The U-Net's logits and gradient, in float32 against float64."""
    from lrtl.models.unet import UNet

    torch.manual_seed(0)
    width, size = (4, (32, 48)) if call.short else (64, (96, 160))
    model, frames = UNet(4, width).double(), 255 * torch.rand(2, 3, *size).double()
    results = []
    for device, dtype in ((CPU, torch.float64), (call.device, torch.float32)):
        model = model.to(device, dtype, memory_format=torch.channels_last)
        model.zero_grad()
        logits = model(frames.to(device, dtype))
        logits.softmax(1)[:, 0].square().mean().backward()
        gradients = [p.grad.flatten().cpu() for p in model.parameters()]
        results.append((logits.detach(), torch.cat(gradients)))
    for name, expected, found in zip(("logits", "gradient"), *results, strict=True):
        yield f"unet_{name}", relative(found, expected), "relative", "float64 on the CPU", 1e-2


def steps(call):
    """The loss after a few steps of AdamW, in float32 on both."""
    from bench.shared.small import LOSSES, SAMPLES, TRAINING
    from lrtl.models.unet import UNet
    from lrtl.train.objective import loss_terms

    histories = []
    for device in (CPU, call.device):
        torch.manual_seed(0)
        model, batch = UNet(3, 4), random_batch(SAMPLES)
        model = model.to(device, memory_format=torch.channels_last)
        optimizer = torch.optim.AdamW(model.parameters(), TRAINING.learning_rate)
        batch = {key: value.to(device) for key, value in batch.items()}
        history = []
        for _ in range(5):
            loss = loss_terms(model(batch["frames"].float()).softmax(1), batch, LOSSES)["loss"]
            optimizer.zero_grad()
            loss.backward()
            optimizer.step()
            history.append(loss.detach())
        histories.append(torch.stack(history))
    yield "training_loss", relative(*histories[::-1]), "relative", "5 steps on the CPU", 1e-3


def random_batch(samples) -> dict[str, Tensor]:
    """A quad without structure, as `lrtl.train.samples.Quads.batch` draws them."""
    count = samples.track_count
    return {
        "frames": torch.randint(0, 256, (4, 3, 48, 80), dtype=torch.uint8),
        "flow": 5 * torch.randn(4, 2, *samples.flow_size),
        "points": 2 * torch.rand(4, 2, count) - 1,
        "later_points": 2 * torch.rand(4, 2, count) - 1,
        "tracks": 400 * torch.rand(4, 2 * samples.context + 1, 2, count),
        "visible": torch.rand(4, count) < 0.9,
    }


def on(device: torch.device, value: Tensor) -> Tensor:
    """A value on the device, float32 if it is a number."""
    return value.to(device, torch.float32 if value.is_floating_point() else value.dtype)
