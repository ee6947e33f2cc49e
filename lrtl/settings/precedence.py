"""Let a user's setting win over a preset, although presets lie over the top-level sections."""

from collections.abc import Iterable
from typing import Any

from lrtl.compat.config import is_complete
from lrtl.settings.stages import SECTIONS

Layer = dict[str, Any]

STEPS, DECAY_STEPS = ("training", "steps"), ("training", "decay_steps")


def over_presets(below: Layer, layer: Layer) -> Layer:
    """Write the settings of a user's layer into the presets below it that state them too.

    The settings of an experiment likewise replace its values for single presets. Of a copy of the
    defaults, only the edited values count. Neither argument is changed.
    """
    if is_complete(layer) and layer["presets"]:  # they replace those below
        return below
    own, usual = _settings(layer), _settings(below)
    edited = {keys: value for keys, value in own.items() if value != usual.get(keys)}
    own = edited if len(own) - len(edited) > len(usual) / 2 else own
    experiments = {name: _with_steps(one, own) for name, one in below["experiments"].items()}
    stated = layer.get("experiments")
    for name, experiment in stated.items() if isinstance(stated, dict) else ():
        if name in experiments:
            experiments[name] = _with_settings(experiments[name], _settings(experiment))
    return _with_settings(below, own) | {"experiments": experiments}


def unstated(datasets: Layer, layers: Iterable[Layer], preset: str) -> Layer:
    """Drop those of a preset's settings for single datasets that a user has stated for all."""
    stated = set[tuple[str, str]]()
    for layer in layers:
        stated.update(_settings(layer))
        if isinstance(presets := layer.get("presets"), dict):
            stated.update(_settings(presets.get(preset)))
    return {
        name: {
            section: {key: value for key, value in own.items() if (section, key) not in stated}
            for section, own in dataset.items()
        }
        for name, dataset in datasets.items()
    }


def _with_steps(experiment: Any, settings: dict[tuple[str, str], Any]) -> Any:
    """Replace the steps that an experiment states only for single presets."""
    is_pretrained = isinstance(experiment, dict) and experiment.get("trained_on")
    if is_pretrained or STEPS in _settings(experiment):
        return experiment
    schedule = {keys: settings[keys] for keys in (STEPS, DECAY_STEPS) if keys in settings}
    return _with_settings(experiment, schedule)


def _settings(layer: Any) -> dict[tuple[str, str], Any]:
    """Flatten the sections of a layer that has not been checked yet."""
    sections = {name: layer.get(name) for name in SECTIONS} if isinstance(layer, dict) else {}
    return {
        (name, key): value
        for name, section in sections.items()
        for key, value in (section.items() if isinstance(section, dict) else ())
    }


def _with_settings(owner: Any, settings: dict[tuple[str, str], Any]) -> Any:
    """Replace values in the presets of a config or of an experiment."""
    if not isinstance(owner, dict) or not isinstance(owner.get("presets"), dict):
        return owner
    presets = dict(owner["presets"])
    for name in presets:
        usual = _settings(presets[name])
        new = {keys: value for keys, value in settings.items() if keys in usual}
        steps, decay = settings.get(STEPS), usual.get(DECAY_STEPS)
        if isinstance(steps, int) and isinstance(decay, int):
            new.setdefault(DECAY_STEPS, max(steps, decay))  # the learning rate lasts to the end
        for (section, key), value in new.items():
            presets[name] = presets[name] | {section: presets[name][section] | {key: value}}
    return owner | {"presets": presets}
