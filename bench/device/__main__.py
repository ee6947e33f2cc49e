"""What a GPU computes and how fast, into {out}/device.csv: `python -m bench.device`.

Columns: `part, name, value, unit, bound, reference, device`. Rows are written as they come; a part
that passed with this card, driver and code is not done again, and training resumes. The
card is the one that a job would take. Without a GPU, only --short runs. A part that fails, a value
above its bound and an unfinished comparison end the call with status 1, when all others are done.
Packages that read videos, which nothing here does, may be missing; a part that lacks another is
left out and says so.
"""

import argparse
import hashlib
import math
import os
import platform
import subprocess
import sys
import time
import traceback
from importlib import import_module
from importlib.machinery import ModuleSpec
from pathlib import Path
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
from bench.device.comparing import Call  # noqa: E402
from bench.device.motion import flow, tracks  # noqa: E402
from bench.device.paper import cotracker  # noqa: E402
from bench.device.rows import Rows  # noqa: E402
from bench.device.speed import halves, losses  # noqa: E402
from bench.device.synthetic import best_row, proposers  # noqa: E402
from bench.device.training import training  # noqa: E402
from lrtl.machine.cores import CHOSEN_DEVICE  # noqa: E402
from lrtl.machine.device import device as job_device  # noqa: E402
from lrtl.machine.gpu import gpu_remedy, list_cards  # noqa: E402
from lrtl.machine.packages import TRACKER_CODE  # noqa: E402
from lrtl.settings.layers import PACKAGE, ROOT  # noqa: E402

COMPARISONS = agreement, cotracker, proposers  # with the CPU; only --minutes limits them
# Minutes each may take, in the order of what is most worth knowing; the last have what is left.
PARTS = dict.fromkeys(COMPARISONS, math.inf) | {flow: 3, tracks: 15, losses: 1, halves: 1}
PARTS |= {training: 60, best_row: 90}


def main() -> int:
    """Run the parts that are not finished; 1 if the device has not passed."""
    parser = argparse.ArgumentParser(prog="python -m bench.device", description=__doc__)
    parser.add_argument("--out", type=Path, default=Path("results"), help="folder of device.csv")
    kept = "folder of stores and checkpoints"
    parser.add_argument("--work", type=Path, default=Path("results/device"), help=kept)
    parser.add_argument("--minutes", type=float, default=8, help="of this call, at most")
    parser.add_argument("--short", action="store_true", help="small sizes, minutes on a CPU")
    names = [part.__name__ for part in PARTS]
    parser.add_argument("--parts", nargs="+", choices=names, default=names)
    arguments = parser.parse_args()
    try:
        device = choose_device(arguments.short)
    except ValueError as error:
        print(f"FAILED: {error}")
        return 1
    machine = name_of(device)
    print(f"Device: {device}, {machine}" if device.type == "cuda" else f"Device: {device}")
    size = "short" if arguments.short else "whole"
    code = code_digest()
    setup = f"{machine}{driver_of(device)}, torch {torch.__version__}, code {code}, {size}"
    rows, work = Rows(arguments.out / "device.csv", setup), arguments.work / size / code
    end = time.monotonic() + 60 * arguments.minutes
    for part, minutes in PARTS.items():
        if part.__name__ in arguments.parts and not rows.passed(part.__name__):
            until = end if arguments.short else min(time.monotonic() + 60 * minutes, end)
            run(part, Call(device, arguments.short, work, until), rows)
    return judge(rows, arguments.parts, arguments.short)


def choose_device(short: bool) -> torch.device:
    """Open the device that a job would use.

    Raises:
        ValueError: it does not work, or it is no GPU and the call is not short.
    """
    device = job_device()
    if device.type == "cuda" or short:
        return device
    if chosen := os.environ.get(CHOSEN_DEVICE):  # by the user, or after a warning about the GPU
        remedy = f"free or repair the GPU if there is a warning, or unset {CHOSEN_DEVICE}={chosen}"
    else:
        remedy = f"{gpu_remedy(list_cards())}. On a cluster, run this on a GPU node with srun"
    raise ValueError(
        f"jobs would use no GPU on {platform.node()}; {remedy}. Only --short runs on a CPU."
    )


def name_of(device: torch.device) -> str:
    """Name a card with its UUID, so that its rows do not count for another one of its model."""
    if device.type != "cuda":
        return device.type
    card = torch.cuda.get_device_properties(device)
    return f"{card.name} (GPU-{card.uuid})"


def driver_of(device: torch.device) -> str:
    """Name the version of a card's driver, after a comma. It is empty if there is none to ask."""
    if device.type != "cuda":
        return ""
    query = ["nvidia-smi", "--query-gpu=driver_version", "--format=csv,noheader"]
    try:
        return f", driver {subprocess.check_output(query, text=True, timeout=60).split()[0]}"
    except OSError, IndexError, subprocess.SubprocessError:
        return ""


def code_digest() -> str:
    """Hash the files of the package, of its settings and of this check."""
    digest = hashlib.sha256()
    for folder in (PACKAGE, ROOT / "workflow", Path(__file__).parent):
        for path in sorted(folder.rglob("*")):
            if path.suffix in (".py", ".yaml", ".safetensors") and path.is_file():
                digest.update(path.read_bytes())
    return digest.hexdigest()[:8]


def judge(rows: Rows, asked: list[str], short: bool) -> int:
    """Require the comparisons that were asked for, and name the others if they are unfinished."""
    names = [part.__name__ for part in COMPARISONS]
    required = [name for name in names if name in asked]
    if short and not TRACKER_CODE["cotracker"].is_installed():
        required = [name for name in required if name != "cotracker"]
    status = rows.summary(required)
    if not status and (left_out := [name for name in names if not rows.finished(name)]):
        print(f"This is no full check. Not compared with the CPU: {', '.join(left_out)}")
    return status


def run(part, call: Call, rows: Rows) -> None:
    """Write the rows of a part until its time is up."""
    name, start = part.__name__, time.monotonic()
    if start >= call.until:
        print(f"{name}: left out, the time is up; call again, or raise --minutes")
        return
    rows.begin(name)
    try:
        for row in part(call):
            rows.write(name, *row)
            if time.monotonic() > call.until:
                print(f"{name}: cut, its time is up")
                return
    except ModuleNotFoundError as error:
        code = TRACKER_CODE.get(str(error.name).partition(".")[0])
        remedy = code.install if code else f"pip install {error.name}"
        print(f"{name}: the rest is left out, {error}; {remedy}")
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
