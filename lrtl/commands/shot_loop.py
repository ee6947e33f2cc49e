"""The loop over shots that `lrtl segment` and `lrtl.segment` share."""

from collections.abc import Callable, Collection
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from lrtl.clips.failures import Failures
from lrtl.clips.folder import STREAMING, UNFINISHED
from lrtl.clips.frame_clock import FrameClock
from lrtl.clips.qualities import Options
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.training_free import Pictures, TrainingFree
from lrtl.commands.jobs import alone
from lrtl.datasets.clips import Shot
from lrtl.files.whole import remove_recorded
from lrtl.inference.survey import Survey
from lrtl.machine.clock import Clock


class Source(NamedTuple):
    """Where a shot's survey and frames come from."""

    survey: Callable[[Shot], Survey]
    pictures: Pictures
    title: Callable[[Shot], str | None] = lambda _: None  # of its progress bar


def segment_shots(
    shots: list[Shot],
    pending: Collection[Shot],
    source: Source,
    deliver: Callable[[Shot, Segmentation], None],
    work: Path,
    options: Options,
    failures: Failures,
    clock: Clock | None = None,
) -> None:
    """Segment shots and hand each result on. A shot that fails stops no other.

    Args:
        shots: all shots of the call.
        pending: those to segment.
        source: gives the surveys and frames.
        deliver: receives a shot and its result, which is valid only during that call.
        work: the folder of the work folders.
        options: of the call.
        failures: receives the errors.
        clock: counts the CPU time of the stages. With a clock, results also have probabilities.

    Raises:
        ValueError: another call works in the same folder, or weights are not available.
    """
    failed_before = len(failures)
    with alone(work.resolve() / STREAMING), ExitStack() as stack:
        if pending:
            method = TrainingFree(options, work, clock or Clock(), clock is not None, stack)
            for shot in filter(pending.__contains__, shots):
                with failures.caught(shot.name):
                    survey, title = source.survey(shot), source.title(shot)
                    frame_clock = FrameClock.of(shot, options.timing.fps)
                    if (pauses := frame_clock.pauses(shot.every)) is not None:
                        survey = survey._replace(pauses=pauses)
                    _hand_over(shot, method.segment(shot, survey, source.pictures, title), deliver)
        if not options.keep_work and len(failures) == failed_before:
            _clear(work / STREAMING, shots)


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
    """Remove what the masks of some shots were made from, as far as it has checksums."""
    for path in folder.iterdir():
        if path.name == "unrefined":  # also has the masks of other calls
            for shot in shots:
                remove_recorded(path / shot.name)
        elif path.is_dir() and path.name != Path(UNFINISHED).name:
            remove_recorded(path)
