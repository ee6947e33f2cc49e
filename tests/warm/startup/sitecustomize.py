"""Pass a starting `lrtl` or Snakemake to the server of the tests, and exit with its status."""

import os
import sys

HERE = os.path.dirname(__file__)
ROOT = os.path.normpath(f"{HERE}/../../..")


def call(address, words):
    """Run a command in the server and exit, unless the server does not start it."""
    from lrtl.machine import forks

    if (status := forks.call(address, words)) is not None:
        os._exit(status)


def pass_to_server():
    address, _, prefix = os.environ.get("LRTL_TEST_SERVER", "").partition(":")
    known = {HERE, ROOT, f"{ROOT}/tests/simulated_cuda/startup", os.environ.get("LRTL_TEST_COPY")}
    if prefix != sys.prefix or {*os.environ["PYTHONPATH"].split(":")} - known:
        return
    match sys.orig_argv[1:]:
        case ["-m", "lrtl" | "snakemake" as program, *arguments]:
            call(address, [program, *arguments])
        case [script, *arguments] if script in (f"{prefix}/bin/lrtl", f"{prefix}/bin/snakemake"):
            call(address, [os.path.basename(script), *arguments])


pass_to_server()
