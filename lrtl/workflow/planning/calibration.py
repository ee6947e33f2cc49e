"""Measure this processor against the one that the CPU rows of `costs.csv` refer to.

Processors differ most in their matrix speed, and in whether bfloat16 helps. So small pieces of the
real networks are timed, in the precision that a job will use. This takes about a second.
`python -m lrtl.workflow.planning.calibration` prints the times.
"""

from collections.abc import Callable
from functools import cache
from time import thread_time

import cv2
import numpy as np
import torch

from lrtl.machine.guest import as_guest, private_random
from lrtl.machine.precision import autocast, resolve_precision
from lrtl.machine.threads import ONE_THREAD
from lrtl.models.dino import Block
from lrtl.models.feature_encoder import attend
from lrtl.motion.estimators.raft import Raft
from lrtl.workflow.jobs import Command

# Of each workload in float32, on one core of an AMD EPYC with AVX2.
REFERENCE_SECONDS = {"transformer": 0.058, "convolutions": 0.079, "images": 0.032}
NETWORK_FRACTION = 0.85  # of the reference time of a network's job; the rest handles images
REPEATS = 3  # the fastest counts, as the first one also prepares the kernels
CPU = torch.device("cpu")


def slowdown(command: Command | None = None) -> float:
    """Estimate how many times longer a job's main work takes here; without a job, other work."""
    general = _ratio("images", "float32")
    if command is None or (workload := _network_of(command)) is None:
        return general
    network = _ratio(workload, resolve_precision(command.value("precision", "auto"), CPU))
    return NETWORK_FRACTION * network + (1 - NETWORK_FRACTION) * general


def _network_of(command: Command) -> str | None:
    """Name the workload that resembles a job's network, if that takes most of the job's time."""
    if command.step.output == "features":
        return "transformer"
    is_raft = command.step.output == "flow" and command.value("estimator").startswith("raft")
    is_unet = command.step.trains_segmenter and command.value("network").startswith("unet")
    return "convolutions" if is_raft or is_unet else None


def _ratio(workload: str, precision: str) -> float:
    return measure(workload, precision) / REFERENCE_SECONDS[workload]


@cache
def measure(workload: str, precision: str) -> float:
    """Time a workload in CPU seconds of one thread, which other programs hardly affect."""
    seconds = []
    with as_guest(), ONE_THREAD, torch.inference_mode(), autocast(CPU, precision):
        work = WORKLOADS[workload]()
        for _ in range(REPEATS):
            start = thread_time()
            work()
            seconds.append(thread_time() - start)
    return min(seconds)


@private_random()
def _transformer() -> Callable[[], object]:
    """Prepare one block of DINOv2 on a frame of 280 x 504."""
    block, tokens = Block(384, 6), torch.randn(1, 721, 384)
    return lambda: block(tokens, attend)


@private_random()
def _convolutions() -> Callable[[], object]:
    """Prepare RAFT-small on a small frame."""
    raft, frame = Raft(small=True).eval(), 255 * torch.rand(1, 160, 288, 3).permute(0, 3, 1, 2)

    def work() -> object:
        encoding = raft.encode(frame)
        return raft.flow(encoding, encoding, (160, 288), 2)

    return work


def _images() -> Callable[[], object]:
    """Prepare a mix of decoding, filtering, array arithmetic and plain Python.

    The images are small, because the time of a large allocation depends on the heap's state.
    """
    noise = np.random.default_rng(0).integers(256, size=(16, 24, 3), dtype=np.uint8)
    jpeg = cv2.imencode(".jpg", cv2.resize(noise, (96, 64)))[1]

    def once(_: int) -> object:
        image = np.asarray(cv2.imdecode(jpeg, cv2.IMREAD_COLOR), np.float32)
        blurred = cv2.GaussianBlur(image, (0, 0), 2)
        return np.median(np.sqrt(blurred)), sorted(map(str, range(1000)))[0]

    return lambda: [*map(once, range(60))]


WORKLOADS = {"transformer": _transformer, "convolutions": _convolutions, "images": _images}

if __name__ == "__main__":
    print({workload: round(measure(workload, "float32"), 4) for workload in WORKLOADS})
