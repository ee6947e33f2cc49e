"""Fork a workflow's jobs from a server that has imported lrtl, which saves seconds for each.

A test asks for this with the fixture `warm_jobs`. Its shells then have a function `lrtl`, which
runs this file as a client. Such jobs have one thread. Tests of signals, of resources and of
start-up need real processes, and so does the demo.
"""

import json
import os
import socket
import sys

MAX_REQUEST = 2**20  # bytes


def call(address, arguments):
    """Run a subcommand with this process's streams, folder and environment; return its status."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as server:
        server.connect(address)
        request = json.dumps([arguments, os.getcwd(), dict(os.environ)]).encode()
        socket.send_fds(server, [request], [0, 1, 2])
        return int(server.recv(8) or 1)


def serve(listener):
    """Fork for each client. Only the forks return, with their connection."""
    import gc
    import pkgutil

    import sklearn.cluster  # noqa: F401  (the normalised cut imports it)
    import torch._dynamo  # noqa: F401  (optimisers import it)

    from lrtl.__main__ import RULES, THREADS, USER_COMMANDS

    os.environ.update(dict.fromkeys(THREADS, "1"))
    for function in (*RULES.values(), USER_COMMANDS["show"][0]):
        pkgutil.resolve_name(function)
    gc.freeze()
    while True:
        client, _ = listener.accept()
        if os.fork() == 0:
            listener.close()
            return client
        client.close()


def run_job(client):
    """Become the job that a client asks for, and end if the client does."""
    import threading

    from lrtl.__main__ import main

    request, streams, *_ = socket.recv_fds(client, MAX_REQUEST, 3)
    arguments, folder, environment = json.loads(request)
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
    sys.stdout, sys.stderr = (os.fdopen(number, "w", buffering=1) for number in (1, 2))
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = ["lrtl", *arguments]
    threading.Thread(target=lambda: (client.recv(1), os._exit(1)), daemon=True).start()
    status = main()
    sys.stdout.flush()
    sys.stderr.flush()
    client.send(str(status).encode())
    os._exit(status)


if __name__ == "__main__":
    if sys.argv[1] == "call":
        sys.exit(call(sys.argv[2], sys.argv[3:]))
    run_job(serve(socket.socket(fileno=int(sys.argv[2]))))
