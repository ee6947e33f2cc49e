"""What a GPU computes and how fast, into {out}/device.csv: `python -m bench.device`.

Columns: `part, name, value, unit, bound, reference, device`. Rows are written as they come; a part
that was finished is not done again, and a training goes on from its checkpoint. A part that fails
and a value above its bound end the call with status 1, when all others are done. Packages that read
videos, which nothing here does, may be missing; a part that lacks another is left out and says so.
"""

import argparse
import sys
import time
import traceback
from importlib import import_module
from importlib.machinery import ModuleSpec
from pathlib import Path
from typing import NamedTuple
from unittest.mock import MagicMock


class StandIns:
    """Import PyAV and any of its modules as mocks."""

    def find_spec(self, name, *_):
        return ModuleSpec(name, self, is_package=True) if name.split(".")[0] == "av" else None

    def create_module(self, spec):
        return MagicMock(__path__=[])

    def exec_module(self, module):
        pass


try:
    import_module("av")
except ModuleNotFoundError:
    sys.modules.pop("av", None)
    sys.meta_path.insert(0, StandIns())

import torch  # noqa: E402

from bench.device.agreement import agreement  # noqa: E402
from bench.device.rows import Rows  # noqa: E402
from bench.device.speed import halves, losses, raft, trackers  # noqa: E402
from bench.device.synthetic import best_row, proposers  # noqa: E402
from bench.device.training import training  # noqa: E402

# Minutes each may take, in the order of what is most worth knowing; the last have what is left.
PARTS = {agreement: 1, losses: 1, raft: 1, halves: 1, trackers: 0.5, proposers: 1}
PARTS |= {training: 60, best_row: 90}


class Call(NamedTuple):
    """What a part is told."""

    device: torch.device
    short: bool  # small sizes, for a CPU
    work: Path  # where stores and checkpoints are kept
    until: float  # time.monotonic()


def main() -> int:
    """Run the parts that are not finished; 1 if a value is above its bound."""
    parser = argparse.ArgumentParser(prog="python -m bench.device", description=__doc__)
    parser.add_argument("--out", type=Path, default=Path("results"), help="folder of device.csv")
    kept = "folder of stores and checkpoints"
    parser.add_argument("--work", type=Path, default=Path("results/device"), help=kept)
    parser.add_argument("--minutes", type=float, default=8, help="of this call, at most")
    parser.add_argument("--short", action="store_true", help="small sizes, minutes on a CPU")
    names = [part.__name__ for part in PARTS]
    parser.add_argument("--parts", nargs="+", choices=names, default=names)
    arguments = parser.parse_args()
    device = torch.device("cuda" if torch.cuda.is_available() else "cpu")
    machine = torch.cuda.get_device_name() if device.type == "cuda" else "cpu"
    size = "short" if arguments.short else "whole"
    rows = Rows(arguments.out / "device.csv", f"{machine}, torch {torch.__version__}, {size}")
    end = time.monotonic() + 60 * arguments.minutes
    for part, minutes in PARTS.items():
        if part.__name__ in arguments.parts and not rows.finished(part.__name__):
            until = end if arguments.short else min(time.monotonic() + 60 * minutes, end)
            run(part, Call(device, arguments.short, arguments.work / size, until), rows)
    return rows.summary()


def run(part, call: Call, rows: Rows) -> None:
    """Write the rows of a part until its time is up."""
    name, start = part.__name__, time.monotonic()
    if start >= call.until:
        print(f"{name}: left out, the time is up")
        return
    rows.begin(name)
    try:
        for row in part(call):
            rows.write(name, *row)
            if time.monotonic() > call.until:
                print(f"{name}: cut, its time is up")
                return
    except ModuleNotFoundError as error:
        print(f"{name}: the rest is left out, {error}; pip install {error.name}")
        return
    except InterruptedError as error:
        print(f"{name}: {error}")
        return
    except Exception as error:  # a GPU is lent for minutes: the other parts are worth having
        traceback.print_exc()
        about = f"{type(error).__name__}: {error}".splitlines()[0]
        rows.write(name, "failed", 1, "", about, 0)
        return
    rows.write(name, "finished", time.monotonic() - start, "s")


if __name__ == "__main__":
    sys.exit(main())
