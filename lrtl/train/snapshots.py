"""Snapshots of a run's averaged weights, from which a learning curve is scored afterwards."""

import hashlib
import shutil
from pathlib import Path
from typing import Any

from torch import nn

from lrtl.files.digests import digest_of
from lrtl.files.runs import SNAPSHOT_SUMS, SNAPSHOTS, snapshot_name
from lrtl.files.whole import remove_if_recorded
from lrtl.train.runs import save_weights

MAX_SNAPSHOTS = 20  # with the last weights; 5,000 steps then have the authors' interval of 250
MAX_BYTES = 2 * 2**30  # of a run's snapshots
MIN_INTERVAL = 50  # steps


class Snapshots:
    """The snapshots of a run in progress.

    They wait beside the run, as its checkpoint does, and move into it when it is finished.

    Args:
        run: the run's folder.
        model: the network whose weights are kept.
        steps: the length of the run.
        settings: the text of the run's settings, which tells its snapshots from those of others.
        state: the `state` that a resumed checkpoint has.
    """

    def __init__(
        self, run: Path, model: nn.Module, steps: int, settings: str, state: dict | None = None
    ) -> None:
        size = sum(tensor.nbytes for tensor in model.state_dict().values())
        count = min(MAX_SNAPSHOTS, 1 + MAX_BYTES // max(size, 1))
        interval = max(-(-steps // count), MIN_INTERVAL)
        self.run, self.model, self.due = run, model, range(interval, steps, interval)
        self.state: dict = state or {
            "key": hashlib.sha256(settings.encode()).hexdigest()[:8],
            "steps": [],
        }
        self.folder = Path(f"{run}.{self.state['key']}.{SNAPSHOTS}")
        if state is None:
            shutil.rmtree(self.folder, ignore_errors=True)

    def take(self, step: int) -> None:
        """Keep the weights after so many steps, if a snapshot is due."""
        if step in self.due:
            save_weights(self.folder / snapshot_name(step), self.model)
            self.state["steps"].append(step)

    def publish(self) -> dict[str, Any]:
        """Replace the snapshots in the run's folder, and describe them for its settings.

        The waiting ones stay until `discard`, so that a kill loses none.
        """
        target = self.run / SNAPSHOTS
        for earlier in target.glob("step*.safetensors"):
            remove_if_recorded(earlier)
        self.folder.mkdir(parents=True, exist_ok=True)  # the workflow expects even an empty one
        shutil.copytree(self.folder, target, dirs_exist_ok=True)
        steps, sums = [], {}
        for step in self.state["steps"]:
            name = f"{SNAPSHOTS}/{snapshot_name(step)}"
            if (digest := digest_of(self.run / name)) and digest.intact:
                steps.append(step)
                sums[name] = digest.data
        return {SNAPSHOTS: steps, SNAPSHOT_SUMS: sums}

    def discard(self) -> None:
        """Remove the waiting snapshots."""
        shutil.rmtree(self.folder, ignore_errors=True)
