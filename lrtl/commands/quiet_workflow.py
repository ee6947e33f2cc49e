"""Show a local call for a dataset's network, predictions or pictures as one progress bar.

Snakemake's routine messages and the jobs' standard output go only to the call's log. Errors and
warnings still reach the terminal, and so does the standard error of each `lrtl`.
"""

import atexit
import logging
import os
import re
import sys
import tempfile
import threading
from collections.abc import Iterable
from contextlib import ExitStack, suppress
from io import StringIO
from itertools import filterfalse
from pathlib import Path
from typing import TYPE_CHECKING, Any

from tqdm import tqdm

from lrtl.commands.jobs import activity_of, end_of_log
from lrtl.commands.messages import RELAY_FILE
from lrtl.workflow.adapter import planned_jobs
from lrtl.workflow.planning.lengths import with_lengths

if TYPE_CHECKING:
    from lrtl.commands.progress import Progress

PARTS = ("network", "predicted", "self_trained", "excerpts")  # of the targets DATASET_PART
KEPT_INFO = re.compile("Nothing to be done|Terminating|Will exit|Trying to restart|Waiting at most")
LAST_INFO = "Complete log"  # Snakemake logs this after the last job, whether or not it failed
PREPARED = re.compile(r".+/.+: \d+ frames, no annotations")  # a routine line in standard error
LINE_SECONDS = 60  # the least time between two lines of progress, if there is no terminal
LOG_BYTES_PER_SECOND = 1e6  # a long log is read less often


class QuietCall(logging.Filter):
    """Filters Snakemake's handler for the terminal, and follows its events.

    Args:
        workflow: Snakemake's workflow, while it reads the Snakefile.
        datasets: the names of the config's datasets.
    """

    def __init__(self, workflow: Any, datasets: Iterable[str]) -> None:
        super().__init__()
        self.workflow, self.cleanup = workflow, ExitStack()
        self.header: logging.LogRecord | None = None
        self.bar: Progress | None = None
        self.is_quiet = False
        self.closing: list[str] = []
        self.failures: dict[str, str] = {}  # the rules of the failed jobs, by their logs
        handlers = {one.name: one for one in logging.getLogger("snakemake.logging").handlers}
        self.terminal: Any = handlers.get("DefaultStreamHandler")
        self.log: Any = handlers.get("DefaultLogFileHandler")
        self.targets = {f"{dataset}_{part}" for dataset in datasets for part in PARTS}
        flags = "dryrun", "quiet", "verbose", "debug_dag", "printshellcmds", "stdout"
        is_plain = not any(getattr(workflow.output_settings, flag) for flag in flags)
        if self.terminal and self.log and is_plain:
            self.terminal.addFilter(self)

    def filter(self, record: logging.LogRecord) -> bool:
        """Tell whether the terminal shows a record."""
        event, text = getattr(record, "event", None), str(record.msg)
        if event == "workflow_started" and not self.header:  # the executor is not known yet
            self.header = record
            return False
        if not self.header:  # a call such as --summary or --report
            return True
        if not self.is_quiet:
            asked = {*self.workflow.dag_settings.targets}
            is_local = not (self.workflow.non_local_exec or self.workflow.touch)
            if not (is_local and asked and asked <= self.targets):
                self.terminal.removeFilter(self)
                self.terminal.handle(self.header)
                return True
            self.is_quiet = True
        fields = vars(record)
        if event == "run_info":  # it precedes the first job
            self._start()
        elif event == "job_info" and fields["rule_name"] in self.targets and fields["rule_msg"]:
            self.closing.append(fields["rule_msg"])
        elif event == "job_error":
            self.failures |= dict.fromkeys(map(str, fields["log"]), fields["rule_name"])
        elif text.startswith(LAST_INFO):
            self.finish()
        if record.levelno < logging.WARNING and not KEPT_INFO.match(text):
            return False
        return self._clear_bar(record)

    def finish(self) -> None:
        """Remove the bar, restore standard output, and show the targets' messages or the errors."""
        self.cleanup.close()
        for log, rule in self.failures.items():
            if Path(log).is_file():
                _say(
                    f"\n{activity_of(rule).capitalize()} failed, the end of {end_of_log(Path(log))}"
                )
        for text in self.closing:
            _say(text)
        self.closing, self.failures = [], {}

    def _start(self) -> None:
        """Print the estimate, send the jobs' output to the log, and start the bar."""
        bar = self._estimate()
        _say(f"The full log is {os.path.relpath(self.log.baseFilename)}")
        atexit.register(self.cleanup.close)
        sys.stdout.flush()
        terminal = os.dup(1)
        self.cleanup.callback(os.close, terminal)
        self.cleanup.callback(os.dup2, terminal, 1)
        self.cleanup.callback(sys.stdout.flush)
        os.dup2(self.log.stream.fileno(), 1)
        descriptor, os.environ[RELAY_FILE] = tempfile.mkstemp(prefix="lrtl-")
        self.cleanup.callback(lambda: Path(os.environ.pop(RELAY_FILE)).unlink(missing_ok=True))
        ended = threading.Event()
        thread = threading.Thread(target=self._show, args=(bar, descriptor, ended), daemon=True)
        thread.start()
        self.cleanup.callback(thread.join)
        self.cleanup.callback(ended.set)

    def _estimate(self) -> "Progress | None":
        """Print the cost of the planned jobs, and make their bar."""
        from lrtl.commands.progress import Progress  # slow imports
        from lrtl.workflow.planning.estimates import describe_total, tabulate

        if not (jobs := planned_jobs(self.workflow)):
            return None
        try:
            plan = tabulate(with_lengths(jobs), Path())
        except Exception as error:  # the jobs can run without it
            _say(f"The time of this call could not be estimated: {error!r}")
            return None
        _say(f"This call needs {describe_total(plan)}.")
        self.bar = Progress(plan, file=sys.stderr if sys.stderr.isatty() else StringIO())
        self.cleanup.callback(self.bar.close)
        self.bar.leave = False
        if logging.lastResort:  # it prints the warnings of lrtl's code in this process
            logging.lastResort.addFilter(self._clear_bar)
        return self.bar

    def _show(self, bar: "Progress | None", descriptor: int, ended: threading.Event) -> None:
        """Print the jobs' warnings and update the bar, until the call ends."""
        is_over, next_line, log = False, LINE_SECONDS, ""
        with open(descriptor, encoding="utf-8", errors="replace") as relayed:
            while not is_over:
                is_over = ended.wait(1 + len(log) / LOG_BYTES_PER_SECOND)
                for line in filterfalse(PREPARED.fullmatch, relayed.read().splitlines()):
                    _say(line)
                if bar is None or is_over:
                    continue
                with suppress(OSError):  # a user may delete the log
                    bar.follow(log := Path(self.log.baseFilename).read_text("utf-8", "replace"))
                if not sys.stderr.isatty() and (now := bar.format_dict["elapsed"]) >= next_line:
                    _say(str(bar))
                    next_line = now + max(LINE_SECONDS, now / 4)

    def _clear_bar(self, _: logging.LogRecord) -> bool:
        if self.bar is not None:
            self.bar.clear()
        return True


def _say(text: str) -> None:
    tqdm.write(text, sys.stderr)
