"""The server that imports `lrtl` and Snakemake once, and forks for each call of them."""

import atexit
import gc
import marshal
import os
import pkgutil
import select
import socket
import sys
import tempfile
import threading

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
    from lrtl.__main__ import RULES, THREADS, USER_COMMANDS

    os.environ.update(dict.fromkeys(THREADS, "1"))
    commands = [command[0] for command in USER_COMMANDS.values()]
    for name in (*PROGRAMS.values(), *RULES.values(), *commands, *LATE_IMPORTS):
        pkgutil.resolve_name(name)
    gc.freeze()
    while True:
        client, _ = listener.accept()
        if os.fork() == 0:
            listener.close()
            return client
        client.close()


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
