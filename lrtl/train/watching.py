"""Show a run while it trains: a CSV file beside it grows, and TensorBoard gets losses and masks.

A resumed run writes both again from its checkpoint, so no step is repeated.
"""

import sys
from collections.abc import Generator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import pandas as pd
import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.files.events import EVENTS as EVENTS
from lrtl.files.events import clear_events, events_of
from lrtl.files.images import PALETTE
from lrtl.files.runs import growing_metrics

METRICS = "metrics.csv"
PICTURES = 10  # of a run
SHOWN_FRAMES, SHOWN_WIDTH = 4, 192  # of a picture; the width is in px a frame


class Watcher:
    """The logs of a run. A failure to write them ends the logs, and not the run.

    Args:
        out: the run's folder.
        steps: of the whole run.
        pictures: that attribute, as a checkpoint has it.
    """

    def __init__(self, out: Path, steps: int, pictures: dict[int, Tensor]) -> None:
        self.out, self.steps, self.pictures = out, steps, pictures
        self.rows, self.has_failed = 0, False  # the rows of metrics that are written
        self.writer: Any = None

    def draw(self, step: int, frames: Tensor, logits: Tensor) -> None:
        """Keep a picture of a batch's frames (B, 3, H, W) and logits (B, K, h, w), if it is due."""
        if (step + 1) * PICTURES // self.steps > step * PICTURES // self.steps:
            self.pictures[step] = draw_masks(frames, logits)

    def update(self, metrics: list[dict[str, float]]) -> None:
        """Write the rows that are new among those of all steps so far."""
        if self.has_failed or not (new := metrics[self.rows :]):
            return
        with self._reporting():
            self._append(pd.DataFrame(new, columns=[*metrics[0] | metrics[-1]]))
            if folder := events_of(self.out):
                self._send(new, folder)
        self.rows = len(metrics)

    def close(self) -> None:
        """Finish the file of events."""
        if self.writer and not self.has_failed:
            with self._reporting():
                self.writer.close()

    def _append(self, table: pd.DataFrame) -> None:
        path = growing_metrics(self.out)
        path.parent.mkdir(parents=True, exist_ok=True)
        table.to_csv(path, mode="a" if self.rows else "w", header=not self.rows, index=False)

    def _send(self, rows: list[dict[str, float]], folder: Path) -> None:
        if self.writer is None:  # its thread starts after the loader's workers were forked
            from torch.utils.tensorboard import SummaryWriter

            clear_events(folder)
            self.writer = SummaryWriter(str(folder), purge_step=0, max_queue=0)
        for row in rows:
            step = int(row["step"])
            for name in sorted(row.keys() - {"step"}):
                self.writer.add_scalar(f"train/{name}", row[name], step)
            if step in self.pictures:
                self.writer.add_image("masks", self.pictures[step].cpu(), step)
        self.writer.flush()

    @contextmanager
    def _reporting(self) -> Generator[None]:
        try:
            yield
        except (OSError, ImportError) as error:
            self.has_failed = True
            with suppress(OSError):
                print(f"Warning: {self.out} trains on without logs: {error}", file=sys.stderr)


@torch.no_grad()
def draw_masks(frames: Tensor, logits: Tensor) -> Tensor:
    """Draw some frames above their soft masks, as (3, H, W) uint8 on their device."""
    shown = slice(0, len(frames), -(-len(frames) // SHOWN_FRAMES))
    colours = torch.tensor(PALETTE, device=logits.device).view(-1, 3)[1 : 1 + logits.shape[1]]
    masks = torch.einsum("bkhw,kc->bchw", logits[shown].float().softmax(1), 1.9 * colours)
    size = max(SHOWN_WIDTH * frames.shape[2] // frames.shape[3], 1), SHOWN_WIDTH
    rows = [F.interpolate(one.float(), size, mode="bilinear") for one in (frames[shown], masks)]
    return torch.cat([*torch.cat(rows, 2)], 2).clamp(0, 255).byte()
