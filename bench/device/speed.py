"""How fast the device is, how far half precision is from float32, and the memory both take."""

import statistics
import time
from collections.abc import Callable
from functools import partial

import torch
import torch.nn.functional as F
from torch import Tensor

from bench.device.agreement import estimate
from bench.device.comparing import full_float32, relative, tf32

ROUNDS = 3  # timed, in turn, after one that is not


def seconds(call, *functions) -> list[float]:
    """Median seconds of some functions, run in turn until the device is done with each."""
    taken = [[] for _ in functions]
    for turn in range(1 + (1 if call.short else ROUNDS)):
        for function, times in zip(functions, taken, strict=True):
            start = time.perf_counter()
            function()
            if call.device.type == "cuda":
                torch.cuda.synchronize()
            times.append(time.perf_counter() - start)
        if turn and time.monotonic() > call.until:
            break
    return [statistics.median(times[1:]) for times in taken]


def memory(call, function) -> list[float]:
    """GB at most that a function takes on the GPU beside what is there; nothing on a CPU."""
    if call.device.type != "cuda":
        return []
    torch.cuda.reset_peak_memory_stats()
    before = torch.cuda.memory_allocated()
    function()
    return [(torch.cuda.max_memory_allocated() - before) / 1e9]


def losses(call):
    """A step's losses at the papers' size, and ways to the singular values of its matrices."""
    from bench.trajectory import gradient
    from lrtl.losses.trajectory import excess_rank

    torch.manual_seed(0)
    frames, count = (11, 500) if call.short else (41, 25_680)
    images = 2 if call.short else 8
    tracks = 400 * torch.rand(images, 2 * frames, count, device=call.device)
    weights = torch.rand(images, 4, count, device=call.device)
    case = f"B={images}, K=4, T={frames}, N={count}, forward and backward"
    ways = {"trajectory": excess_rank} | dict(_svdvals(call.device))
    for name, loss in ways.items():
        (taken,) = seconds(call, lambda loss=loss: gradient(loss, weights, tracks))
        yield f"{name}_seconds", taken, "s", case
    grams = torch.rand(images, 4, 2 * frames, 2 * frames, device=call.device).double()
    factors = torch.linalg.cholesky(grams @ grams.mT + torch.eye(2 * frames).to(grams))
    for name, svd in _factor_svds(call.device).items():
        (taken,) = seconds(call, lambda svd=svd: svd(factors))
        yield f"factor_{name}_seconds", taken, "s", f"float64 {tuple(factors.shape)}"
        error = (svd(factors)[1].cpu() / torch.linalg.svdvals(factors.cpu()) - 1).abs().max().item()
        yield f"factor_{name}_error", error, "relative", "the CPU's singular values"
    if not call.short:
        yield from _step_losses(call)


def _svdvals(device: torch.device):
    """The loss by singular values, by the default driver and by `gesvd` where there is a choice."""
    for driver in (None, "gesvd") if device.type == "cuda" else (None,):

        def excess(weights, tracks, rank, driver=driver):
            weighted = tracks[:, None] * weights[:, :, None]
            return torch.linalg.svdvals(weighted, driver=driver)[..., rank:].sum(-1)

        yield f"svdvals_{driver or 'default'}", excess


def _factor_svds(device: torch.device) -> dict:
    """Ways to decompose the factors, of which `excess_rank` takes the default."""
    ways = {"svd_default": torch.linalg.svd}
    if device.type == "cuda":
        for driver in ("gesvd", "gesvdj", "gesvda"):
            ways[f"svd_{driver}"] = lambda a, driver=driver: torch.linalg.svd(a, driver=driver)
        ways["svd_on_cpu"] = lambda a: [part.to(a.device) for part in torch.linalg.svd(a.cpu())]
    return ways


def _step_losses(call):
    """All of a step's losses, with `bench.step`'s batch."""
    from bench.step import BATCH, COMPONENTS, INPUT, inputs, step_settings
    from lrtl.train.objective import loss_terms

    settings = step_settings()
    batch = {key: value.to(call.device) for key, value in inputs().items()}
    logits = torch.randn(BATCH, COMPONENTS, *INPUT, device=call.device).requires_grad_()

    def step():
        loss_terms(logits.softmax(1), batch, settings)["loss"].backward()

    case = "flow, trajectory and smoothness at the papers' size, B=8, forward and backward"
    yield "step_losses_seconds", seconds(call, step)[0], "s", case
    for peak in memory(call, step):
        yield "step_losses_memory", peak, "GB", case


def halves(call):
    """TF32, bfloat16 and float16 against float32: seconds and errors of RAFT and of the U-Net."""
    from lrtl.machine.precision import autocast
    from lrtl.motion.estimators.raft import Raft

    torch.manual_seed(0)
    ways = {"tf32": "float32", "bfloat16": "bfloat16"}
    ways |= {"float16": "float16"} if call.device.type == "cuda" else {}
    size, updates = ((64, 96), 2) if call.short else ((480, 856), 20)
    model = Raft(True).eval().requires_grad_(False).to(call.device)
    coarse = torch.rand(2, 3, 15, 27, device=call.device)
    images = 255 * F.interpolate(coarse, size, mode="bicubic").clamp(0, 1)[:, None]

    def flow(precision="float32"):
        with autocast(call.device, precision):
            return estimate(model, images, size, updates).float()

    yield from _compared(call, "raft_small_flow", flow, ways, "px", _pixels)
    yield from _network_step(call, {k: v for k, v in ways.items() if v != "float16"})


def _compared(call, name: str, function, ways: dict, unit: str, error):
    """Seconds by precision, and errors against full float32."""
    with full_float32():
        expected = function()
        yield f"{name}_float32_seconds", seconds(call, function)[0], "s"
    runs = {way: partial(_in_way, function, way, precision) for way, precision in ways.items()}
    for way, run in runs.items():
        yield f"{name}_{way}_error", error(run(), expected), unit, "full float32"
    timed = seconds(call, *runs.values())
    for way, taken in zip(ways, timed, strict=True):
        yield f"{name}_{way}_seconds", taken, "s"


def _in_way(function: Callable[[str], Tensor], way: str, precision: str) -> Tensor:
    """Call a function with a precision. Only the way `tf32` has TF32, which jobs turn off."""
    with tf32(convolutions=way == "tf32", products=way == "tf32"):
        return function(precision)


def _pixels(found: Tensor, expected: Tensor) -> float:
    return (found - expected).norm(dim=1).mean().item()


def _network_step(call, ways: dict):
    """A step of the U-Net by the presets' losses' place: gradients, and what they take."""
    from lrtl.machine.precision import autocast
    from lrtl.models.unet import UNet

    width, size, images = (4, (32, 48), 2) if call.short else (64, (192, 352), 8)
    model = UNet(4, width).to(call.device, memory_format=torch.channels_last)
    frames = 255 * torch.rand(images, 3, *size, device=call.device)

    def step(precision="float32"):
        model.zero_grad()
        with autocast(call.device, precision):
            logits = model(frames)
        logits.float().softmax(1)[:, 0].square().mean().backward()
        return torch.cat([p.grad.flatten() for p in model.parameters()])

    yield from _compared(call, "unet_step", step, ways, "relative", relative)
    for way, precision in ways.items():
        for peak in memory(call, partial(_in_way, step, way, precision)):
            yield f"unet_step_{way}_memory", peak, "GB", f"width {width}, {images} of {size}"
