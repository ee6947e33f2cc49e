"""What several files of tests share."""

import time
from contextlib import suppress

import psutil


def assert_ends(process):
    deadline = time.monotonic() + 120
    with suppress(psutil.NoSuchProcess):
        while process.status() != psutil.STATUS_ZOMBIE:
            assert time.monotonic() < deadline
            time.sleep(0.01)
