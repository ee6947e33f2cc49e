"""Run a command in a fork of a server that has done its imports. This needs Linux.

The client is the process that the shell has started. For each client, the server forks a
supervisor, which forks the worker. The supervisor passes interruptions to the worker, kills the
worker if the client dies, and reports how the worker has ended. So a running command does not
depend on the server.
"""

import atexit
import marshal
import os
import resource
import select
import signal
import socket
import struct
import sys
import tempfile
import threading
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple, NoReturn

MAX_REQUEST_BYTES = 2**20
STARTED, NOT_STARTED, INTERRUPT = b"+", b"-", b"!"
FORWARDED = signal.SIGUSR1  # tells a worker that its client was interrupted
INTERRUPTIONS = (signal.SIGINT, signal.SIGTERM)
PR_SET_PDEATHSIG = 1


class Request(NamedTuple):
    """A client's command and state."""

    arguments: list[str]  # as in `sys.argv`
    folder: str
    environment: dict[str, str]
    umask: int
    interruptions: list[int]  # the signals that it does not ignore
    traits: list[object]


def process_traits() -> list[object]:
    """List the properties of this process that a worker does not take over from its client."""
    return [
        *(sys.prefix, sys.version, tuple(sys.flags), [*sys.path], __file__),
        *(os.getegid(), os.sched_getaffinity(0), os.nice(0), os.getpgrp()),
        *(Path("/proc/self", name).read_bytes() for name in ("limits", "cgroup", "oom_score_adj")),
        *(os.readlink(f"/proc/self/ns/{name}") for name in ("mnt", "net", "pid")),
    ]


def listen() -> socket.socket:
    """Open a socket in a new folder that only this user can enter. `serve` removes both."""
    folder = tempfile.mkdtemp(prefix="lrtl-")
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    try:
        listener.bind(f"{folder}/socket")
    except OSError:  # the path may be too long
        listener.close()
        os.rmdir(folder)
        raise
    listener.listen()
    return listener


def remove_socket(address: str) -> None:
    """Remove the socket and the folder that `listen` has made, if they still exist."""
    with suppress(OSError):
        os.unlink(address)
        os.rmdir(os.path.dirname(address))


def call(address: str, arguments: list[str]) -> int | None:
    """Have a server run a command in place of this process. A signal that kills one kills both.

    Returns:
        The exit status, or None if the command was not started.
    """
    heeded = [int(one) for one in INTERRUPTIONS if signal.getsignal(one) != signal.SIG_IGN]
    os.umask(umask := os.umask(0))
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as server:
        try:
            server.connect(address)
            peer = server.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
            if struct.unpack("iII", peer)[1] != os.geteuid():
                return None
            request = arguments, os.getcwd(), dict(os.environ), umask, heeded, process_traits()
            socket.send_fds(server, [marshal.dumps(request)], [0, 1, 2])
            if server.recv(1) != STARTED:
                return None
        except OSError:
            return None
        except KeyboardInterrupt:
            return 128 + signal.SIGINT
        answer = _await_answer(server, heeded)
    if answer == NOT_STARTED:
        return None
    status = int(answer or -signal.SIGKILL)  # a worker is killed with its supervisor
    if status < 0:
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))  # keeps the worker's core dump
        if -status != signal.SIGKILL:
            signal.signal(-status, signal.SIG_DFL)
        signal.raise_signal(-status)
    return status


def _await_answer(supervisor: socket.socket, interruptions: list[int]) -> bytes:
    def forward(*_: object) -> None:
        with suppress(OSError):
            supervisor.send(INTERRUPT)

    before = {number: signal.signal(number, forward) for number in interruptions}
    try:
        return supervisor.recv(8)
    except ConnectionResetError:  # an interruption was left unread; the answer comes next
        return supervisor.recv(8)
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


def serve(
    listener: socket.socket, admit: Callable[[Request], bool], run: Callable[[], int | None]
) -> NoReturn:
    """Serve clients until standard input is closed, wait for their commands, and exit.

    Args:
        listener: a socket from `listen`.
        admit: does a request's imports in the server, and tells whether to run the request.
        run: runs the command of `sys.argv` in a worker, and returns its exit status.
    """
    status = 1

    @atexit.register  # runs after the command's own handlers, and skips Python's slow teardown
    def leave() -> None:
        for stream in (sys.stdout, sys.stderr):
            with suppress(OSError, ValueError):
                stream.flush()
        os._exit(status)

    signal.pthread_sigmask(signal.SIG_BLOCK, [*INTERRUPTIONS, FORWARDED])
    try:
        _take_over(*_accept(listener, admit))
        sys.exit(run())
    except SystemExit as end:
        status = end.code if isinstance(end.code, int) else int(end.code is not None)
        raise
    except KeyboardInterrupt:
        status = 128 + signal.SIGINT
        raise


def _accept(listener: socket.socket, admit: Callable[[Request], bool]) -> tuple[Request, list[int]]:
    """Fork for each admitted client. Only workers return, with their request and streams."""
    while 0 not in select.select([0, listener], [], [])[0]:
        streams: list[int] = []
        with listener.accept()[0] as client, suppress(OSError, EOFError):
            message, streams, *_ = socket.recv_fds(client, MAX_REQUEST_BYTES, 3)
            request = Request(*marshal.loads(message))
            if admit(request) and os.fork() == 0:
                listener.close()
                _supervise(client)
                return request, streams
        for stream in streams:
            os.close(stream)
        _reap(os.WNOHANG)
    remove_socket(listener.getsockname())
    listener.close()
    _reap(0)
    sys.exit()


def _reap(options: int) -> None:
    """Collect ended children, which adds their CPU time to that of this process."""
    with suppress(ChildProcessError):
        while os.waitpid(-1, options)[0]:
            pass


def _supervise(client: socket.socket) -> None:
    """Fork a worker, and attend to its client until it ends. Only the worker returns."""
    import ctypes  # clients do not need it

    supervisor, worker, answer = os.getpid(), None, NOT_STARTED
    try:
        client.send(STARTED)
        if worker := os.fork():
            answer = b""
            threading.Thread(target=_relay, args=(client, worker), daemon=True).start()
            answer = b"%d" % os.waitstatus_to_exitcode(os.waitpid(worker, 0)[1])
    finally:
        if worker != 0:
            with suppress(OSError):
                client.send(answer)
            os._exit(0)
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))
    if os.getppid() != supervisor:
        os._exit(1)


def _relay(client: socket.socket, worker: int) -> None:
    with suppress(OSError):
        while client.recv(1):
            os.kill(worker, FORWARDED)
    with suppress(ProcessLookupError):
        os.kill(worker, signal.SIGKILL)


def _take_over(request: Request, streams: list[int]) -> None:
    """Give this worker the state of its client."""
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
        os.close(stream)
    sys.argv = request.arguments
    os.chdir(request.folder)
    os.umask(request.umask)
    os.environ.clear()
    os.environ.update(request.environment)
    tempfile.tempdir = None
    buffering = 1 if os.environ.get("PYTHONUNBUFFERED") else -1
    sys.stdout = os.fdopen(1, "w", buffering, sys.stdout.encoding, sys.stdout.errors, closefd=False)
    sys.stderr = os.fdopen(2, "w", 1, sys.stderr.encoding, sys.stderr.errors, closefd=False)
    if numpy_random := sys.modules.get("numpy.random"):  # else all workers draw the same numbers
        numpy_random.seed()
    if torch := sys.modules.get("torch"):
        torch.default_generator.seed()
    received: Counter[bool] = Counter()

    def interrupt(number: int, _: object) -> None:
        """Raise only once for a signal that reaches both the worker and its client."""
        is_forwarded = number == FORWARDED
        received[is_forwarded] += 1
        if received[is_forwarded] > received[not is_forwarded]:
            raise KeyboardInterrupt

    for number in INTERRUPTIONS:
        signal.signal(number, interrupt if number in request.interruptions else signal.SIG_IGN)
    signal.signal(FORWARDED, interrupt)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [*INTERRUPTIONS, FORWARDED])
