"""The loop over shots that `lrtl segment` and `lrtl.segment` share."""

import logging
from collections.abc import Callable, Collection
from functools import partial
from pathlib import Path
from typing import NamedTuple

from lrtl.clips.failures import Failures
from lrtl.clips.folder import STREAMING, UNFINISHED, remove
from lrtl.clips.naming import clip_name
from lrtl.clips.qualities import Options
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.training_free import Pictures, TrainingFree
from lrtl.commands.jobs import LOCK, Failed, alone
from lrtl.datasets.clips import Shot
from lrtl.inference.survey import Survey
from lrtl.machine.clock import Clock

logger = logging.getLogger(__name__)


class Source(NamedTuple):
    """What a training-free quality needs of a shot."""

    survey: Callable[[Shot], Survey]
    pictures: Pictures
    title: Callable[[Shot], str | None] = lambda _: None  # of its progress bar


def work_groups(shots: list[Shot], options: Options) -> dict[str, list[Shot]]:
    """Group the shots that are processed together, by the name of their work folder.

    Portrait shots get a network of their own, because a network has one input size.
    """
    if not options.experiment:
        return {STREAMING: shots}
    groups: dict[str, list[Shot]] = {}
    mixed = len({shot.upright for shot in shots}) > 1
    for shot in shots:
        together = "upright" if mixed and shot.upright else "together"
        groups.setdefault(shot.clip if options.each else together, []).append(shot)
    if options.each:
        return {clip_name(shot.name for shot in group): group for group in groups.values()}
    return groups


def segment_shots(
    groups: dict[str, list[Shot]],
    pending: Collection[Shot],
    source: Source | None,
    deliver: Callable[[Shot, Segmentation], None],
    work: Path,
    options: Options,
    failures: Failures,
    clock: Clock | None = None,
) -> None:
    """Segment shots and hand each result on. A shot or a training that fails stops no other.

    Args:
        groups: the result of `work_groups`.
        pending: the shots to segment. A network is trained on the others of their group too.
        source: gives the surveys and frames; a quality that trains needs none.
        deliver: receives a shot and its result, which is valid only during that call.
        work: the folder of the work folders.
        options: of the call.
        failures: receives the errors.
        clock: counts the CPU time of the stages. With a clock, results also have probabilities.

    Raises:
        ValueError: another call works in the same folder, or weights are not available.
        Stopped: a ValueError too; a training was interrupted.
    """
    for number, (name, group) in enumerate(groups.items(), 1):
        shots, folder = [shot for shot in group if shot in pending], work.resolve() / name
        with alone(folder) as lock:
            failed_before = len(failures)
            if shots and options.experiment:
                from lrtl.commands import workflow_run  # pandas, which the default does not need

                logger.info(f"Training network {number} of {len(groups)} in {folder}")
                try:
                    segment = workflow_run.train_on(group, folder, options, lock, clock)
                except Failed as error:
                    failures.append(error)
                    continue
            elif shots:
                assert source is not None
                method = TrainingFree(options, work, clock or Clock(), clock is not None)
                segment = partial(_stream, method, source)
            for shot in shots:
                with failures.caught(shot.name):
                    _hand_over(shot, segment(shot), deliver)
            if not options.keep_work and len(failures) == failed_before:
                _clear(folder, group)


def _stream(method: TrainingFree, source: Source, shot: Shot) -> Segmentation:
    return method.segment(shot, source.survey(shot), source.pictures, source.title(shot))


def _hand_over(
    shot: Shot, result: Segmentation, deliver: Callable[[Shot, Segmentation], None]
) -> None:
    """Deliver a result, and only then remove the journal from which a later call would continue."""
    try:
        deliver(shot, result)
    finally:
        if result.journal:
            result.journal.close()
    if result.journal:
        result.journal.path.unlink()


def _clear(folder: Path, shots: list[Shot]) -> None:
    """Remove what the masks of some shots were made from; records of earlier releases stay."""
    for path in folder.iterdir():
        if path.name == "unrefined":  # also has the masks of other calls
            for shot in shots:
                remove(path / shot.name)
        elif path.stem not in (LOCK, Path(UNFINISHED).name) and path.suffix != ".json":
            remove(path)
