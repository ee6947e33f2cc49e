"""Compile the simulator's library, and prepare the environment of a command that uses it."""

import hashlib
import os
import shutil
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

from filelock import FileLock

HERE = Path(__file__).parent


def missing_requirement() -> str | None:
    """Say why the simulation cannot run on this machine, if it cannot."""
    if sys.platform != "linux":
        return "the simulated CUDA devices need Linux"
    if not shutil.which("g++"):
        return "the simulated CUDA devices need g++"
    return None


def environment() -> dict[str, str]:
    """Return this process's variables, with those that give a command the simulated devices."""
    startup = HERE / "startup"
    modules = [startup, HERE.parents[1], os.environ.get("PYTHONPATH")]
    programs = [startup, Path(sys.executable).parent, os.environ["PATH"]]
    return os.environ | {
        "PYTHONPATH": os.pathsep.join(map(str, filter(None, modules))),
        "PATH": os.pathsep.join(map(str, programs)),
        "SIMULATED_CUDA_LIBRARY": str(compile_library()),
    }


def compile_library() -> Path:
    """Compile `devices.cpp` for the installed torch, unless the cache has the result."""
    torch, source = Path(find_spec("torch").origin).parent, HERE / "devices.cpp"
    key = hashlib.sha256(source.read_bytes() + (torch / "version.py").read_bytes()).hexdigest()
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "lrtl-simulated-cuda")
    cache.mkdir(parents=True, exist_ok=True)
    library = cache / f"{key[:12]}.so"
    with FileLock(library.with_suffix(".lock")):
        if not library.exists():
            partial = library.with_suffix(".partial")
            flags = ["-std=c++20", "-shared", "-fPIC", "-w", f"-I{torch}/include"]
            links = [f"-L{torch}/lib", "-lc10", "-ltorch_cpu"]
            subprocess.run(["g++", source, *flags, *links, "-o", partial], check=True)
            partial.rename(library)
    return library
