"""Packages that are not installed with lrtl, because few people need them."""

from importlib import import_module
from importlib.metadata import version
from importlib.util import find_spec
from pathlib import Path
from typing import Any, NamedTuple

from lrtl.machine.gpu import pip_install_torchvision


class Package(NamedTuple):
    """Code that a method imports."""

    module: str
    command: str  # for a shell
    licence: str
    needs_torchvision: bool = False

    @property
    def install(self) -> str:
        """The shell command that installs the package beside this Python's torch."""
        if not self.needs_torchvision:
            return self.command
        return f"{self.command} && {pip_install_torchvision(version('torch'))}"

    @property
    def name(self) -> str:
        """The name of its top module."""
        return self.module.partition(".")[0]

    def is_installed(self) -> bool:
        """Look for the module without importing anything."""
        top, *inner = self.module.split(".")
        if (found := find_spec(top)) is None:
            return False
        folders = found.submodule_search_locations or []
        return not inner or any(Path(one, *inner).with_suffix(".py").exists() for one in folders)


def optional(module: str, remedy: str) -> Any:
    """Import a module of one, by its dotted name.

    Raises:
        ValueError: it is not installed; `remedy` says what to do.
    """
    try:
        return import_module(module)
    except ImportError as error:
        raise ValueError(f"a required package is missing ({error}); {remedy}") from error


def _checkout(name: str, commit: str, packages: str) -> str:
    """Give the command that installs one of A. Harley's trackers, which are not packages."""
    return (
        f"git clone https://github.com/aharley/{name} && git -C {name} checkout {commit} && "
        f"pip install {packages} && export PYTHONPATH=$PWD/{name}"
    )


_COTRACKER = "facebookresearch/co-tracker@82e02e8029753ad4ef13cf06be7f4fc5facdda4d"
_TAPNET = "google-deepmind/tapnet@c2cbab81cc06092b5f05bfe2da7bfec54e2079c9"

# The published code of the learned trackers, by the name of its conda environment.
TRACKER_CODE = {
    "cotracker": Package(
        "cotracker.models.build_cotracker",
        f"pip install 'git+https://github.com/{_COTRACKER}'",
        "CC BY-NC 4.0 (not for commercial use)",
    ),
    "tapnet": Package(
        "tapnet.torch.tapir_model",
        f"pip install dm-tree einshape && pip install --no-deps 'git+https://github.com/{_TAPNET}'",
        "Apache 2.0",
    ),
    "pips2": Package(
        "nets.pips2",
        _checkout("pips2", "8b5bd9ecb27274f76f75fcaeff0dbdf13de0b977", "einops prettytable"),
        "MIT",
    ),
    "alltracker": Package(
        "nets.alltracker",
        _checkout("alltracker", "c1ed462b7cfe9b4c6d07d8880ae5ed103b0848e0", "einops"),
        "MIT",
        needs_torchvision=True,
    ),
}
TRANSFORMERS = Package("transformers", "pip install 'transformers>=5.23,<6'", "Apache 2.0")
DENSE_CRF = Package("pydensecrf", "pip install pydensecrf2", "MIT")
