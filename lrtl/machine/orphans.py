"""End a workflow's local jobs with their Snakemake.

A job that outlived a killed Snakemake would write the same files as the job of the next call.
"""

import os
import signal
import threading
import time
from contextlib import suppress

SCHEDULER = "LRTL_SCHEDULER"  # this variable has the process id of the Snakemake on this machine
POLL_SECONDS = 0.5


def end_with_scheduler() -> None:
    """Send this process SIGTERM once its Snakemake is gone, so that training saves a checkpoint."""
    if (pid := os.environ.get(SCHEDULER, "")).isdecimal():
        threading.Thread(target=_watch, args=(int(pid),), daemon=True).start()


def _watch(pid: int) -> None:
    with suppress(OSError):
        while True:
            os.kill(pid, 0)
            time.sleep(POLL_SECONDS)
    os.kill(os.getpid(), signal.SIGTERM)
