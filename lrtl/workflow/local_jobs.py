"""Make the jobs of a local call start quickly, and end with it. See `lrtl.commands.job_server`."""

import atexit
import os
import platform
import subprocess
import sys
from contextlib import ExitStack, suppress

from lrtl.machine.orphans import SCHEDULER

ADDRESS = "LRTL_JOB_SERVER"  # `lrtl.__main__` reads it; a user turns the server off with ""
MIN_JOBS = 4  # fewer have too few imports in common
# Snakemake sets these variables for a job with one thread.
ONE_THREAD = {f"{name}_NUM_THREADS": "1" for name in ("OMP", "GOTO", "OPENBLAS", "MKL", "NUMEXPR")}
ONE_THREAD["VECLIB_MAXIMUM_THREADS"] = "1"

_cleanup = ExitStack()


def start_server(jobs: int, shell_prefix: str) -> None:
    """Start the job server if it is worthwhile. It and the jobs end with this process.

    Args:
        jobs: how many jobs will run on this machine with this Python.
        shell_prefix: the start of each job's command, which may set variables.
    """
    stop_server()
    if jobs:
        os.environ[SCHEDULER] = str(os.getpid())
        _cleanup.callback(os.environ.pop, SCHEDULER, None)
    if platform.system() != "Linux" or jobs < MIN_JOBS or os.environ.get(ADDRESS) == "":
        return
    from lrtl.machine.forks import listen, remove_socket

    with suppress(OSError), listen() as listener:  # jobs can do without a server
        os.environ[ADDRESS] = address = listener.getsockname()
        _cleanup.callback(os.environ.pop, ADDRESS, None)
        _cleanup.callback(remove_socket, address)
        command = f'{shell_prefix} exec "$0" -m lrtl.commands.job_server {listener.fileno()}'
        server = subprocess.Popen(
            ["bash", "-c", command, sys.executable],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            pass_fds=[listener.fileno()],
            env=os.environ | ONE_THREAD,
        )
        _cleanup.enter_context(server)
        atexit.register(stop_server)


def stop_server() -> None:
    """End the job server and wait for it, so that its jobs' CPU time counts for this process."""
    _cleanup.close()
