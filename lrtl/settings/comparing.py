"""Compare stored settings with wanted ones by their values, whatever their order or spelling."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import MISSING, fields
from typing import Any

from lrtl.files.formats import migrate_run, same_store, without_release
from lrtl.files.precisions import serves
from lrtl.settings.custom import OPTIONS, is_custom, spell_options, upgraded
from lrtl.settings.stages import PACE, SECTIONS, weighs_tracks

Record = Mapping[str, Any]
TRAINED_BY = ("network", "samples", "losses", "training")
UNORDERED = ("gaps", "quad_gaps")
OF_TRACKS = ("window_survival", "window_sides", "moving_share", "track_scale", "polynomial_basis")

# The settings that may be left out, with the value that they then have.
DEFAULTS = {
    field.name: field.default
    for stage in SECTIONS.values()
    for field in fields(stage)
    if field.default not in (MISSING, None)
}


def canonical(value: Any) -> tuple[str, ...]:
    """Spell a value, or the words of a flag, in one way: `20`, `20.0` and `["20"]` are equal."""
    if isinstance(value, list | tuple):
        return tuple(word for part in value for word in canonical(part))
    try:
        return (f"{float(str(value)):.15g}",)
    except ValueError:
        return (str(value),)


def changed_settings(
    section: str, stored: Record, wanted: Record, ignored: Collection[str] = ()
) -> list[str]:
    """Describe the settings of a section that differ, as in "flow.updates was 20, is now 12"."""
    changes = _changes(section, stored, wanted, ignored)
    return [f"{section}.{name} was {was}, is now {now}" for name, _, was, now in changes]


def differing(
    section: str, stored: Record, wanted: Record, ignored: Collection[str] = ()
) -> dict[str, Any]:
    """Give the stored values of the settings of a section that differ."""
    return {name: value for name, value, *_ in _changes(section, stored, wanted, ignored)}


def _changes(
    section: str, stored: Record, wanted: Record, ignored: Collection[str]
) -> Iterator[tuple[str, Any, str, str]]:
    """Yield the name, the stored value and both spellings of each setting that differs.

    A setting that either side leaves out has its default. Without a default it is not compared.
    Files, and settings that do not affect a result, are not compared either.
    """
    for field in fields(SECTIONS[section]):
        name = field.name
        values = [record.get(name, field.default) for record in (stored, wanted)]
        if name in (*PACE, *ignored) or field.default is None or MISSING in values:
            continue
        if name in OPTIONS.values():  # a flag is a list of one word
            values = [spell_options(one[0] if isinstance(one, list) else one) for one in values]
        was, now = ([*map(upgraded, canonical(one))] for one in values)
        if name == "precision" and serves(was[0], now[0]):
            continue
        if (sorted(was) != sorted(now)) if name in UNORDERED else (was != now):
            yield name, values[0], _shown(was), _shown(now)


def unread_settings(run: Record) -> tuple[str, ...]:
    """Name the settings without effect on a stored run: of inference, and of unused parts."""
    unread = ["encoded_fraction", *(() if weighs_tracks(run.get("losses") or {}) else OF_TRACKS)]
    if canonical((run.get("training") or {}).get("ema_every")) == ("0",):
        unread.append("ema_cap")
    (network,) = canonical((run.get("network") or {}).get("network"))
    if network != "dino_decoder" and not is_custom(network):
        unread += ["key_noise", "logit_range"]
    return tuple(unread)


def same_run(stored: Record, wanted: Record) -> bool:
    """Tell whether a checkpoint's settings are the wanted ones, whichever release wrote them."""
    stored = migrate_run(dict(stored))
    for key, now in without_release(wanted).items():
        was = without_release(stored.get(key))
        if key in TRAINED_BY and was:
            weights = "backbone_weights"
            changes = changed_settings(key, was, now, unread_settings(stored))
            same = not changes and was.get(weights) == now.get(weights)
        elif key in ("flow", "tracks") and isinstance(was, dict):
            same = now is None or same_store(was, now)  # version 1 names tracks that it never read
        else:
            same = was == now or (key in ("content", "data") and key not in stored)
        if not same:
            return False
    return all(stored.get(key) == wanted.get(key) for key in ("gaps", "starts"))


def _shown(words: list[str]) -> str:
    return words[0] if len(words) == 1 else f"[{', '.join(words)}]"
