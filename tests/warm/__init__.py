"""Fork `lrtl` and Snakemake from a server that has imported them, which saves seconds a call.

On Linux, this applies to every such process that a long test starts, directly or not. A fork has
one thread, and other limits. So tests of signals, resources or start-up have the marker
`fresh_processes`. A process with its own Python or PYTHONPATH is not forked, unless
LRTL_TEST_COPY names that folder as a copy of the checkout.
"""

import atexit
import os
import subprocess
import sys
from functools import cache
from pathlib import Path

import pytest

from tests.simulated_cuda import launch

HERE = Path(__file__).parent
ADDRESS = "LRTL_TEST_SERVER"  # the variable that startup/sitecustomize.py reads


@cache
def start_server(is_simulated=False):
    """Start a server of this process, with or without simulated GPUs, and return its address."""
    from lrtl.machine.forks import listen, remove_socket  # needs Linux

    with listen() as listener:
        atexit.register(remove_socket, address := listener.getsockname())
        command = [sys.executable, "-P", HERE / "server.py", str(listener.fileno())]
        server = subprocess.Popen(
            command,
            pass_fds=[listener.fileno()],
            stdin=subprocess.PIPE,
            env=launch.environment() if is_simulated else None,
        )
    atexit.register(server.kill)
    return f"{address}:{sys.prefix}"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    """Let a long test and its fixtures use the server."""
    markers = {marker.name for marker in item.iter_markers()}
    with pytest.MonkeyPatch.context() as patch:
        if "fresh_processes" in markers:
            patch.delenv("GLIBC_TUNABLES", raising=False)  # .ci/run trades memory for speed
        elif "long" in markers and sys.platform == "linux":
            patch.setenv(ADDRESS, start_server())
            patch.setenv("PYTHONPATH", str(HERE / "startup"), prepend=os.pathsep)
        return (yield)
