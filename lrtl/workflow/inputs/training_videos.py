"""Bound the cost of self-training on a user's folder: sample its videos, and condense long ones."""

import logging
from functools import cache
from typing import Any

from lrtl.datasets.registry import datasets_of, folders_of
from lrtl.datasets.sparse import CONDENSED, WINDOW
from lrtl.settings.methods import IMPORTED
from lrtl.settings.resolve import SELF_TRAINED, has_teachers, resolve, run_of

USUAL_VIDEOS = 50  # `training.steps` is for this many; more videos get more steps

logger = logging.getLogger(__name__)


def student_of(config: dict[str, Any], dataset: str, experiment: str) -> str | None:
    """Name the self-trained experiment whose sample of a folder a run trains on, if it has one.

    That is its own experiment, or the first that it teaches. A row of the table trains on all.
    """
    if dataset not in folders_of(config):
        return None
    experiments, student = config["experiments"], experiment
    if not has_teachers(experiments[experiment]):
        taught = (n for n, one in experiments.items() if experiment in (one.get("teachers") or ()))
        rows = (run_of(config, dataset, row) for row in config["tables"].get(dataset, ()))
        student = None if (dataset, experiment) in rows else next(taught, None)
    return student if student and _own(config, dataset, student).get("max_videos") else None


def sample_videos(
    config: dict[str, Any], dataset: str, experiment: str, names: list[str]
) -> list[str]:
    """Choose the sequences that a run trains on, among some of a dataset.

    A student also gets all videos with corrections. A teacher gets the condensed form of long ones.
    """
    from lrtl.datasets.recording import is_readable  # decoders are slow to import

    if not (student := student_of(config, dataset, experiment)):
        return names
    folder, own = datasets_of(config)[dataset], _own(config, dataset, student)
    count = min(own["max_videos"], len(names))
    even = [names[(2 * n + 1) * len(names) // (2 * count)] for n in range(count)]
    wanted = {
        *even,
        *(name for name in names if student == experiment and name in folder.corrections),
    }
    chosen = {name for name in wanted if is_readable(folder.recording(name))} or wanted
    for name in sorted(wanted - chosen):
        _warn(f"Not trained on: {folder.recording(name)} cannot be read; replace it, or remove it")
    if student == experiment:
        return [name for name in names if name in chosen]
    return [source_of(config, dataset, name, own["clips"]) for name in even if name in chosen]


def source_of(config: dict[str, Any], dataset: str, sequence: str, clips: int) -> str:
    """Name the prepared sequence from which some clips come: the whole, or the condensed one."""
    from lrtl.datasets.recording import is_brief

    if dataset not in folders_of(config) or not student_of(config, dataset, SELF_TRAINED):
        return sequence
    settings, recording = resolve(config, dataset), datasets_of(config)[dataset].recording(sequence)
    methods = {settings["flow"]["estimator"], settings["tracks"]["tracker"]}
    is_whole = methods & {*IMPORTED.values()} or is_brief(recording, clips * WINDOW)
    return sequence if is_whole else CONDENSED.format(clips) + sequence


def with_more_steps(training: dict[str, Any], videos: int) -> dict[str, Any]:
    """Lengthen a schedule in proportion to the videos, if they are more than usual.

    >>> with_more_steps({"steps": 600, "decay_steps": 600}, 75)
    {'steps': 900, 'decay_steps': 900}
    """
    keys, videos = ("steps", "decay_steps"), max(videos, USUAL_VIDEOS)
    return training | {key: training[key] * videos // USUAL_VIDEOS for key in keys}


def _own(config: dict[str, Any], dataset: str, experiment: str) -> dict[str, Any]:
    return resolve(config, dataset, experiment)["self_training"]


@cache
def _warn(text: str) -> None:
    logger.warning(text)
