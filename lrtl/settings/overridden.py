"""Name a user's settings that have no effect, because they are overridden or cannot apply."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from lrtl.compat.config import is_complete, migrate
from lrtl.settings.layers import ROOT, layered, overlay, read_yaml
from lrtl.settings.resolve import AS_PAPER, METHODS, WHY_REPLACED, Layer

Keys = tuple[str, ...]  # the place of a value in the config
FLAGS = ("flags",)  # stands for the place of the layer that flags make


class Use(NamedTuple):
    """A section of the settings, as one kind of job reads it."""

    section: str
    layers: Sequence[Layer]
    resolved: Mapping[str, Any]  # the values that the job gets
    is_planned: bool = True  # else its outputs are finished
    unread: tuple[str, ...] = ()  # the keys that the job has no use for


def read_written(files: Iterable[Path], overrides: Mapping[str, Any]) -> dict[Keys, Any]:
    """Read the values that a user has written, including those that repeat a default."""
    layers = (*map(read_yaml, files), overlay({}, overrides))
    return dict(leaf for one in layers for leaf in _leaves(migrate(one, one.get("preset"))[0]))


def read_stated(files: Sequence[Path], overrides: Mapping[str, Any]) -> dict[Keys, Any]:
    """Read those values, with the presets' if a file is a complete copy of the defaults."""
    shipped = _shipped() if any(map(is_complete, map(read_yaml, files))) else {}
    return {k: v for k, v in shipped.items() if k[0] == "presets"} | read_written(files, overrides)


def describe_overridden(stated: Mapping[Keys, Any], uses: Iterable[Use]) -> list[str]:
    """Write a warning for each stated setting that is not used, and name the layer or the reason.

    A setting that applies to some uses is mentioned only while one of the others is planned. A
    choice of estimator or tracker that applies is not: an experiment may name a store of its own.
    """
    winners: dict[Keys, dict[Keys, Any]] = defaultdict(dict)
    replaced: dict[Keys, Any] = {}
    applied, planned = set[Keys](), set[Keys]()
    for use in uses:
        values = [one for one in _values(use) if one[0][-1] not in use.unread]
        final = {keys[-1]: (keys, value) for keys, value in values}
        for keys, value in (one for one in values if one[0] in stated):
            winner, used = final[keys[-1]]
            if used == value and keys[-1] in WHY_REPLACED and use.resolved[keys[-1]] != value:
                if value != _shipped().get(keys):  # else it is part of a copy of the defaults
                    replaced[keys] = use.resolved[keys[-1]]
                    planned |= {keys} if use.is_planned else set()
            elif used == value:
                applied.add(keys)
            elif not _is_deliberate(stated, keys, winner):
                winners[keys][winner] = used
                is_own_method = winner[0] == "stores" and keys[-1] == METHODS[use.section][0]
                planned |= {keys} if use.is_planned and not is_own_method else set()
    texts = []
    for keys in sorted({*winners, *replaced} - (applied - planned)):
        setting = f"Your setting {_describe(keys, stated[keys])}"
        where = " for some outputs" * (keys in applied)
        if keys in winners:
            others = ", and by ".join(_describe(*winner) for winner in winners[keys].items())
            texts += [f"{setting} is overridden{where} by {others}. To apply it, set it there."]
        if keys in replaced:
            reason = WHY_REPLACED[keys[-1]]
            texts += [f"{setting} is dropped{where}, and {replaced[keys]} is used: {reason}."]
    return texts


def _describe(keys: Keys, value: Any) -> str:
    if keys[:1] == FLAGS:
        return f"a flag of this command, which sets {value}"
    return f"{'.'.join(keys)}: {value}"


def keys_of(place: Keys, section: str) -> Keys:
    """Find where the config states a section of the layer at a place."""
    if place and place[-1].endswith(AS_PAPER):
        return ("paper_merge",)
    return place if place[:1] == ("stores",) else (*place, section)


def _values(use: Use) -> Iterator[tuple[Keys, Any]]:
    for place, layer in use.layers:
        section = keys_of(place, use.section)
        yield from (((*section, k), value) for k, value in (layer.get(use.section) or {}).items())


def _is_deliberate(stated: Mapping[Keys, Any], loser: Keys, winner: Keys) -> bool:
    """Tell whether a user wrote both values, other than by editing a copy of the defaults."""
    if winner not in stated:
        return False
    return stated[winner] != _shipped().get(winner) or stated[loser] == _shipped().get(loser)


@cache
def _shipped() -> dict[Keys, Any]:
    return dict(_leaves(layered(ROOT)))


def _leaves(config: Mapping[str, Any], above: Keys = ()) -> Iterator[tuple[Keys, Any]]:
    for key, value in config.items():
        if isinstance(value, Mapping):
            yield from _leaves(value, (*above, key))
        else:
            yield (*above, key), value
