"""The server that imports `lrtl` and Snakemake once, and forks for each call of them."""

import atexit
import gc
import marshal
import os
import pkgutil
import runpy
import select
import socket
import sys
import tempfile
import threading
from pathlib import Path

ROOT = Path(__file__).parents[2]
MAX_REQUEST = 2**20  # bytes
PROGRAMS = {"lrtl": "lrtl.__main__:main", "snakemake": "snakemake.cli:main"}
LATE_IMPORTS = (
    "lrtl.workflow.setup",  # by the Snakefile
    "sklearn.cluster",  # by the normalised cut
    "torch._dynamo",  # by optimisers
)


def serve(listener):
    """Fork for each client. Only the forks return, with their connection."""
    select.select([listener], [], [])  # most runs of a single file have no client
    gc.disable()
    from lrtl.__main__ import RULES, THREADS, USER_COMMANDS

    os.environ.update(dict.fromkeys(THREADS, "1"))
    commands = [command[0] for command in USER_COMMANDS.values()]
    for name in (*PROGRAMS.values(), *RULES.values(), *commands, *LATE_IMPORTS):
        pkgutil.resolve_name(name)
    runpy.run_path(f"{ROOT}/tests/memos.py")["share_parsing"]()
    gc.freeze()
    gc.enable()
    while True:
        client, _ = listener.accept()
        if os.fork() == 0:
            listener.close()
            return client
        client.close()


def use_copy(folder):
    """Import lrtl anew from an edited copy of the checkout. Its libraries stay imported."""
    sys.path.insert(0, folder)
    for name in [name for name in sys.modules if name.partition(".")[0] == "lrtl"]:
        del sys.modules[name]


def run(client):
    """Become the process that a client asks for, and return its status. End if the client does."""
    request, streams, *_ = socket.recv_fds(client, MAX_REQUEST, 3)
    sys.argv, folder, environment = marshal.loads(request)
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
        os.close(stream)
    sys.stdout, sys.stderr = (
        os.fdopen(number, "w", buffering=1, errors="backslashreplace") for number in (1, 2)
    )
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(environment)
    tempfile.tempdir = None
    if copy := environment.get("LRTL_TEST_COPY"):
        use_copy(copy)
    # Code that forgets its seed must not pass as reproducible.
    sys.modules["numpy"].random.seed()
    sys.modules["torch"].seed()
    threading.Thread(target=lambda: (client.recv(1), os._exit(1)), daemon=True).start()
    try:
        return pkgutil.resolve_name(PROGRAMS[sys.argv[0]])() or 0
    except SystemExit as end:
        if isinstance(end.code, str):
            raise
        return end.code or 0


def main():
    client, status = serve(socket.socket(fileno=int(sys.argv[1]))), 1

    @atexit.register  # runs after the program's own handlers, and skips Python's slow teardown
    def answer():
        sys.stdout.flush()
        sys.stderr.flush()
        client.send(str(status).encode())
        os._exit(status)

    status = run(client)


if __name__ == "__main__":
    main()
