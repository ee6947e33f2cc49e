"""The server that imports `lrtl` and Snakemake once, and forks for each call of them."""

import gc
import os
import pkgutil
import socket
import sys
import weakref
from functools import cache
from pathlib import Path

from lrtl.machine.forks import serve

ROOT = Path(__file__).parents[2]
PROGRAMS = {"lrtl": "lrtl.commands.command_line:run", "snakemake": "snakemake.cli:main"}
LATE_IMPORTS = (
    "sklearn.cluster",  # by the normalised cut
    "torch._dynamo",  # by optimisers
)


@cache
def import_all():
    gc.disable()
    from lrtl.commands.command_line import RULES, THREADS, USER_COMMANDS

    os.environ.update(dict.fromkeys(THREADS, "1"))
    commands = [command[0] for command in USER_COMMANDS.values()]
    for name in (*PROGRAMS.values(), *RULES.values(), *commands, *LATE_IMPORTS):
        pkgutil.resolve_name(name)
    import_tools("tests.memos:share_parsing")()
    import_tools("tests.warm.shortcuts:prepare_for_snakemake")()
    import_tools("tests.small_networks")
    for finaliser in weakref.finalize._registry:  # torch's would take a tenth of a second
        finaliser.atexit = False
    gc.freeze()
    gc.enable()


def import_tools(name):
    """Import from the tests, but leave the checkout off the path of the commands."""
    sys.path.append(str(ROOT))
    found = pkgutil.resolve_name(name)
    sys.path.pop()
    return found


def admit(_request):
    import_all()  # only now, because most runs of a single file have no client
    return True


def use_copy(folder):
    """Import lrtl anew from an edited copy of the checkout. Its libraries stay imported."""
    sys.path.insert(0, folder)
    for name in [name for name in sys.modules if name.partition(".")[0] == "lrtl"]:
        del sys.modules[name]


def run():
    if (copy := os.environ.get("LRTL_TEST_COPY", str(ROOT))) != str(ROOT):
        use_copy(copy)
    sys.modules["tests.small_networks"].shrink_if_asked()
    sys.stdout.reconfigure(line_buffering=True, errors="backslashreplace")
    return pkgutil.resolve_name(PROGRAMS[sys.argv[0]])()


if __name__ == "__main__":
    serve(socket.socket(fileno=int(sys.argv[1])), admit, run)
