"""Add the simulated devices when a process imports torch. One that does not stays light."""

import ctypes
import os
import runpy
import sys
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import ModuleType
from typing import Any


class TorchFinder:
    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        if name != "torch" or not (spec := PathFinder.find_spec(name)):
            return None
        execute = spec.loader.exec_module

        def exec_module(torch: ModuleType) -> None:
            # torch looks for CUDA's hooks once, during its import. So the library comes before
            # that, but after the libraries of a CUDA build, whose registrations it replaces.
            folder = Path(spec.origin).with_name("lib")
            ctypes.CDLL(str(folder / "libtorch_global_deps.so"), ctypes.RTLD_GLOBAL)
            ctypes.CDLL(str(folder / "libtorch.so"))
            library = ctypes.CDLL(os.environ["SIMULATED_CUDA_LIBRARY"])
            execute(torch)
            from tests.simulated_cuda.runtime import Runtime

            Runtime(library).install()

        spec.loader.exec_module = exec_module
        return spec


def run_path(path: str, *arguments: Any, **options: Any) -> dict[str, Any]:
    """Report a CUDA build to `lrtl.machine.gpu.torch_build`, which runs torch's `version.py`."""
    names = real_run_path(path, *arguments, **options)
    return names | {"cuda": "13.0"} if str(path).endswith("torch/version.py") else names


if os.environ.get("LRTL_TEST_SERVER"):  # this file hides that one
    runpy.run_path(str(Path(__file__).parents[2] / "warm/startup/sitecustomize.py"))
real_run_path, runpy.run_path = runpy.run_path, run_path
sys.meta_path.insert(0, TorchFinder())
