"""TensorBoard's events of a run. The workflow writes them too, so this module imports no torch."""

import csv
import time
from contextlib import suppress
from functools import partial
from pathlib import Path

EVENTS = Path("logs/tensorboard")  # beside results/


def events_of(run: Path) -> Path | None:
    """Find the folder of TensorBoard's events for a run, if it lies in a project.

    >>> events_of(Path("results/runs/davis/lrtl/seed0")).as_posix()
    'logs/tensorboard/davis/lrtl/seed0'
    """
    if run.parts[-5:-3] != ("results", "runs"):
        return None
    return Path(run.parents[4] if run.is_absolute() else "", EVENTS, *run.parts[-3:])


def clear_events(folder: Path) -> None:
    """Discard the events in a folder. An open TensorBoard needs its file, so that is emptied."""
    for earlier in folder.glob("events.out.tfevents.*"):
        if earlier.stat().st_size:
            earlier.write_bytes(b"")
        else:
            earlier.unlink()


def replay_events(run: Path) -> None:
    """Show the losses of a run that was restored, in place of those of the run that it replaces."""
    if not (folder := events_of(run)) or not folder.exists():
        return
    with suppress(OSError, ImportError, KeyError, ValueError):
        clear_events(folder)
        from tensorboard.compat.proto import event_pb2
        from tensorboard.summary.writer.event_file_writer import EventFileWriter

        rows = [*csv.DictReader((run / "metrics.csv").read_text("utf-8").splitlines())]
        writer, event = (
            EventFileWriter(str(folder)),
            partial(vars(event_pb2)["Event"], wall_time=time.time()),
        )
        writer.add_event(event(session_log={"status": "START"}))  # readers then drop earlier steps
        for row in rows:
            step = int(row.pop("step"))
            values = [{"tag": f"train/{k}", "simple_value": float(v)} for k, v in row.items() if v]
            writer.add_event(event(step=step, summary={"value": values}))
        writer.close()
