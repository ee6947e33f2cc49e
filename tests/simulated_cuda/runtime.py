"""Mocks of the functions of `torch.cuda` that call CUDA's runtime."""

import atexit
import ctypes
import os
import time
from types import SimpleNamespace

import torch
from torch import UntypedStorage

from tests.simulated_cuda import cards
from tests.simulated_cuda.kernels import Kernels

Device = torch.device | str | int | None


class Runtime:
    """The state of the simulated devices in one process. They share one generator."""

    def __init__(self, library: ctypes.CDLL) -> None:
        self.library, self.generator = library, torch.Generator()
        self.used = ctypes.c_int64.in_dll(library, "used_bytes")
        self.peak = ctypes.c_int64.in_dll(library, "peak_bytes")
        self.kernels: Kernels | None = None  # until the first use of a device
        self.is_bad_fork = False

    def install(self) -> None:
        """Replace torch's functions."""
        functions = {
            "_lazy_init": self.initialise,
            "is_available": lambda: device_count() > 0,
            "is_initialized": lambda: self.kernels is not None and not self.is_bad_fork,
            "is_bf16_supported": lambda including_emulation=True: True,
            "is_current_stream_capturing": lambda: False,
            "synchronize": lambda device=None: self.initialise(),
            "device_count": device_count,
            "current_device": self.current_device,
            "set_device": self.set_device,
            "_exchange_device": self.exchange_device,
            "_maybe_exchange_device": self.exchange_device,
            "get_device_properties": self.properties,
            "mem_get_info": self.free_and_total_bytes,
            "memory_allocated": lambda device=None: self.used.value,
            "max_memory_allocated": lambda device=None: self.peak.value,
            "max_memory_reserved": lambda device=None: self.peak.value,
            "reset_peak_memory_stats": self.reset_peak,
            "empty_cache": lambda: None,
            "manual_seed": self.generator.manual_seed,
            "manual_seed_all": self.generator.manual_seed,
            "get_rng_state": lambda device="cuda": self.generator.get_state(),
            "set_rng_state": lambda state, device="cuda": self.generator.set_state(state),
            "get_rng_state_all": lambda: [self.generator.get_state()],
            "set_rng_state_all": lambda states: self.generator.set_state(states[0]),
        }
        for name, function in functions.items():
            setattr(torch.cuda, name, function)
        UntypedStorage.to = _copy_storage  # for torch.load
        UntypedStorage.clone = lambda storage: _copy_storage(storage, storage.device)  # deepcopy
        os.register_at_fork(after_in_child=self._after_fork)

    def initialise(self) -> None:
        """Do what the first use of CUDA does."""
        if self.is_bad_fork:
            raise RuntimeError("Cannot re-initialize CUDA in forked subprocess")
        if self.kernels is None:
            if not device_count():
                raise RuntimeError("No CUDA GPUs are available")
            self.kernels = Kernels(self.current_device, self.generator)
            # Autograd's threads need the GIL to free the tensors of a backward pass that has
            # returned. A thread that asks for it during Python's shutdown aborts the process.
            atexit.register(time.sleep, 0.25)

    def current_device(self) -> int:
        self.initialise()
        return self.library.get_device()

    def set_device(self, device: Device) -> None:
        self.exchange_device(self._index(device))

    def exchange_device(self, index: int) -> int:
        if index < 0:
            return -1
        before = self.current_device()
        self.library.set_device(index)
        return before

    def properties(self, device: Device = None) -> SimpleNamespace:
        (major, minor), uuid = cards.CAPABILITY, cards.uuid(self._index(device))
        return SimpleNamespace(
            name=cards.NAME,
            major=major,
            minor=minor,
            uuid=uuid,
            total_memory=cards.MEMORY_MIB << 20,
        )

    def free_and_total_bytes(self, device: Device = None) -> tuple[int, int]:
        return cards.free_mib()[self._index(device)] << 20, cards.MEMORY_MIB << 20

    def reset_peak(self, device: Device = None) -> None:
        self.peak.value = self.used.value

    def _index(self, device: Device) -> int:
        self.initialise()
        return torch.cuda._get_device_index(device, optional=True)

    def _after_fork(self) -> None:
        self.is_bad_fork = self.kernels is not None


def device_count() -> int:
    return 0 if os.environ.get("CUDA_VISIBLE_DEVICES") == "" else len(cards.free_mib())


def _copy_storage(
    storage: UntypedStorage, device: torch.device, non_blocking: bool = False
) -> UntypedStorage:
    data = torch.empty(0, dtype=torch.uint8, device=storage.device).set_(storage)
    return data.to(device, copy=True).untyped_storage()
