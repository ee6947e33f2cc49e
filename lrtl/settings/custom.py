"""A user's own loss, network or tracker, which a setting names as `module:name`.

The workflow pins each name to its code, as `module:name@digest`. An edit then changes a setting, so
the cache, checkpoints and partial stores notice it like any other change.
"""

import json
import logging
import os
import re
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

from lrtl.files.imported import watch_files
from lrtl.files.user_code import code_digest, find_source, pinned_files

_DOTTED = r"[^\W\d]\w*(?:\.[^\W\d]\w*)*"
CUSTOM = re.compile(rf"{_DOTTED}:{_DOTTED}(?:@[0-9a-f]+)?")
KEYS = {"losses": "custom_loss", "network": "network", "tracks": "tracker"}  # by section
OPTIONS = {"losses": "loss_options", "network": "network_options", "tracks": "tracker_options"}
NO_OPTIONS = "{}"
EXPONENT = re.compile(r"[-+]?[0-9.]+[eE][-+]?[0-9]+")  # YAML reads a number such as 1e-3 as text
TRUSTED = "LRTL_TRUSTED"  # this variable lists the networks that a stored run may import

logger = logging.getLogger(__name__)


def is_custom(name: object) -> bool:
    """Tell whether a setting's value names a user's code."""
    return isinstance(name, str) and bool(CUSTOM.fullmatch(name))


def uses_custom(settings: Mapping[str, Mapping[str, Any]]) -> bool:
    """Tell whether the sections of an experiment name any code of a user."""
    return any(is_custom(settings[section].get(key)) for section, key in KEYS.items())


def unpinned(name: str) -> str:
    """Remove the digest from a name."""
    return name.partition("@")[0]


def pinned(name: str) -> str:
    """Give a name the digest of its code as it is now."""
    module, attributes = unpinned(name).split(":")
    return f"{unpinned(name)}@{code_digest(module, attributes)}"


def upgraded(name: str) -> str:
    """Give today's digest to a name that 0.8.0 has pinned to the code as it is now."""
    if not is_custom(name) or name == (plain := unpinned(name)):
        return name
    module, attributes = plain.split(":")
    is_same = name == f"{plain}@{code_digest(module, attributes, as_unparsed=True)}"
    return pinned(name) if is_same else name


def spell_options(options: object) -> str:
    """Spell a mapping of options in one way, as JSON, which suits flags and records.

    >>> spell_options({"t": "1e-3", "layers": [1, 2]})
    '{"layers":[1,2],"t":0.001}'
    """
    try:
        given = json.loads(options) if isinstance(options, str) else options
        if isinstance(given, Mapping) and all(str(key).isidentifier() for key in given):
            return json.dumps(_with_numbers(given), sort_keys=True, separators=(",", ":"))
    except TypeError, ValueError:
        pass
    raise ValueError(
        f"the options {options!r} are not valid; write a mapping of argument names to numbers, "
        "text or lists, such as {temperature: 2}"
    )


def _with_numbers(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {key: _with_numbers(one) for key, one in value.items()}
    if isinstance(value, list | tuple):
        return [*map(_with_numbers, value)]
    return float(value) if isinstance(value, str) and EXPONENT.fullmatch(value) else value


def read_options(options: str) -> dict[str, Any]:
    """Turn a setting that holds options into keyword arguments."""
    return json.loads(options)


def store_name(method: str) -> str:
    """Name the store of an estimator or a tracker.

    >>> store_name("long_dis"), store_name("mine.trackers:Fast@12ab")
    ('long_dis', 'mine_trackers_fast')
    """
    return re.sub("[^a-z0-9]", "_", unpinned(method).lower()) if is_custom(method) else method


def why_missing(name: str) -> tuple[str, str] | None:
    """Return the problem and its remedy, if a name plainly cannot be imported."""
    module, attributes = unpinned(name).split(":")
    found, own = find_source(module), Path(*module.split(".")).with_suffix(".py").absolute()
    if own.is_file() and (found is None or found.resolve() != own.resolve()):
        return f"{own} is hidden by another module of that name", "rename your file"
    if found is None and module.endswith(".py"):
        right = f"{module.removesuffix('.py')}:{attributes}"
        return f"{unpinned(name)} names a file in place of its module", f"drop .py: {right}"
    if found is None:
        return f"{unpinned(name)} needs the file {own}", "create it, or install its package"
    defined = rf"\b{attributes.partition('.')[0]}\b|import \*|__getattr__|globals|setattr"
    if found.suffix == ".py" and not re.search(defined, found.read_text("utf-8", "replace")):
        return f"{found} has no function or class {attributes}", f"correct {unpinned(name)}"
    return None


def load_custom(name: str) -> Callable[..., Any]:
    """Import a user's function or class. Never pass it a name that comes from stored data.

    Raises:
        ValueError: the code is missing, or differs from the name's digest.
    """
    plain = unpinned(name)
    if missing := why_missing(name):
        raise ValueError("; ".join(missing))
    if name not in (plain, pinned(name)):
        raise ValueError(f"{plain} was edited after this job was planned; call snakemake again")
    if str(Path.cwd()) not in sys.path:
        sys.path.append(str(Path.cwd()))  # last, so that no file of the project hides a library
    module, attributes = plain.split(":")
    watch_files(pinned_files(module, attributes))
    found = resolve_name(f"{module}:")
    for attribute in attributes.split("."):
        found = getattr(found, attribute, None)
    if not callable(found):
        where = find_source(module)
        raise ValueError(f"{where} has no function or class {attributes}; correct {plain}")
    return found


def trusted(stored: str, run: Path) -> str:
    """Find the name by which the user allows a stored run's network to be imported.

    Raises:
        ValueError: `TRUSTED` does not list it.
    """
    names, plain = os.environ.get(TRUSTED, "").replace(",", " ").split(), unpinned(stored)
    if not (name := next((one for one in names if unpinned(one) == plain), None)):
        remedy = f"if you trust that code, set {TRUSTED}={plain}, and work in its folder"
        raise ValueError(f"{run} needs the network {plain}, which is not part of lrtl; {remedy}")
    if not why_missing(name) and upgraded(stored) not in (plain, pinned(name)):
        logger.warning(f"{plain} was edited after {run} was trained.")
    return name
