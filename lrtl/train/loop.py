"""One visible loop for everything that trains: from batches to averaged weights, resumable."""

import signal
from collections.abc import Generator
from contextlib import closing, contextmanager
from pathlib import Path
from threading import Event

from torch import nn

from lrtl.files.code import code_of
from lrtl.files.runs import growing_metrics
from lrtl.machine.compute import Compute
from lrtl.machine.precision import is_fast
from lrtl.settings.stages import TrainConfig
from lrtl.train.checkpoints import load_checkpoint, save_checkpoint
from lrtl.train.learner import Learner
from lrtl.train.loader import Steps, read_ahead
from lrtl.train.task import TrainingTask
from lrtl.train.trainer import Trainer

READ_EVERY = 25  # steps between readings of losses, for which a GPU is waited for
GRACE_SECONDS = 50  # from SIGTERM to the end of a training whose step or checkpoint is stuck


def fit(
    model: nn.Module,
    task: TrainingTask,
    training: TrainConfig,
    seed: int,
    settings: str,
    out: Path,
    stop: Event | None = None,
) -> None:
    """Train a model and save its averaged weights.

    Writes `weights.safetensors`, `metrics.csv` and `config.yaml` into `out`. A checkpoint beside
    it, `{out}.checkpoint`, lets a killed run go on; on CPU the result is the same bit by bit,
    apart from the timings among the metrics.

    The losses of up to `READ_EVERY` steps are read together, for which alone, beside what an
    objective decomposes, the loop waits for a GPU; one that diverged takes the steps up to the next
    reading too, but saves none of them.

    `computed_in` of `config.yaml` names the precision of the model's passes, or all in turn where a
    run by `precision: auto` went on on another kind of machine; then its bytes are of neither.

    Args:
        model: with the weights to begin with.
        task: its batches and its objective.
        training: steps, learning rate and averaging.
        seed: of batches and of dropout.
        settings: text of all that the weights depend on, by which a checkpoint is told.
        out: the run's folder.
        stop: once it is set, the running step is finished, a checkpoint is saved and the run ends.

    Raises:
        FloatingPointError: the loss or its gradient is not finite; the step is named.
        InterruptedError: it was told to stop; the step it goes on from is named.
    """
    checkpoint = Path(f"{out}.checkpoint")
    parts = fit, model, task.draw, task.objective
    code = code_of(getattr(part, "__module__", "") for part in parts)
    state = load_checkpoint(checkpoint, settings, code)
    compute = _start_compute(training.precision, state)
    learner = Learner(model, training, compute, task.loss)
    print(f"Training in {compute.precision}")
    trainer = Trainer(learner, task, out, settings, state or {})

    def save() -> None:
        save_checkpoint(checkpoint, trainer.state_dict() | {"code": code})

    steps = range(trainer.step, training.steps)
    batches = read_ahead(Steps(task.draw, seed), steps, training.workers, compute.is_gpu, stop)
    with _cancelling_deadline(stop), closing(batches), closing(trainer):
        for drawn in trainer.pace.timed(batches):
            trainer.train_on(task.build(drawn, compute), seed)
            is_last = trainer.step == training.steps
            is_saved = trainer.step % training.checkpoint_every == 0 and not is_last
            if is_saved or is_last or trainer.step % READ_EVERY == 0:
                trainer.report()
            if stop is not None and stop.is_set():
                break
            if is_saved:
                save()
        if trainer.step < training.steps:
            save()
            raise InterruptedError(f"stopped; run again, it goes on from step {trainer.step}")

    if steps:
        print(f"Trained {trainer.pace.summary()}")
    trainer.write_run()
    checkpoint.unlink(missing_ok=True)
    growing_metrics(out).unlink(missing_ok=True)
    trainer.snapshots.discard()


def _start_compute(wanted: str, state: dict | None) -> Compute:
    """Open the device. A resumed `auto` run keeps its precision, unless that is slow here."""
    if wanted == "network":
        raise ValueError("the precision network is for configs; pass auto, float32 or bfloat16")
    compute = Compute.start(wanted)
    if wanted == "auto" and state and state["precisions"]:
        before = state["precisions"][-1]
        if is_fast(before, compute.device):
            return compute.in_precision(before)
    return compute


class _Terminated(Event):
    """Set by SIGTERM, which also starts a timer that kills the process."""


def stop_at_sigterm() -> Event:
    """Return an event for `fit` that SIGTERM sets from now on.

    If `fit` has not saved a checkpoint `GRACE_SECONDS` later, the process is killed.
    """
    stop = _Terminated()

    def terminate(*_: object) -> None:
        if not stop.is_set():
            stop.set()
            signal.signal(signal.SIGALRM, signal.SIG_DFL)  # ends even a call that is stuck in C
            signal.alarm(GRACE_SECONDS)

    signal.signal(signal.SIGTERM, terminate)
    return stop


@contextmanager
def _cancelling_deadline(stop: Event | None) -> Generator[None]:
    try:
        yield
    finally:
        if isinstance(stop, _Terminated) and stop.is_set():
            signal.alarm(0)
