"""The loop over shots that `lrtl segment` and `lrtl.segment` share."""

from collections.abc import Callable, Collection
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from lrtl.clips.failures import Failures
from lrtl.clips.folder import STREAMING, UNFINISHED, remove
from lrtl.clips.naming import clip_name
from lrtl.clips.qualities import Options
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.training_free import Pictures, TrainingFree
from lrtl.commands.jobs import LOCK, Failed, alone
from lrtl.datasets.clips import Shot
from lrtl.files.locks import locked
from lrtl.inference.survey import Survey
from lrtl.machine.clock import Clock

if TYPE_CHECKING:
    from lrtl.clips.networks import Networks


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
    networks: "Networks | None" = None,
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
        networks: those that must be there afterwards, even if no shot is pending.

    Raises:
        ValueError: another call works in the same folder, or weights are not available.
        Stopped: a ValueError too; a training was interrupted.
    """

    def finish(name: str, segment: Callable[[Shot], Segmentation] | None) -> None:
        failed_before = len(failures)
        for shot in groups[name]:
            if segment and shot in pending:
                with failures.caught(shot.name):
                    _hand_over(shot, segment(shot), deliver)
        if not options.keep_work and len(failures) == failed_before:
            _clear(work / name, groups[name])

    if options.experiment:
        due = {name for name, group in groups.items() if any(shot in pending for shot in group)}
        return _train(groups, due, networks, finish, work.resolve(), options, failures, clock)
    assert source is not None
    with alone(work.resolve() / STREAMING), ExitStack() as stack:
        if not pending:
            return finish(STREAMING, None)
        method = TrainingFree(options, work, clock or Clock(), clock is not None, stack)
        finish(STREAMING, partial(_stream, method, source))


def _train(
    groups: dict[str, list[Shot]],
    due: set[str],
    networks: "Networks | None",
    finish: Callable[[str, Callable[[Shot], Segmentation] | None], None],
    work: Path,
    options: Options,
    failures: Failures,
    clock: Clock | None,
) -> None:
    """Train the networks whose masks are `due`, and those that the output folder lacks."""
    from lrtl.clips.networks import run_in
    from lrtl.commands import workflow_run  # pandas, which the default does not need

    if networks and options.keep_work:
        due = due | (networks.runs.keys() - networks.current)
    gpus, trainings = workflow_run.choose_gpus(options.quality) if due else 0, {}
    work.mkdir(parents=True, exist_ok=True)
    with locked(work / LOCK, wait=False):  # no other call may change a planned folder
        for name in filter(due.__contains__, groups):
            with alone(work / name):
                trainings[name] = workflow_run.plan_training(
                    groups[name], work / name, options, gpus
                )
        workflow_run.announce(trainings.values())
        if networks:
            networks.save(networks.current - due)
        for name in groups:
            with alone(work / name) as lock:
                workflow_run.complete_run(run_in(work / name, options.experiment))
                if name not in due:
                    finish(name, None)
                    continue
                try:
                    segment = workflow_run.train_on(
                        trainings[name], work / name, options, lock, clock
                    )
                except Failed as error:
                    failures.append(error)
                    continue
                if networks:
                    networks.save(networks.current | {name})
                finish(name, segment)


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
