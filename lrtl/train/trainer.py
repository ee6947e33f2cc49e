"""The state of a run in progress: its step, metrics, snapshots and warnings."""

import sys
from pathlib import Path
from typing import Any

import pandas as pd
from tqdm import tqdm

from lrtl.files.runs import LOSS_WEIGHTS, SNAPSHOTS
from lrtl.files.tables import write_csv
from lrtl.files.whole import remove_if_recorded
from lrtl.train.collapse import find_collapse
from lrtl.train.learner import Learner
from lrtl.train.metrics import Pace, explain, read_metrics
from lrtl.train.runs import save_run, save_weights, settings_text
from lrtl.train.snapshots import Snapshots
from lrtl.train.task import Tensors, TrainingTask
from lrtl.train.watching import METRICS, Watcher


class Trainer:
    """Takes the steps of a run, and keeps all that its checkpoint holds. Close it after use.

    Args:
        learner: the network and its optimiser.
        task: its objective.
        out: the run's folder.
        settings: the text of all that the weights depend on.
        state: the `state_dict` to resume from, or an empty one.
    """

    def __init__(
        self, learner: Learner, task: TrainingTask, out: Path, settings: str, state: dict[str, Any]
    ) -> None:
        self.learner, self.task, self.out, self.settings = learner, task, out, settings
        for name in learner.parts.keys() & state.keys():
            learner.parts[name].load_state_dict(state[name])
        self.step: int = state.get("step", 0)  # the next one
        self.metrics: list[dict[str, Any]] = state.get("metrics", [])
        self.unread: list[dict[str, Any]] = []  # the metrics that are still on the device
        precisions = *state.get("precisions", ()), learner.compute.precision
        self.precisions = [*dict.fromkeys(precisions)]
        # The first collapse is kept, because a run that regains its contrast can still be poor.
        self.collapse: str | None = state.get("collapse")
        self.warned: set[str] = set()
        self.terms: list[str] = []

        steps = learner.training.steps
        self.snapshots = Snapshots(out, learner.average, steps, settings, state.get(SNAPSHOTS))
        self.watcher = Watcher(out, steps, state.get("pictures", {}))
        self.pace = Pace()
        self.bar = tqdm(desc="train", total=steps, initial=self.step, unit="step")

    def train_on(self, batch: Tensors, seed: int) -> None:
        """Take the next step."""
        learner = self.learner
        try:
            terms = learner.losses(self.task.objective, batch, seed, self.step)
        except (RuntimeError, TypeError) as error:
            self._read_metrics()  # the first step that diverged is named
            explain(error, f"{self.out}, step {self.step}", learner.outputs, batch)
            raise
        if self.task.is_segmenter:
            self.watcher.draw(self.step, batch["frames"], learner.outputs[0])
        self.unread.append(learner.descend(terms, self.step))
        self.terms = [*terms]
        self.step += 1
        self.bar.update()
        if self.task.is_segmenter:
            self.snapshots.take(self.step)

    def report(self) -> None:
        """Wait for the device, show the latest metrics, and warn of a collapse or of waiting."""
        self._read_metrics()
        self.watcher.update(self.metrics)
        last, training = self.metrics[-1], self.learner.training
        shown = {name: f"{last[name]:.3g}" for name in self.terms}
        self.bar.set_postfix(shown | {"waiting": f"{last['waiting']:.0%}"}, refresh=False)
        self.collapse = self.collapse or find_collapse(self.metrics, training)
        self._warn_once("collapse", self.collapse and f"has collapsed: {self.collapse}")
        self._warn_once("waiting", self.pace.advice(training.workers))

    def state_dict(self) -> dict[str, Any]:
        """Collect all that another process needs to go on with the same result."""
        self._read_metrics()
        parts = {name: part.state_dict() for name, part in self.learner.parts.items()}
        return parts | {
            "step": self.step,
            "metrics": self.metrics,
            "precisions": self.precisions,
            "collapse": self.collapse,
            "pictures": self.watcher.pictures,
            "settings": self.settings,
            SNAPSHOTS: self.snapshots.state,
        }

    def write_run(self) -> None:
        """Judge the trained network, and write the run's folder."""
        average, task = self.learner.average, self.task
        findings: dict[str, Any] = {}
        if self.collapse:
            findings = {"collapse": self.collapse}
        elif task.judge:
            findings = task.judge(average, self.learner.compute)
        write_csv(pd.DataFrame(self.metrics), self.out / METRICS)
        snapshots = self.snapshots.publish() if task.is_segmenter else {}
        if "failure" in findings:
            print(f"Warning: {self.out} may have failed: {findings['failure']}", file=sys.stderr)
        remove_if_recorded(self.out / LOSS_WEIGHTS)
        if task.loss is not None and task.loss.state_dict():
            save_weights(self.out / LOSS_WEIGHTS, task.loss)
        outcome = {"computed_in": self.precisions} | snapshots | findings
        save_run(self.out, average, self.settings + settings_text(outcome))

    def close(self) -> None:
        """Close the progress bar and TensorBoard's file."""
        self.bar.close()
        self.watcher.close()

    def _read_metrics(self) -> None:
        if rows := read_metrics(self.unread, self.out):
            timings = self.pace.lap(len(rows))
            self.metrics.extend(row | timings for row in rows)
            self.unread.clear()

    def _warn_once(self, kind: str, warning: str | None) -> None:
        if warning and kind not in self.warned:
            self.bar.write(f"Warning: {self.out} {warning}", sys.stderr)
            self.warned.add(kind)
