"""The command line of `lrtl`: the subcommands for users, and those that the workflow calls.

A subcommand is a function, which is imported when it is called. Its arguments and their settings
become flags, and its docstring becomes the help.
"""

import errno
import gc
import os
import re
import sys
from collections.abc import Callable, Sequence
from functools import partial
from inspect import BoundArguments, signature
from io import TextIOWrapper
from os.path import exists
from pathlib import Path
from pkgutil import resolve_name
from traceback import clear_frames, print_exception
from typing import Annotated

from cyclopts import App, CycloptsError, Group, Parameter
from pydantic import ValidationError

import lrtl
from lrtl.commands.messages import show_messages
from lrtl.files.imported import note_for, passes_user_code
from lrtl.machine.cores import CHOSEN_DEVICE, GPU_REQUIRED, usable_cores
from lrtl.machine.orphans import end_with_scheduler
from lrtl.machine.system import require_unix, reuse_memory
from lrtl.machine.timings import TIMINGS, timed_job
from lrtl.settings.stages import SECTIONS
from lrtl.settings.subcommands import RULES, STEPS, USER_COMMANDS, step_of
from lrtl.settings.types import explain

OVERVIEW = """Segment moving objects in videos, without labels.

- Masks now: `lrtl segment clip.mp4 -o out/`, then open `out/index.html`.
- Better masks: add `--refine`.
- A network for new footage: `lrtl init project`, which prints the next steps.
- The paper's experiment: `snakemake --cores 8 results/davis_table.csv`.

`lrtl SUBCOMMAND --help` describes a subcommand and its flags. `lrtl --help-all` also lists the
steps that Snakemake calls.
"""
LINUX_ONLY = ("init", "plan", *(name for name, step in STEPS.items() if step.trains))
WRITTEN = ("out", "overlay", "table", "masks", "rows")  # arguments that name an output
NO_MEMORY = re.compile("out of memory|allocate memory")  # in what torch raises
THREADS = ("OMP_NUM_THREADS", "MKL_NUM_THREADS", "OPENBLAS_NUM_THREADS", "OPENCV_FOR_THREADS_NUM")

for stage in SECTIONS.values():
    Parameter(name="*")(stage)  # its fields are flags of their own
app = App(
    "lrtl",
    help=OVERVIEW,
    version=lrtl.__version__,
    default_parameter=Parameter(consume_multiple=True, negative=()),
)
USERS, CALLED = Group("Subcommands", sort_key=0), Group("Steps that Snakemake calls", sort_key=1)
OPTIONS = Group("Flags of every subcommand", sort_key=2)
app["--help"].group = app["--version"].group = OPTIONS
for place, (name, (function, text)) in enumerate(USER_COMMANDS.items()):
    app.command(function, name=name, help=text, group=USERS, sort_key=place)
for place, (name, function) in enumerate(RULES.items()):
    app.command(function, name=name, help=STEPS[name].summary, group=CALLED, sort_key=place)


def run() -> int:
    """Run one subcommand. An expected error gives one line and status 1; a wrong flag gives 2.

    Garbage collection skips imported objects. Scanning them takes a third of the start-up time.
    """
    gc.disable()
    reuse_memory()
    stated = re.search(r"\s--threads[=\s](\d+)", " ".join(sys.argv))
    cores = int(stated[1]) if stated else _granted_cores()
    os.environ.update(dict.fromkeys(THREADS, str(cores)))  # before what reads them is imported
    if not sys.stderr.isatty():  # a log gets a line now and then, and not every refresh of a bar
        os.environ.setdefault("TQDM_MININTERVAL", "30")
    if isinstance(sys.stdout, TextIOWrapper):  # names of files may be in no encoding
        sys.stdout.reconfigure(errors="backslashreplace")
    show_messages()
    end_with_scheduler()
    status = app.meta(_choose_help(sys.argv[1:]), result_action="return_value") or 0
    if "triton" in sys.modules:  # it reports frozen objects as leaks when Python exits
        gc.unfreeze()
    else:
        gc.freeze()
    return status


def _granted_cores() -> int:
    """Count the threads that Snakemake has given this job; outside a workflow, all usable cores."""
    granted = os.environ.get("OMP_NUM_THREADS", "") if TIMINGS in os.environ else ""
    return max(int(granted), 1) if granted.isdecimal() else usable_cores()


def _choose_help(words: list[str]) -> list[str]:
    """Leave the workflow's steps out of the help, unless `--help-all` asks for them."""
    if words[:1] in ([], ["--help"], ["-h"]) and RULES.keys().isdisjoint(words):
        for step in RULES:
            del app[step]
    return ["--help" if word == "--help-all" else word for word in words]


@app.meta.default
def _run(
    *words: Annotated[str, Parameter(show=False, allow_leading_hyphen=True)],
    threads: Annotated[int | None, Parameter(group=OPTIONS)] = None,
    device: Annotated[str | None, Parameter(group=OPTIONS)] = None,
    each: Annotated[str | None, Parameter(show=False)] = None,
) -> int:
    """Run a subcommand.

    Args:
        threads: the number of CPU cores to use. The default is all that are available.
        device: the device to compute on, such as cpu or cuda:1. The default is a GPU if any.
        each: the sequences of a joint job, with commas between them.
    """
    if device:
        os.environ[CHOSEN_DEVICE] = device
    if device == "cpu":  # so that no library opens a GPU either
        os.environ["CUDA_VISIBLE_DEVICES"] = ""
    if not (each and words):
        return _call(words, threads)
    from lrtl.workflow.joint.running import call_each

    is_on_cpu = device == "cpu" or not step_of(words[0]).gpu
    cores = (threads or 1) if is_on_cpu else 1
    return call_each(partial(_call, threads=threads), words, each.split(","), cores)


def _call(words: Sequence[str], threads: int | None) -> int:
    """Run one subcommand and return its exit status."""
    name = f"lrtl {words[0]}" if words else "lrtl"
    try:
        if words and words[0] in LINUX_ONLY and not {"-h", "--help"} & {*words}:
            require_unix("this subcommand")
        function, given = parse(words)
    except CycloptsError as error:
        print(f"{name}: {error} See {name} --help", file=sys.stderr)
        if name == "lrtl tracks":
            print("To track points in a video, run lrtl track VIDEO -o FOLDER", file=sys.stderr)
        return 2
    except ValueError as error:
        print(f"{name}: {error}", file=sys.stderr)
        return 1
    gc.freeze()
    gc.enable()
    if "threads" in signature(function).parameters:
        # After the subcommand, the flag is parsed as the subcommand's own.
        given.arguments["threads"] = given.arguments.get("threads") or threads or _granted_cores()
    try:
        out = given.arguments.get("out")
        note_for(Path(out) if out and TIMINGS in os.environ else None)
        with timed_job(words, out):
            if os.environ.get(GPU_REQUIRED):
                resolve_name("lrtl.machine.device:device")()  # stops at once if there is none
            function(*given.args, **given.kwargs)
    except (ValueError, OSError, FloatingPointError) as error:
        clear_frames(error.__traceback__)  # progress bars in them end their lines
        if passes_user_code(error) or getattr(error, "__notes__", None):
            print_exception(error)
        print(f"{name}: {error}{_remedy(error, given)}", file=sys.stderr)
        return 1
    except (MemoryError, RuntimeError) as error:
        if not isinstance(error, MemoryError) and not NO_MEMORY.search(str(error)):
            raise
        clear_frames(error.__traceback__)
        less = f"lower {step.lower}" if (step := step_of(words[0])).lower else "use smaller frames"
        if step.unit == "point":  # fewer points at once start the tracks again
            less = f"use a larger GPU, which keeps the finished frames, or {less}"
        print(f"{name}: out of memory; {less}, or run fewer jobs at once", file=sys.stderr)
        return 1
    return 0


def parse(words: Sequence[str]) -> tuple[Callable, BoundArguments]:
    """Find the function of a subcommand, and bind its arguments.

    Raises:
        CycloptsError: there is no such subcommand or flag, or a required flag is missing.
        ValueError: a setting is out of range; it is named.
    """
    words = [*map(_as_path, words)]
    try:
        function, given, _ = app.parse_args(words, print_error=False, exit_on_error=False)
    except CycloptsError as error:
        if isinstance(error.__cause__, ValidationError):
            flag = str(error.argument.name) if error.argument else ""
            raise ValueError(explain(error.__cause__, flag)) from error
        raise
    return function, given


def _as_path(word: str) -> str:
    """A word, with ./ before a file's name that would be taken for a flag; -o is --out."""
    is_flag = re.fullmatch(r"-[a-z]|--[a-z-]+", word)
    if word[:1] == "-" and not is_flag and exists(word):
        return f"./{word}"
    return "--out" if word == "-o" else word


def _remedy(error: Exception, given: BoundArguments) -> str:
    """What to do about an error of the operating system, which may not even name its file."""
    out = next((given.arguments[name] for name in WRITTEN if name in given.arguments), "it")
    return {
        errno.ENOSPC: f" for {out}; free some space and run again to resume",
        errno.EDQUOT: f" for {out}; free some space and run again to resume",
        errno.EROFS: f"; make the folder of {out} writable, or write elsewhere",
        errno.EACCES: "; change its permissions, or write elsewhere",
        errno.ENOENT: "; check the path",
    }.get(getattr(error, "errno", None), "")
