"""A forked command acts like its client's own process."""

import os
import resource
import signal
import subprocess
import sys
import time
from pathlib import Path
from subprocess import PIPE

import psutil
import pytest

if sys.platform != "linux":
    pytest.skip("needs Linux", allow_module_level=True)

from lrtl.machine.forks import listen, remove_socket
from tests.machine.helpers import assert_ends

pytestmark = [pytest.mark.long, pytest.mark.fresh_processes]

SERVER = """
import os, socket, sys, time
from lrtl.machine.forks import serve
listener = socket.socket(fileno=int(sys.argv[1]))
serve(listener, lambda request: request.arguments != ["refused"], lambda: exec(sys.argv[0]))
"""
CLIENT = """
import signal, sys
from lrtl.machine.forks import call
signal.signal(signal.SIGINT, signal.default_int_handler)
signal.signal(signal.SIGTERM, signal.default_int_handler)
status = call(sys.argv[1], sys.argv[2:])
sys.exit("not started" if status is None else status)
"""
WAITING = """
try:
    time.sleep(0.1)
    print(os.getpid(), flush=True)
    sys.stdin.read()
except KeyboardInterrupt:
    time.sleep(0.3)
    print("saved")
    sys.exit(130)
"""


@pytest.fixture
def server():
    with listen() as listener:
        command = [sys.executable, "-c", SERVER, str(listener.fileno())]
        process = subprocess.Popen(
            command, pass_fds=[listener.fileno()], stdin=PIPE, process_group=0
        )
        process.address = listener.getsockname()
    with process:
        yield process
    remove_socket(process.address)


def start(server, code, **options):
    command = [sys.executable, "-c", CLIENT, server.address, code]
    return subprocess.Popen(command, stdin=PIPE, stdout=PIPE, stderr=PIPE, text=True, **options)


@pytest.fixture
def waiting(server):
    with start(server, WAITING, process_group=server.pid) as client:
        worker = psutil.Process(int(client.stdout.readline()))
        # Python postpones a signal that arrives just before a blocking call until that returns.
        while {worker.status(), psutil.Process(client.pid).status()} != {psutil.STATUS_SLEEPING}:
            time.sleep(0.01)
        yield {"client": client, "worker": worker, "supervisor": worker.parent()}


def test_a_worker_has_the_state_of_its_client(server, tmp_path):
    code = "print(input(), os.getcwd(), os.environ['OWN'], oct(os.umask(0)))"
    client = start(server, code, cwd=tmp_path, env=os.environ | {"OWN": "é"}, umask=0o27)
    assert client.communicate("in") == (f"in {tmp_path} é 0o27\n", "")
    assert Path(server.address).parent.stat().st_mode & 0o777 == 0o700


@pytest.mark.parametrize("code", ["", "sys.exit(2)", "sys.exit('why')", "open('')"])
def test_a_worker_ends_like_a_plain_process(server, code):
    code = f"import atexit, sys; atexit.register(print, 'last'); {code}"
    plain = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)
    out, error = (client := start(server, code)).communicate()
    assert (client.returncode, out) == (plain.returncode, plain.stdout)
    assert error.splitlines()[-1:] == plain.stderr.splitlines()[-1:]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
@pytest.mark.parametrize("target", ["client", "worker", "group"])
def test_a_signal_interrupts_once(server, waiting, target, number):
    os.kill(-server.pid if target == "group" else waiting[target].pid, number)
    assert waiting["client"].wait(60) == 130
    assert waiting["client"].stdout.read() == "saved\n"


@pytest.mark.parametrize("target", ["client", "worker", "supervisor"])
def test_a_kill_ends_all_processes_of_a_command(server, waiting, target):
    waiting[target].kill()
    assert waiting["client"].wait(60) == -signal.SIGKILL
    assert_ends(waiting["worker"])
    assert_ends(waiting["supervisor"])
    assert start(server, "print(1)").communicate() == ("1\n", "")


def test_a_command_outlives_a_killed_server_and_no_other_starts(server, waiting):
    server.kill()
    server.wait()
    assert start(server, "").communicate() == ("", "not started\n")
    waiting["client"].communicate()
    assert waiting["client"].returncode == 0


def test_a_refusing_or_ended_server_starts_nothing(server):
    assert start(server, "refused").communicate() == ("", "not started\n")
    server.communicate()
    assert not Path(server.address).parent.exists()
    assert start(server, "").communicate() == ("", "not started\n")


def test_the_owner_of_the_server_is_charged_with_the_cpu_time(server):
    start(server, "while time.process_time() < 0.5: pass").communicate()
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    server.communicate()
    assert sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before >= 0.5
