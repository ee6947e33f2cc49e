"""Load YAML files within the limits of `lrtl.files.limits`."""

from collections.abc import Hashable
from pathlib import Path
from typing import Any

import yaml

from lrtl.files.limits import MAX_YAML_BYTES, MAX_YAML_DEPTH, MAX_YAML_VALUES, check_bytes

LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


def load_yaml(path: Path) -> Any:
    """Load a file that lrtl has written.

    Raises:
        ValueError: it is past a limit, or has a key twice.
        yaml.YAMLError: it is not YAML.
    """
    check_bytes(path.stat().st_size, path, "restore the file that lrtl wrote", MAX_YAML_BYTES)
    try:
        return parse_yaml(path.read_text("utf-8"))
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from None


def parse_yaml(text: str) -> Any:
    """Parse YAML safely, and refuse a mapping that has a key twice."""
    _check_size(text)
    loader = LOADER(text)
    document = loader.get_single_node()
    pending, seen = [document], set()
    while pending:
        node = pending.pop()
        if id(node) in seen or not isinstance(node, yaml.CollectionNode):
            continue
        seen.add(id(node))
        if isinstance(node, yaml.MappingNode):
            _refuse_doubled_keys(node)
            pending += [value for _, value in node.value]
        else:
            pending += node.value
    return document and loader.construct_document(document)


def _check_size(text: str) -> None:
    """Refuse a document that is too deep or too large with its aliases, before it is built."""
    anchors: dict[str | None, tuple[int, int]] = {}  # the number of values and the depth of each
    opened: list[tuple[str | None, int, int]] = []  # an anchor, the count before it, its depth
    count = 0
    for event in yaml.parse(text, LOADER):
        values, depth = int(isinstance(event, yaml.NodeEvent)), 0
        if isinstance(event, yaml.CollectionStartEvent):
            opened.append((event.anchor, count, 1))
            anchors[event.anchor] = MAX_YAML_VALUES, 0  # an alias inside it has no end
        elif isinstance(event, yaml.CollectionEndEvent):
            anchor, before, depth = opened.pop()
            anchors[anchor] = count - before, depth
        elif isinstance(event, yaml.AliasEvent):
            values, depth = anchors.get(event.anchor, (1, 0))
        count += values
        if opened:
            opened[-1] = *opened[-1][:2], max(opened[-1][2], depth + 1)
        if count > MAX_YAML_VALUES or len(opened) + depth > MAX_YAML_DEPTH:
            raise ValueError(
                f"with its aliases, it is past the limit of {MAX_YAML_VALUES:,} values or "
                f"{MAX_YAML_DEPTH} levels; state only the settings that differ, without aliases"
            )


def _refuse_doubled_keys(mapping: yaml.MappingNode) -> None:
    lines: dict[Hashable, int] = {}
    for key, _ in mapping.value:
        line = key.start_mark.line + 1
        if isinstance(key, yaml.ScalarNode) and key.value != "<<":
            if key.value in lines:
                where = f"lines {lines[key.value]} and {line}"
                raise ValueError(f"the key {key.value} is given twice, in {where}; join the two")
            lines[key.value] = line
