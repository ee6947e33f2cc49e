"""Dry runs of Snakemake in a forked process, which saves the seconds of its imports."""

import logging
import os
import re
import sys
import tempfile
from collections import Counter
from typing import NamedTuple

import snakemake.cli

import lrtl.workflow.setup  # noqa: F401
from tests.conftest import ROOT

EXPENSIVE = {"fetch", "prepare", "flow", "tracks", "train", "train_synthetic", "adapt"}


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
    words = [*map(str, arguments), "--snakefile", str(snakefile), "--cores", "1", "--nocolor"]
    with tempfile.TemporaryFile("w+") as output:
        if (child := os.fork()) == 0:
            status = 1
            try:
                os.chdir(folder)
                for stream in (1, 2):
                    os.dup2(output.fileno(), stream)
                sys.stdout = sys.stderr = os.fdopen(1, "w", buffering=1)
                logging.root.handlers.clear()
                snakemake.cli.main(words if really else [*words, "--dry-run"])
            except SystemExit as end:
                status = end.code or 0
            finally:
                os._exit(status)
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        output.seek(0)
        return DryRun(status, output.read())
