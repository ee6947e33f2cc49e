"""Pass a starting `lrtl` or Snakemake to the server of the tests, and exit with its status."""

import os
import sys

HERE = os.path.dirname(__file__)
ROOT = os.path.normpath(f"{HERE}/../../..")


def call(address, words):
    """Run a command with this process's streams, folder and environment; return its status."""
    import marshal
    import socket

    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as server:
        server.connect(address)
        socket.send_fds(server, [marshal.dumps([words, os.getcwd(), dict(os.environ)])], [0, 1, 2])
        return int(server.recv(8) or 1)


def pass_to_server():
    address, _, prefix = os.environ.get("LRTL_TEST_SERVER", "").partition(":")
    known = {HERE, ROOT, os.environ.get("LRTL_TEST_COPY")}
    if prefix != sys.prefix or {*os.environ["PYTHONPATH"].split(":")} - known:
        return
    match sys.orig_argv[1:]:
        case ["-m", "lrtl" | "snakemake" as program, *arguments]:
            os._exit(call(address, [program, *arguments]))
        case [script, *arguments] if script in (f"{prefix}/bin/lrtl", f"{prefix}/bin/snakemake"):
            os._exit(call(address, [os.path.basename(script), *arguments]))


pass_to_server()
