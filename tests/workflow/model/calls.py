"""Call Snakemake in a fork of this process. Its jobs are stand-ins, and run in its threads.

A call can be stopped at any change to a file of the results, or pause before any step.
"""

import argparse
import gc
import logging
import os
import signal
import subprocess
import sys
import tempfile
import threading
import traceback
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from functools import cache
from importlib import import_module
from multiprocessing import Pipe
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple

import snakemake.benchmark
import snakemake.cli
import snakemake.workflow
from snakemake.logging import logger as snakemake_logger

from lrtl.commands import command_line
from lrtl.settings.layers import ROOT
from lrtl.workflow import setup
from lrtl.workflow.cache import edits
from lrtl.workflow.jobs import Command
from lrtl.workflow.planning import notices
from tests.memos import shared
from tests.workflow.model.stand_ins import STEPS

CHANGES = ("os.rename", "os.remove", "os.rmdir", "os.link")  # audit events, beside writing
MAX_SECONDS = 120  # of a call that hangs
OPTIONS = "--scheduler=greedy", "--latency-wait=0", "--nocolor"


class Stop(NamedTuple):
    """A signal, after so many changes to the results since a step first began."""

    step: str | None  # None counts from the start of the call
    changes: int
    signal: signal.Signals
    within: str = ""  # only changes to paths with this text count


class Pause(NamedTuple):
    """A wait before a step begins, after it has run so many times."""

    step: str
    runs: int


class Outcome(NamedTuple):
    status: int
    text: str


class Jobs:
    """Takes the place of the shell in the forked process."""

    def __init__(self, stop, pause, parent):
        self.stop, self.pause, self.parent = stop, pause, parent
        self.begun, self.changes, self.is_interrupted = [], 0, False
        self.threads = set()  # those in a step

    def audit(self, event, arguments):
        if not (event in CHANGES or (event == "open" and arguments[2] & os.O_ACCMODE)):
            return
        path = str(arguments[0])
        if ".snakemake/" in path or self.stop.within not in path:
            return
        if self.stop.step not in (None, *self.begun):
            return
        self.changes += 1
        if self.changes == self.stop.changes + 1:
            self.is_interrupted = True
            os.kill(os.getpid(), self.stop.signal)
        if self.is_interrupted and threading.get_ident() in self.threads:
            self.threads.remove(threading.get_ident())
            raise KeyboardInterrupt

    def step(self, words, threads=None):
        command = Command.from_words(words)
        if self.pause == (command.verb, self.begun.count(command.verb)):
            self.parent.send(True)
            self.parent.recv()
        self.begun.append(command.verb)
        self.threads.add(threading.get_ident())
        try:
            STEPS[command.verb](command)
        except ValueError, OSError:
            traceback.print_exc()
            return 1
        finally:
            self.threads.discard(threading.get_ident())
        return 0

    def start(self, text, **_options):
        """Run a job's command, as `subprocess.Popen` would."""
        verb, flags = Command.from_shell(text)
        each, words = flags.pop("each", [None])[0], [verb, *flags.pop("")]
        words += [word for flag, values in flags.items() for word in (f"--{flag}", *values)]
        try:
            status = command_line._run(*words, each=each)
        except KeyboardInterrupt:
            status = 128 + signal.SIGINT
        return SimpleNamespace(pid=None, wait=lambda: status)

    def install(self):
        os.environ["LRTL_JOB_SERVER"] = ""
        command_line._call = self.step
        import_module("snakemake.shell").sp = SimpleNamespace(
            **vars(subprocess) | {"Popen": self.start}
        )
        snakemake.benchmark.benchmarked = _unmeasured
        if self.stop:
            sys.addaudithook(self.audit)


@contextmanager
def _unmeasured(_pid, record):
    record.running_time = 0
    yield


def call(words, stop=None, pause=None, meanwhile=None):
    """Call Snakemake in the current folder. `meanwhile` runs while the call pauses."""
    ours, theirs = Pipe()
    with tempfile.TemporaryFile("w+") as out, ours:
        if (child := os.fork()) == 0:
            ours.close()
            _be_snakemake(words, out, Jobs(stop, pause, theirs))
        theirs.close()
        try:
            if ours.recv():
                meanwhile()
                ours.send(True)
        except EOFError:
            pass
        except BaseException:
            os.kill(child, signal.SIGKILL)
            raise
        finally:
            status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        out.seek(0)
        return Outcome(status, f"snakemake {' '.join(words)}\n{out.read()}")


def _be_snakemake(words, out, jobs):
    status = 1
    try:
        gc.freeze()
        gc.disable()
        signal.signal(signal.SIGINT, signal.default_int_handler)
        signal.alarm(MAX_SECONDS)
        for stream in (1, 2):
            os.dup2(out.fileno(), stream)
        sys.stdout, sys.stderr = (os.fdopen(stream, "w", buffering=1) for stream in (1, 2))
        for logger in (logging.root, logging.getLogger("lrtl")):
            logger.handlers.clear()
        jobs.install()
        status = _run(words)
    finally:
        os._exit(status)


def _run(words):
    own = Path("Snakefile")
    try:
        snakemake.cli.main([*words, *OPTIONS, f"--snakefile={own if own.exists() else ROOT / own}"])
    except SystemExit as end:
        return end.code


def warm_up(words, memos):
    """Call Snakemake in this process, so that forks need not import, parse and compile again."""
    parser = snakemake.cli.get_argument_parser()
    parse_flags = argparse.ArgumentParser.parse_known_args  # without looking for profiles
    snakemake.cli.parse_args = lambda words: (parser, parse_flags(parser, words)[0])
    snakemake.workflow.parse = _parsing_once(snakemake.workflow.parse)
    snakemake.workflow.compile = cache(compile)
    edits.code_of = notices.code_of = cache(edits.code_of)
    setup._read_config = shared(setup._read_config, memos, _stated_config)
    Jobs(None, None, None).install()
    with open("../warm.log", "w+") as log, redirect_stdout(log), redirect_stderr(log):
        assert _run(words) == 0, Path(log.name).read_text()
    gc.unfreeze()  # the workflow has frozen its objects
    snakemake_logger.handlers.clear()
    snakemake_logger.filters.clear()


def _parsing_once(parse):
    parsed = {}

    def of(path, workflow, linemap, rulecount):
        if (key := path.get_path_or_uri(secret_free=True)) not in parsed:
            parsed[key] = parse(path, workflow, linemap, rulecount=rulecount), linemap
        linemap |= parsed[key][1]
        return parsed[key][0]

    return of


def _stated_config(workflow):
    given = workflow.config_settings
    files = [Path(file).read_text() for file in ("config.yaml", *given.configfiles)]
    return os.getcwd(), files, given.config
