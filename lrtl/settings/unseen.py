"""Hold the scored videos out of the teachers of an experiment that states `unseen`."""

from typing import Any

from lrtl.settings.resolve import has_teachers

SUFFIX = "_unseen"
Experiments = dict[str, dict[str, Any]]


def hold_out_teachers(experiments: Experiments) -> None:
    """Replace the teachers of such experiments by copies that hold those videos out too.

    >>> found = {"a": {}, "b": {"teachers": ["a"], "unseen": True}}
    >>> hold_out_teachers(found)
    >>> found["b"]["teachers"], found["a_unseen"]
    (['a_unseen'], {'unseen': True})
    """
    for stated in [*experiments.values()]:
        if stated.get("unseen") and has_teachers(stated):
            stated |= _sources(experiments, stated)


def _sources(experiments: Experiments, stated: dict[str, Any]) -> dict[str, Any]:
    """Name the copies of the experiments whose networks or masks one experiment uses."""
    keys = filter(stated.get, ("of", "start", "targets", "refines"))
    found: dict[str, Any] = {key: _held_out(experiments, stated[key]) for key in keys}
    if has_teachers(stated):
        found["teachers"] = [_held_out(experiments, name) for name in stated["teachers"]]
    return found


def _held_out(experiments: Experiments, name: str) -> str:
    """Name a copy of an experiment that trains on no scored video, and add it if it is new."""
    stated = experiments.get(name)
    if stated is None or stated.get("trained_on"):  # an unknown name is reported elsewhere
        return name
    copy = stated | _sources(experiments, stated) | ({} if stated.get("of") else {"unseen": True})
    while experiments.setdefault(name, copy) != copy:
        name += SUFFIX
    return name
