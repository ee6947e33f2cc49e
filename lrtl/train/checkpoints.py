"""Checkpoints of a training: written whole, and read only by a run with the same settings.

The first line of the file is the sha256 of what follows. A record beside it could be parted from it
by a kill between the two, and hours of training would be lost.
"""

import glob
import hashlib
import io
import pickle
from pathlib import Path

import torch

from lrtl.files.code import Code, edited_files
from lrtl.files.formats import check_format
from lrtl.files.whole import sha256_of, whole_file
from lrtl.files.yaml_files import parse_yaml
from lrtl.settings.comparing import same_run


def save_checkpoint(path: Path, state: dict) -> None:
    """Write the state of a run; `settings` in it is a text that says all it depends on."""
    buffer = io.BytesIO()
    torch.save(state, buffer)
    digest = hashlib.sha256(buffer.getbuffer()).hexdigest()
    with whole_file(path, record=False) as temporary, open(temporary, "wb") as file:
        file.write(f"{digest}\n".encode())
        file.write(buffer.getbuffer())


def load_checkpoint(path: Path, settings: str, code: Code | None = None) -> dict | None:
    """Load the state of an interrupted run with the same settings, data and code, if there is one.

    The checkpoint of another run is not overwritten. It gets a name of its own beside `path`, and
    is found there when that run is asked for again.
    """
    aside = sorted(path.parent.glob(f"{glob.escape(path.stem)}.{'[0-9a-f]' * 8}{path.suffix}"))
    for candidate in filter(Path.exists, [path, *aside]):
        if (state := _read(candidate)) is None:
            continue
        edited = edited_files(state.get("code"), code) if code else []
        if not edited and _same_settings(state["settings"], settings, candidate):
            candidate.replace(path)
            print(f"resuming from step {state['step']} of {path}")
            if code and state.get("code") != code:
                print("another version of lrtl wrote it; delete it to train with this one alone")
            return {"precisions": []} | state  # format version 1 recorded none
        if candidate == path:
            kept = path.rename(path.with_suffix(f".{sha256_of(path)[:8]}{path.suffix}"))
            why = f"predates an edit of {', '.join(edited)}" if edited else "has other settings"
            print(f"{path} {why}; starting again, and keeping it as {kept.name}")
    return None


def _read(path: Path) -> dict | None:
    digest, _, data = path.read_bytes().partition(b"\n")
    if hashlib.sha256(data).hexdigest().encode() != digest:
        print(f"{path} is damaged; starting again")
        return None
    try:
        return torch.load(io.BytesIO(data), map_location="cpu", weights_only=True)
    except (pickle.UnpicklingError, RuntimeError, EOFError) as error:
        print(f"{path} cannot be read ({error}); starting again")
        return None


def _same_settings(stored: str, wanted: str, path: Path) -> bool:
    """Compare the settings of a checkpoint by value, so that it survives an upgrade."""
    records = [parse_yaml(text) for text in (stored, wanted)]
    if stored == wanted or not all(isinstance(record, dict) for record in records):
        return stored == wanted
    check_format(records[0], path)
    return same_run(*records)
