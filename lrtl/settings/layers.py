"""Read config files and lay them over the shipped defaults."""

import logging
import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import yaml

from lrtl.compat.config import defaults_under, migrate, without_effect
from lrtl.compat.removed import current_preset, without_removed
from lrtl.files.limits import MAX_YAML_BYTES, check_bytes
from lrtl.files.yaml_files import load_yaml, parse_yaml
from lrtl.settings.precedence import over_presets, unstated

PACKAGE = Path(__file__).resolve().parents[1]
FROM_CHECKOUT = (PACKAGE.parent / "Snakefile").exists()
ROOT = PACKAGE.parent if FROM_CHECKOUT else PACKAGE / "checkout"  # a wheel has a copy of the rules
CONFIG = "config.yaml"
SHIPPED = ("papers/*.yaml", "methods.yaml", "studies/*.yaml", "defaults.yaml")  # under workflow/
# In a preset's file, these are top-level keys of the config. They apply if that preset is chosen.
WHEN_CHOSEN = ("paper_merge", "tables", "paper_tables", "datasets", "experiments")
MAIN_PRESETS = ("paper", "gpu", "cpu", "laptop", "fast", "short")  # lists name them first
ENCODINGS = ["utf-8", "windows-1252"]  # tried in this order, after a byte order mark
ODD_SPACE = re.compile(r"^(?:[ -]*|[^#'\"]*:\s*)[\u00a0\u2000-\u200b\u202f\u3000]")

logger = logging.getLogger(__name__)


def read_yaml(path: Path) -> dict[str, Any]:
    """Read a config file as people save it: UTF-8, UTF-16 or Windows-1252, and possibly empty.

    Raises:
        ValueError: the file is no YAML mapping, has a key twice, or is past a limit.
    """
    text = _read_text(path)
    for number, line in enumerate(text.splitlines(), 1):
        if ODD_SPACE.match(line):
            raise ValueError(f"{path}, line {number}: replace the special space by a plain one")
    try:
        content = parse_yaml(text)
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        line = f", line {mark.line + 1}" if mark else ""
        problem = getattr(error, "problem", None) or str(error).splitlines()[0]
        remedy = "write `key: value`, and indent with spaces, not tabs"
        raise ValueError(f"{path}{line} is not valid YAML ({problem}); {remedy}") from None
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None
    if content is not None and not isinstance(content, dict):
        raise ValueError(f"{path} holds no settings; write one `key: value` per line")
    if content and content.get("__use_yte__"):
        import yte  # the template engine of Snakemake's config files

        return yte.process_yaml(text, require_use_yte=True)
    return content or {}


def is_template(path: Path) -> bool:
    """Tell whether `read_yaml` would run code of a file, as Snakemake does for a YTE template."""
    try:
        content = parse_yaml(_read_text(path))
    except ValueError, OSError, yaml.YAMLError:
        return False
    return isinstance(content, dict) and "__use_yte__" in content


def _read_text(path: Path) -> str:
    check_bytes(path.stat().st_size, path, "state only the settings that differ", MAX_YAML_BYTES)
    try:
        return decode_text(path.read_bytes())
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None


def decode_text(data: bytes) -> str:
    """Decode UTF-8, UTF-16 with a byte order mark, or Windows-1252, without guessing."""
    from bs4.dammit import UnicodeDammit  # a slow import

    decoded = UnicodeDammit(data, user_encodings=ENCODINGS)
    is_known = decoded.original_encoding in (decoded.detector.sniffed_encoding, *ENCODINGS)
    if decoded.unicode_markup is None or not is_known:  # the library would go on to guess
        raise ValueError("it is not text; save it as UTF-8")
    return decoded.unicode_markup


def overlay(below: Any, above: Any) -> Any:
    """Lay settings over others, key by key where both are mappings. Neither is changed."""
    if not isinstance(above, Mapping):
        return above
    below = below if isinstance(below, dict) else {}
    return below | {key: overlay(below.get(key), value) for key, value in above.items()}


def layered(
    root: Path,
    files: Iterable[Path] = (),
    overrides: Mapping[str, Any] | None = None,
) -> dict[str, Any]:
    """Put a config together, without checking it.

    Keys of an earlier release are migrated, with a warning.

    Args:
        root: the folder whose `workflow/` has the defaults.
        files: config files, each of which lies over those before it.
        overrides: settings of the command line, which lie over all files.
    """
    config: dict[str, Any] = {}
    for pattern in SHIPPED:
        for path in sorted((root / "workflow").glob(pattern)):
            config = overlay(config, load_yaml(path))
    layers = [(str(path), read_yaml(path)) for path in files]
    layers.append(("--config", overlay({}, overrides or {})))
    preset = next((layer["preset"] for _, layer in layers[::-1] if "preset" in layer), None)
    preset = current_preset(preset, [layer for _, layer in layers])
    presets = {path.stem: path for path in sorted(root.glob("workflow/presets/[!.]*.yaml"))}
    for path in filter(None, map(presets.get, dict.fromkeys([*MAIN_PRESETS, *presets]))):
        own = read_yaml(path)
        top_level = {key: own.pop(key) for key in WHEN_CHOSEN if key in own}
        config = overlay(config, {"presets": {path.stem: own}})
        if path.stem == (preset or config["preset"]):
            written = [layer for _, layer in layers]
            datasets = unstated(top_level.get("datasets", {}), written, path.stem)
            config = overlay(config, top_level | {"datasets": datasets})
    for source, stated in layers:
        layer, old_keys = migrate(stated, preset)
        if old_keys:
            count = f" and {len(old_keys) - 1} more" if len(old_keys) > 1 else ""
            logger.warning(
                f"{source} has keys of an earlier release ({old_keys[0]}{count}), which were "
                "migrated; see docs/upgrading.md"
            )
        layer, changes = without_removed(layer, config)
        if changes:
            logger.warning(
                f"{source} names parts that lrtl no longer has: {'; '.join(changes)}. "
                "CHANGELOG.md lists their replacements."
            )
        for text in without_effect(layer):
            logger.warning(f"{source}: {text}")
        # A heading with nothing under it, as left by commenting out its keys, changes nothing.
        empty = {k for k, v in layer.items() if v is None and isinstance(config.get(k), dict)}
        layer = {key: value for key, value in layer.items() if key not in empty - {"paper_merge"}}
        config = overlay(over_presets(defaults_under(config, layer), layer), layer)
    return config
