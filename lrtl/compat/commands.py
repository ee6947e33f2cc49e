"""Command lines, calls and rule names of earlier releases, in today's terms."""

import json
from collections.abc import Callable, Collection, Iterable, Sequence
from functools import wraps
from inspect import Signature, signature
from pathlib import Path
from pkgutil import resolve_name
from typing import Annotated, Any

from cyclopts import Parameter

from lrtl.compat.config import IMPLIED_BY_VERSION_1

RENAMED_SUBCOMMANDS = {
    "movi-video": "exact-video",
    "movi-segment": "exact-segment",
    "movi-table": "exact-table",
    "movi-landscape": "feasibility",
}
RENAMED_RULES = {
    "segment": ("components", "merge"),
    "fetch_archive": ("fetch",),
    "fetch_weights": ("fetch",),
    **{old.replace("-", "_"): (new.replace("-", "_"),) for old, new in RENAMED_SUBCOMMANDS.items()},
}
# Subcommands that only the rules for old targets call. They are left out of the help.
HIDDEN_SUBCOMMANDS = {"component-labels": "lrtl.retired.components:write_labels"}
REMOVED_FLAGS = {"tracks": "--boundary", "table": "--runs", "paper-table": "--runs"}
REMOVED_FLAGS |= {"train": "--proposals"}
OF_MOTION = ("flow", "tracks", "gaps", "positions")  # the arguments that self-training never read
OLD_MERGE = {"refinement": "none", "outlines": "components", "steady": 0, "proposed": 0.0}

Flags = dict[str, list[str]]


def upgrade_command(words: Sequence[str]) -> list[list[str]]:
    """Rewrite the arguments of `lrtl` as the calls that do the same today.

    A call of today comes back as it is.
    """
    if not words:
        return [[]]
    verb, rest = RENAMED_SUBCOMMANDS.get(words[0], words[0]), list(words[1:])
    flags = _grouped(rest)
    if "--help" in flags or "-h" in rest:
        return [["merge" if verb == "masks" else verb, *rest]]
    if verb == "masks":
        return _masks(flags)
    implied = _missing(flags, _implied(verb, flags))
    if verb == "train" and rest and "--flow" not in flags:  # as 0.9.0 called self-training
        unread = {f"--{name}" for name in OF_MOTION}
        return [["self-train", *_words(flags, flags.keys() - unread), *implied]]
    if REMOVED_FLAGS.get(verb) in flags:
        rest = _words(flags, flags.keys() - {REMOVED_FLAGS[verb]})
    return [[verb, *rest, *implied]]


def self_trains_without_flow(train: Callable[..., None]) -> Callable[..., None]:
    """Keep the calls by which `train_segmenter` of 0.9.0 did self-training."""
    names = [*signature(train).parameters, "proposals"]

    @wraps(train)
    def call(*values: Any, **named: Any) -> None:
        given = dict(zip(names, values, strict=False), **named)
        if given.get("flow") is not None:
            return train(**{name: given[name] for name in given.keys() - {"proposals"}})
        self_train = resolve_name("lrtl.train.self_training:self_train")
        return self_train(**{name: given[name] for name in given.keys() - {*OF_MOTION}})

    # The command line still offers both flags as optional ones.
    own = dict(signature(train).parameters)
    hidden = Annotated[list[Path] | None, Parameter(show=False)]
    own["flow"] = own["flow"].replace(default=None, annotation=list[Path] | None)
    own["proposals"] = own["positions"].replace(name="proposals", annotation=hidden)
    call.__annotations__ = {name: one.annotation for name, one in own.items()}
    vars(call)["__signature__"] = Signature([*own.values()], __validate_parameters__=False)
    return call


def upgrade_rule_names(names: Iterable[str], known: Collection[str]) -> frozenset[str]:
    """Replace the old names of rules, as in `--forcerun segment`."""
    renamed = {old: new for old, new in RENAMED_RULES.items() if old not in known}
    return frozenset(new for name in names for new in renamed.get(name, (name,)))


def _implied(verb: str, flags: Flags) -> dict[str, object]:
    """Find the values of the flags that a subcommand has required since version 2."""
    if verb in ("train", "landscape") and "--batches" not in flags:
        implied: dict[str, object] = {
            "boundary": "paper",
            "track_floor": _value(flags, "--track-visibility"),
        }
        implied |= IMPLIED_BY_VERSION_1["samples"] | IMPLIED_BY_VERSION_1["losses"]
        if verb == "train":
            return implied | IMPLIED_BY_VERSION_1["network"]
        return implied | {"quads": 1, "quad_gaps": 1, "quad_offset": 1, "flip": 0}  # all unused
    if verb == "table" and (table := _value(flags, "--table")):
        stem = Path(table).stem.removesuffix("_table")
        return {"differences": Path(table).with_name(f"{stem}_differences.csv")}
    if verb == "speed":
        return {"experiment": Path(_value(flags, "--weights")).absolute().parent.parent.name}
    return {"touching": "components"} if verb == "objects" else {}


def _masks(flags: Flags) -> list[list[str]]:
    """Split `lrtl masks` into inference, merging, and the components as indexed PNGs."""
    labels, network = _value(flags, "--components"), {"--weights", "--backbone-weights"}
    sequence, store = _words(flags, {"--sequence"}), f"{labels.rstrip('/')}.zarr"
    merging = _words(flags, flags.keys() - network - {"--masks", "--components"})
    merging += _missing(flags, OLD_MERGE | {"gap": _smallest_gap(_value(flags, "--flow"))})
    return [
        ["components", *_words(flags, network), *sequence, f"--out={store}"],
        ["merge", *merging, f"--components={store}", f"--out={_value(flags, '--masks')}"],
        ["component-labels", *sequence, f"--components={store}", f"--out={labels}"],
    ]


def _smallest_gap(flow: str) -> int:
    try:
        stored = json.loads(Path(flow, "zarr.json").read_bytes())["attributes"]
        return min(gap for gap in stored["gaps"] if gap > 0)
    except (OSError, KeyError, ValueError):  # `lrtl merge` says what is wrong with the store
        return 1


def _grouped(words: Iterable[str]) -> Flags:
    """Group words by the flag that begins each group. Positional arguments come first."""
    flags: Flags = {"": []}
    group = flags[""]
    for word in words:
        if word.startswith("--"):
            group = flags.setdefault(word.partition("=")[0], [])
        group.append(word)
    return flags


def _words(flags: Flags, names: Collection[str]) -> list[str]:
    return [word for name, group in flags.items() if name in names for word in group]


def _value(flags: Flags, name: str) -> str:
    first, *others = flags.get(name, [""])
    return others[0] if others else first.partition("=")[2]


def _missing(flags: Flags, values: dict[str, object]) -> list[str]:
    named = {f"--{name.replace('_', '-')}": value for name, value in values.items()}
    return [f"{name}={value}" for name, value in named.items() if name not in flags]
