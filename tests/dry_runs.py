"""Dry runs of Snakemake in a forked process, which saves the seconds of its imports."""

import gc
import logging
import os
import re
import subprocess
import sys
import tempfile
from collections import Counter
from typing import NamedTuple

import cv2
import snakemake.cli

from lrtl.settings.layers import ROOT
from tests.warm.shortcuts import prepare_for_snakemake

prepare_for_snakemake()

CORES = 1
EXPENSIVE = {
    "fetch",
    "prepare",
    "flow",
    "tracks",
    "train",
    "self_train",
    "train_synthetic",
    "adapt",
}


class DryRun(NamedTuple):
    status: int
    text: str

    @property
    def jobs(self):
        """The number of planned jobs per rule."""
        assert self.status == 0, self.text
        return Counter(re.findall(r"^ *(?:local)?rule (\w+):$", self.text, re.MULTILINE))

    @property
    def expensive(self):
        return self.jobs.keys() & EXPENSIVE


def dry_run(folder, *arguments, snakefile=ROOT / "Snakefile", really=False):
    """Plan targets in a folder. With `really`, the call is no dry run."""
    words = [*map(str, arguments), "--snakefile", str(snakefile), f"--cores={CORES}", "--nocolor"]
    run = forked(folder, words if really else [*words, "--dry-run"], together=True)
    return DryRun(run.returncode, run.stdout)


def forked(folder, words, together=False):
    """Call Snakemake in a folder. With `together`, standard error goes to standard output."""
    with tempfile.TemporaryFile("w+") as out, tempfile.TemporaryFile("w+") as err:
        threads = cv2.getNumThreads()
        cv2.setNumThreads(1)  # ends OpenCV's threads, or the child could wait for them forever
        if (child := os.fork()) == 0:
            # Finalisers of the parent's garbage may wait for threads that a fork lacks.
            gc.freeze()
            status = 1
            try:
                os.chdir(folder)
                os.dup2(out.fileno(), 1)
                os.dup2((out if together else err).fileno(), 2)
                sys.stdout, sys.stderr = (os.fdopen(stream, "w", buffering=1) for stream in (1, 2))
                for logger in (logging.root, logging.getLogger("lrtl")):
                    logger.handlers.clear()
                snakemake.cli.main(words)
            except SystemExit as end:
                status = end.code or 0
            finally:
                os._exit(status)
        cv2.setNumThreads(threads)
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        out.seek(0)
        err.seek(0)
        return subprocess.CompletedProcess(words, status, out.read(), err.read())
