"""Whether a file can be fetched is known without fetching it."""

import pytest

from lrtl.files.availability import why_unavailable
from lrtl.files.sources import Source


@pytest.mark.parametrize(("path", "is_there"), [("data.bin", True), ("missing.bin", False)])
def test_only_a_real_call_asks_the_server(server, path, is_there):
    source = Source(f"{server.url}/{path}")
    assert not why_unavailable("a.pth", source, None, asks_servers=False) and not server.requests
    reason = why_unavailable("a.pth", source, None, asks_servers=True)
    assert not reason if is_there else "a.pth" in reason and "127.0.0.1" in reason


def test_a_busy_server_counts_as_having_the_file(server):
    server.faults = 1
    assert not why_unavailable("a.pth", Source(f"{server.url}/busy.bin"), None, True)


@pytest.mark.parametrize("name", ["a.pth", "missing.bin"])
def test_a_mirror_with_the_file_or_its_archive_spares_the_server(server, tmp_path, name):
    (tmp_path / name).touch()
    source = Source(f"{server.url}/missing.bin", member="models/a.pth")
    assert not why_unavailable("a.pth", source, str(tmp_path), True) and not server.requests


def test_cached_weights_spare_the_server(server, cache):
    (cache / "weights/key").mkdir(parents=True)
    (cache / "weights/key/a.pth").touch()
    assert not why_unavailable("a.pth", Source(f"{server.url}/missing.bin"), None, True)


def test_a_file_behind_a_login_must_be_in_the_mirror(server):
    source = Source(f"{server.url}/page", login=True)
    assert "login" in why_unavailable("data.bin", source, None, False)
    assert "login" in why_unavailable("missing.bin", source, server.url, True)
    assert not why_unavailable("data.bin", source, server.url, True)
    assert [path for path, _ in server.requests] == ["/missing.bin", "/data.bin"]
