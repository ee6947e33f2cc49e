"""Locks, on file systems with and without `flock`."""

import errno
import fcntl
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from lrtl.files.cache import cached_weights
from lrtl.files.locks import locked
from lrtl.files.sources import Source
from tests.files.helpers import REAL, SUM, on_hub

KILLED = """
import fcntl, os, pathlib, sys
from lrtl.files.locks import locked

def flock(*_):
    raise OSError(int(sys.argv[2]), "no locks")

fcntl.flock = flock
with locked(pathlib.Path(sys.argv[1]), wait=False):
    os._exit(0)
"""


@pytest.fixture(params=["ENOSYS", "ENOLCK", "EOPNOTSUPP"])
def no_flock(request, monkeypatch):
    number = getattr(errno, request.param)

    def flock(*_):
        raise OSError(number, os.strerror(number))

    monkeypatch.setattr(fcntl, "flock", flock)
    return number


def take(path, wait=False):
    with locked(path, wait):
        return True


def check_exclusion(path, remedy):
    with ThreadPoolExecutor(1) as pool:
        with locked(path, wait=False):
            with pytest.raises(ValueError, match=remedy):
                pool.submit(take, path).result()
            waiting = pool.submit(take, path, True)
            with pytest.raises(TimeoutError):
                waiting.result(0.1)
        assert waiting.result()


def test_a_lock_keeps_others_out(tmp_path):
    check_exclusion(tmp_path / "lock", str(tmp_path))


@pytest.mark.long
def test_without_flock_a_marker_keeps_others_out(no_flock, tmp_path):
    check_exclusion(tmp_path / "lock", r"delete .*lock\.held")
    assert not (tmp_path / "lock.held").exists()


def test_the_marker_of_a_killed_process_is_taken_over(no_flock, tmp_path):
    subprocess.run([sys.executable, "-c", KILLED, tmp_path / "lock", str(no_flock)], check=True)
    assert (tmp_path / "lock.held").exists() and take(tmp_path / "lock")


def test_weights_are_cached_without_flock(no_flock, server):
    server.files["/a.pth"] = REAL
    assert cached_weights("a.pth", Source(f"{server.url}/a.pth", SUM)).read_bytes() == REAL


@pytest.mark.filterwarnings("ignore:flock not supported")
def test_the_hub_serves_without_flock(no_flock, hub):
    hub.files[f"/lab/net/resolve/{'d' * 40}/model.pth"] = None
    path = cached_weights("a.pth", source := on_hub("d" * 40, SUM))
    assert path.read_bytes() == REAL and cached_weights("a.pth", source) == path


@pytest.mark.long
def test_a_marker_is_taken_over_where_names_cannot_be_exchanged(no_flock, tmp_path, monkeypatch):
    monkeypatch.setattr("filelock.SoftFileLock._try_break_stale_lock", lambda _: None)
    subprocess.run([sys.executable, "-c", KILLED, tmp_path / "lock", str(no_flock)], check=True)
    dead = (marker := tmp_path / "lock.held").read_text()
    assert take(tmp_path / "lock") and [path.name for path in tmp_path.iterdir()] == ["lock"]
    marker.write_text(dead.replace("\n", "\nanother-", 1))
    with pytest.raises(ValueError, match="any machine"):
        take(tmp_path / "lock")
