"""Published checkpoints."""

import pickle
import re
import tarfile
import zlib
from collections.abc import Callable
from io import BytesIO
from pathlib import Path
from typing import IO, Any, TypeVar, cast

import torch
from safetensors import SafetensorError
from safetensors.torch import load_file
from torch import nn

from lrtl.files.legacy_checkpoints import is_legacy, repack


def _nothing(*_: object) -> None:
    """What is read in place of a function that a checkpoint names: none is ever called."""


# Beside PIPs++'s weights is its schedule, with a function of it by name.
LEFT_OUT: list[Callable | tuple[Callable, str]] = [
    (_nothing, "builtins.getattr"),
    (_nothing, "torch.optim.lr_scheduler.OneCycleLR"),
]
Model = TypeVar("Model", bound=nn.Module)
FETCH_AGAIN = "delete the file and fetch it again"
UNDER = ("model", "model_state_dict", "state_dict")  # where files have a network's tensors
LARGEST = 2**32  # bytes of a checkpoint in an archive
DAMAGED = (
    *(pickle.UnpicklingError, RuntimeError, EOFError, ValueError, KeyError),  # torch's
    *(tarfile.TarError, zlib.error, OSError, SafetensorError),  # OSError: of gzip
)


def load_weights(
    model: Model,
    path: Path | None,
    name: str,
    expected: str | None,
    convert: Callable[[dict], dict] = dict,
    under: tuple[str, ...] = UNDER,
) -> Model:
    """Load a published checkpoint, tensors only, into a model and freeze it.

    Args:
        model: what the checkpoint is for.
        path: the file, of torch or safetensors, or a tar archive with it; a state dict, possibly
            under a key of `under` and with `module.` before its keys.
        name: the model's, for errors.
        expected: the file's published name, for errors.
        convert: makes a state dict of the model out of the published one.
        under: the keys that may hold the state dict, the preferred one first.

    Raises:
        ValueError: there is no file, or it is not a checkpoint of this architecture.
    """
    if path is None:
        raise ValueError(f"{name} needs its pretrained weights, {expected}; none were given")
    state = read_state(path, name, expected, under)
    try:
        model.load_state_dict(convert(state))
    except (AttributeError, RuntimeError, TypeError) as error:
        raise _misfit(path, name, expected, error) from error
    return model.eval().requires_grad_(False)


def read_checkpoint(path: Path, name: str, expected: str | None) -> Any:
    """Read all entries of a published checkpoint, without running code; see `load_weights`."""
    try:
        if path.suffix == ".safetensors":
            return load_file(path)
        with (
            _unpacked(path) if tarfile.is_tarfile(path) else open(path, "rb") as file,
            torch.serialization.safe_globals(LEFT_OUT),
        ):
            zipped = repack(file.read()) if is_legacy(file) else file
            return torch.load(zipped, map_location="cpu", weights_only=True)
    except DAMAGED as error:
        reason = "more than tensors" if isinstance(error, pickle.UnpicklingError) else error
        remedy = f"expected {expected} for {name}; {FETCH_AGAIN}"
        raise ValueError(f"{path} is not a torch checkpoint ({reason}); {remedy}") from error


def read_state(path: Path, name: str, expected: str | None, under: tuple[str, ...] = UNDER) -> dict:
    """Read the tensors of a published checkpoint by their names; see `load_weights`."""
    state = read_checkpoint(path, name, expected)
    try:
        state = next((state[key] for key in under if key in state), state)
        return {key.removeprefix("module."): value for key, value in state.items()}
    except (AttributeError, TypeError) as error:
        raise _misfit(path, name, expected, error) from error


def _misfit(path: Path, name: str, expected: str | None, error: Exception) -> ValueError:
    reason, remedy = str(error).splitlines()[0], f"expected {expected} for {name}; {FETCH_AGAIN}"
    return ValueError(f"{path} does not fit {name} ({reason}); {remedy}")


def _unpacked(path: Path) -> BytesIO:
    """The last, by name, of the checkpoints in a tar archive, of those that are plain files."""
    with tarfile.open(path) as archive:
        files = [member for member in archive if member.isfile() and member.name.endswith(".pth")]
        if not files:
            raise ValueError("an archive without one")
        last = max(files, key=lambda member: member.name)
        if last.size > LARGEST:
            raise ValueError(f"{last.name} would unpack to {last.size} bytes")
        return BytesIO(cast(IO[bytes], archive.extractfile(last)).read())


def renamed(state: dict, names: dict[str, str | None]) -> dict:
    """A state dict under other names.

    Args:
        state: name to tensor.
        names: regular expression of the beginning of a name to what takes its place, None to leave
            the tensor out; all that match apply, in their order.
    """
    out = {}
    for name, value in state.items():
        for pattern, replacement in names.items():
            if name is not None and re.match(pattern, name):
                name = None if replacement is None else re.sub(pattern, replacement, name, count=1)
        if name is not None:
            out[name] = value
    return out
