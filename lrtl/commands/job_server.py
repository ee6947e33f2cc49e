"""The server that does the imports of a local workflow's jobs once, and forks for each job.

A job that it refuses runs as a plain process. `lrtl.workflow.local_jobs` starts it.
"""

import gc
import os
import socket
import sys
import sysconfig
from collections import defaultdict
from collections.abc import Mapping
from contextlib import suppress
from itertools import pairwise
from pkgutil import resolve_name

import lrtl
from lrtl.machine.forks import Request, process_traits, serve
from lrtl.machine.system import reuse_memory
from lrtl.settings.subcommands import step_of

# Functions import these slow libraries when they need them.
LATE_IMPORTS = (
    *("torch", "torch._dynamo", "torch.fx.experimental.symbolic_shapes"),
    *("sklearn.cluster", "sklearn.metrics", "scipy.ndimage", "scipy.optimize", "scipy.spatial"),
)
# Libraries read variables when they are imported. So only these may differ from the server's.
FREE_VARIABLES = {"_", "SHLVL", "PWD", "OLDPWD", "TMPDIR", "TMP", "TEMPDIR", "TEMP"}
MAX_NOTE_BYTES = 2**16


class JobServer:
    """Choose the jobs to fork, and import no module before a job has needed it."""

    def __init__(self) -> None:
        self.code: dict[str, int] | None = _stamp_code()
        self.traits, self.environment = process_traits(), _fixed(os.environ)
        self.set_by_imports: dict[str, str] = {}  # variables
        self.late_imports: defaultdict[str, list[str]] = defaultdict(list)  # by subcommand
        self.from_jobs, self.to_server = socket.socketpair(type=socket.SOCK_DGRAM)

    def admit(self, request: Request) -> bool:
        """Tell whether a fork would act like the job's own process, and if so do its imports."""
        if request.traits != self.traits or _fixed(request.environment) != self.environment:
            return False
        if not is_forkable(request.arguments[1:]) or _stamp_code() != self.code:
            return False
        before = dict(os.environ)
        try:
            self._import(request.arguments[1])
        except Exception:  # the job reports the error in its own process
            self.code = None
            return False
        self.set_by_imports.update(os.environ.items() - before.items())
        request.environment.update(self.set_by_imports)
        return len(os.listdir("/proc/self/task")) == 1  # a fork would lose other threads

    def run(self) -> int:
        """Run the job in a fork, and tell the server which modules it lacked."""
        reuse_memory()
        before = set(sys.modules)
        status = resolve_name("lrtl.commands.command_line:run")()
        late = [
            n for n in sys.modules.keys() - before if n in LATE_IMPORTS or n.startswith("lrtl.")
        ]
        with suppress(OSError):
            self.to_server.send(
                " ".join([sys.argv[1], *sorted(late)]).encode(), socket.MSG_DONTWAIT
            )
        return status

    def _import(self, subcommand: str) -> None:
        os.environ.update(dict.fromkeys(resolve_name("lrtl.commands.command_line:THREADS"), "1"))
        resolve_name(resolve_name("lrtl.settings.subcommands:FUNCTIONS")[subcommand])
        with suppress(BlockingIOError):
            while note := self.from_jobs.recv(MAX_NOTE_BYTES, socket.MSG_DONTWAIT):
                sender, *modules = note.decode().split()
                self.late_imports[sender] += modules
        for module in self.late_imports.pop(subcommand, ()):
            resolve_name(f"{module}:")
        gc.freeze()


def is_forkable(words: list[str]) -> bool:
    """Tell whether the arguments of `lrtl` are those of a CPU job with one thread.

    >>> is_forkable(["merge", "--threads", "1", "--device=cpu"]), is_forkable(["merge"])
    (True, False)
    """
    parts = [part for word in words for part in word.split("=", 1)]
    threads, devices = (
        {value for name, value in pairwise(parts) if name == flag}
        for flag in ("--threads", "--device")
    )
    if not words or threads - {"1"} or devices - {"cpu"}:
        return False
    if any(part.startswith(("/dev/fd/", "/proc/")) for part in parts):  # open only in the client
        return False
    return (step := step_of(words[0])).is_forked and (bool(devices) or not step.gpu)


def _fixed(environment: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in environment.items() if name not in FREE_VARIABLES}


def _stamp_code() -> dict[str, int]:
    """Read the dates that change when lrtl is edited, or when a package is installed."""
    paths = [sysconfig.get_path("purelib")]
    for folder, subfolders, names in os.walk(os.path.dirname(lrtl.__file__)):
        subfolders[:] = {*subfolders} - {"__pycache__"}
        paths += [f"{folder}/{name}" for name in names if not name.startswith(".")]
    return {path: os.stat(path).st_ctime_ns for path in paths}


if __name__ == "__main__":
    gc.disable()
    server = JobServer()
    os.environ["CUDA_VISIBLE_DEVICES"] = ""  # so that no import opens a GPU
    serve(socket.socket(fileno=int(sys.argv[1])), server.admit, server.run)
