"""The defaults of earlier releases, as layers over today's.

`workflow/releases/before_VERSION.yaml` undoes the changes of defaults that this version made:

- `settings` is laid over the config. As in a JSON merge patch, null removes a key.
- `at_preset` has further top-level keys for single presets, like `workflow/presets/`.
- `faults` lists the earlier values that were wrong, each with a sentence for the user. A
  top-level key affects the jobs that have its `flag`.

A preset or experiment that a release lacked has the defaults of the first release that had it.
"""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import lrtl

KEY = "defaults"  # of the config; it names a release
PRE_RELEASE = "0.0.0"  # it called itself 0.1.0


def version_order(version: str) -> tuple[int, ...]:
    """Give the numbers of a version, by which it sorts."""
    return tuple(map(int, re.findall(r"\d+", version)))


def check_release(release: object, source: str) -> str:
    """Return the version that a file or flag states as `KEY`.

    Raises:
        ValueError: it is no version, or a later one than this.
    """
    if not isinstance(release, str) or not re.fullmatch(r"\d+\.\d+\.\d+", release):
        raise ValueError(
            f"{source}: {KEY} is {release!r}; write a version of lrtl with its three numbers, "
            f"such as {lrtl.__version__}"
        )
    if version_order(release) > version_order(lrtl.__version__):
        raise ValueError(
            f"{source}: {KEY} is {release}, and this is lrtl {lrtl.__version__}; upgrade lrtl, or "
            f"write `{KEY}: {lrtl.__version__}` in config.yaml"
        )
    return release


def layer_files(root: Path, release: str = PRE_RELEASE) -> list[Path]:
    """List the layers that lead from today's defaults back to those of a release, in order."""
    paths = {version_order(p.stem): p for p in (root / "workflow/releases").glob("before_*.yaml")}
    return [paths[one] for one in sorted(paths, reverse=True) if one > version_order(release)]


def undo(config: dict[str, Any], layer: Mapping[str, Any], preset: str) -> dict[str, Any]:
    """Apply the content of one layer's file to a config, which is not changed."""
    own = layer.get("at_preset", {}).get(preset, {})
    return _patched(_patched(config, layer.get("settings", {})), own)


def _patched(below: Any, patch: Any) -> Any:
    if not isinstance(patch, Mapping):
        return patch
    below = below if isinstance(below, dict) else {}
    merged = below | {key: _patched(below.get(key), value) for key, value in patch.items()}
    return {key: value for key, value in merged.items() if patch.get(key, "") is not None}
