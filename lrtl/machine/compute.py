"""The device, memory budget and precision of a job, which are decided once when it starts."""

from contextlib import AbstractContextManager
from typing import NamedTuple, Self

import torch

from lrtl.machine.device import device
from lrtl.machine.precision import autocast, resolve_precision


class Compute(NamedTuple):
    """Where and how a network runs.

    Attributes:
        device: the card or the CPU.
        gpu_bytes: the memory of the card that the job may take. It is 0 on a CPU.
        precision: float32, bfloat16 or float16, and never auto.
    """

    device: torch.device
    gpu_bytes: int = 0
    precision: str = "float32"

    @classmethod
    def start(cls, precision: str) -> Self:
        """Open the job's device, and read its free memory. auto is bfloat16 where that is fast."""
        where = device()
        gpu_bytes = 0
        if where.type == "cuda":
            gpu_bytes = torch.cuda.mem_get_info(where)[0] + torch.cuda.memory_reserved(where)
        return cls(where, gpu_bytes, resolve_precision(precision, where))

    @property
    def is_gpu(self) -> bool:
        """Whether the device is a CUDA card."""
        return self.device.type == "cuda"

    def in_precision(self, precision: str) -> Self:
        """Keep the device and the budget for another precision."""
        return self._replace(precision=resolve_precision(precision, self.device))

    def autocast(self) -> AbstractContextManager:
        """Run matrix products and convolutions in this precision inside a block."""
        return autocast(self.device, self.precision)
