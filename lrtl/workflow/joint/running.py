"""Run a joint job: one subcommand on several sequences."""

import gc
import subprocess
import sys
import traceback
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path

from lrtl.workflow.jobs import Command
from lrtl.workflow.joint.jobs import EACH, for_sequence


def call_each(
    call: Callable[[list[str]], int], words: Sequence[str], names: list[str], cores: int
) -> int:
    """Make the missing outputs, and then an empty folder under the set's name. Return the status.

    An output appears only when it is complete, and the workflow removes those that are out of date.
    A sequence that fails does not keep the others from being made.

    Args:
        call: runs a subcommand in this process, and returns its status.
        words: the subcommand and its flags.
        names: the sequences.
        cores: to share among processes. With one, the sequences are done in this process.
    """
    out = Command.from_words(words).value("out")
    missing = [name for name in names if not Path(for_sequence(out, name)).exists()]
    if cores > 1 and len(missing) > 1:
        return _call_side_by_side(words, missing, cores)
    failed = [name for name in missing if not _succeeds(call, words, name)]
    if failed:
        print(f"lrtl {words[0]}: failed for {', '.join(failed)}", file=sys.stderr)
        return 1
    Path(out).mkdir(parents=True, exist_ok=True)
    return 0


def _succeeds(call: Callable[[list[str]], int], words: Sequence[str], name: str) -> bool:
    try:
        return not call([for_sequence(word, name) for word in words])
    except Exception:  # as when a process for this sequence alone crashes
        traceback.print_exc()
        return False
    finally:
        gc.collect()


def _call_side_by_side(words: Sequence[str], names: list[str], cores: int) -> int:
    """Divide the sequences among processes, each of which has one thread."""
    count = min(cores, len(names))
    processes = []
    with ExitStack() as stack:
        for index in range(count):
            share = ",".join(names[index::count])
            flags = "--threads=1", "--device=cpu", f"--{EACH}={share}"
            process = subprocess.Popen([sys.executable, "-m", "lrtl", *words, *flags])
            processes.append(stack.enter_context(process))
            stack.callback(process.terminate)  # if this process is interrupted
        return int(any([process.wait() for process in processes]))
