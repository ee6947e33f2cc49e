import signal
import sys
import time

import cv2
import numpy as np

from lrtl.machine.threads import ONE_THREAD
from tests.dry_runs import forked


def test_a_fork_can_limit_opencv_after_its_parent_has_used_threads(tmp_path, monkeypatch):
    def calibrate(_):
        signal.alarm(20)  # ends a fork that hangs
        with ONE_THREAD:
            sys.exit(0)

    monkeypatch.setattr("snakemake.cli.main", calibrate)
    before = cv2.getNumThreads()
    try:
        cv2.setNumThreads(2)
        cv2.resize(np.zeros((1000, 1000, 3), np.uint8), (1501, 1501), interpolation=cv2.INTER_CUBIC)
        time.sleep(0.2)  # the idle thread starts to wait
        assert forked(tmp_path, []).returncode == 0
        assert cv2.getNumThreads() == 2
    finally:
        cv2.setNumThreads(before)
