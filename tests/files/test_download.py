"""Downloads that are cut, go on, change meanwhile or lead elsewhere."""

import gzip
import os
from base64 import b64encode
from email.utils import formatdate
from time import time

import pytest

from lrtl.commands.fetch import fetch
from lrtl.files.download import download
from lrtl.files.logins import split_login
from lrtl.files.sources import recorded
from tests.files.server import CONTENT, SHA256, publish, serve


def leave_part(folder, url, content, etag='"one"'):
    """What an interrupted download of `url` leaves behind."""
    (folder / "data.bin.part").write_bytes(content)
    (folder / "data.bin.part.etag").write_text(f"{url}\n{etag}")


def test_cut_connections_are_resumed(server, monkeypatch, tmp_path):
    """However often, as long as more arrives."""
    server.faults = 2
    monkeypatch.setattr("lrtl.files.download.ATTEMPTS", 2)
    publish(monkeypatch, f"{server.url}/cut.bin", SHA256)
    fetch("data.bin", tmp_path / "data.bin")
    assert (tmp_path / "data.bin").read_bytes() == CONTENT
    ranges = [requested for _, requested in server.requests]
    assert ranges == [None, f"bytes={2**20}-", f"bytes={2**21}-"]
    record = recorded(tmp_path / "data.bin")
    assert (record["sha256"], record["size"]) == (SHA256, len(CONTENT))
    assert len(record["fetched"]) == len("2016-06-27")
    assert sorted(os.listdir(tmp_path)) == ["data.bin", "data.bin.json"]


def test_a_date_stands_in_for_a_weak_tag(server, monkeypatch, tmp_path):
    server.faults, server.etag, server.date = 1, 'W/"one"', "Tue, 22 Mar 2016 00:00:00 GMT"
    publish(monkeypatch, f"{server.url}/cut.bin", SHA256)
    fetch("data.bin", tmp_path / "data.bin")
    assert [requested for _, requested in server.requests] == [None, f"bytes={2**20}-"]
    assert "If-Range" not in server.headers[1]  # HTTP forbids the date there beside an ETag


def test_a_file_that_changed_meanwhile_is_loaded_anew(server, monkeypatch, tmp_path):
    publish(monkeypatch, f"{server.url}/data.bin", SHA256)
    leave_part(tmp_path, f"{server.url}/data.bin", b"old" * 1000, '"zero"')
    fetch("data.bin", tmp_path / "data.bin")
    assert (tmp_path / "data.bin").read_bytes() == CONTENT
    assert server.requests == [("/data.bin", "bytes=3000-")]


def test_a_part_of_another_address_is_loaded_anew(server, monkeypatch, tmp_path):
    publish(monkeypatch, f"{server.url}/data.bin")
    leave_part(tmp_path, f"{server.url}/other.bin", b"old" * 1000)
    fetch("data.bin", tmp_path / "data.bin")
    assert (tmp_path / "data.bin").read_bytes() == CONTENT
    assert server.requests == [("/data.bin", None)]


def test_a_part_that_was_already_whole_is_taken(server, monkeypatch, tmp_path):
    publish(monkeypatch, f"{server.url}/data.bin")
    leave_part(tmp_path, f"{server.url}/data.bin", CONTENT)
    fetch("data.bin", tmp_path / "data.bin")
    assert (tmp_path / "data.bin").read_bytes() == CONTENT
    assert server.requests == [("/data.bin", f"bytes={len(CONTENT)}-")]
    assert sorted(os.listdir(tmp_path)) == ["data.bin", "data.bin.json"]


@pytest.mark.parametrize(
    ("path", "arrived"), [("/shifted.bin", CONTENT[:1000]), ("/data.bin", CONTENT + b"more")]
)
def test_a_server_that_goes_on_elsewhere_is_asked_anew(
    server, monkeypatch, tmp_path, path, arrived
):
    publish(monkeypatch, f"{server.url}{path}")  # no sha256 would notice
    leave_part(tmp_path, f"{server.url}{path}", arrived)
    fetch("data.bin", tmp_path / "data.bin")
    assert (tmp_path / "data.bin").read_bytes() == CONTENT
    assert server.requests[-1] == (path, None)


def test_an_archive_is_kept_as_it_is_whatever_the_server_calls_it(server, monkeypatch, tmp_path):
    """Some say of a packed file that it was packed for the way, and it would be unpacked."""
    publish(monkeypatch, f"{server.url}/packed.bin", SHA256)
    fetch("data.bin", tmp_path / "data.bin")
    assert (tmp_path / "data.bin").read_bytes() == CONTENT


def test_busy_servers_are_asked_again(server, monkeypatch, tmp_path):
    server.faults = 2
    publish(monkeypatch, f"{server.url}/busy.bin", SHA256)
    fetch("data.bin", tmp_path / "data.bin")
    assert len(server.requests) == 3


@pytest.mark.parametrize(
    ("path", "message"),
    [
        ("/cut.bin", "IncompleteRead"),
        ("/endless.bin", "content length"),
    ],
)
def test_short_content_never_gets_the_final_name(server, monkeypatch, tmp_path, path, message):
    server.faults, server.etag = 99, 'W/"weak"'
    publish(monkeypatch, f"{server.url}{path}")
    with pytest.raises(OSError, match=message):
        fetch("data.bin", tmp_path / "data.bin")
    assert not (tmp_path / "data.bin").exists()


def test_redirects_to_files_are_refused(server, monkeypatch, tmp_path):
    publish(monkeypatch, f"{server.url}/evil.bin")
    with pytest.raises(ValueError, match="redirect to file:///etc/passwd"):
        fetch("data.bin", tmp_path / "data.bin")


def test_a_weakly_tagged_file_that_changed_is_loaded_anew(server, tmp_path):
    server.etag, server.date = 'W/"one"', "Tue, 22 Mar 2016 00:00:00 GMT"
    leave_part(tmp_path, f"{server.url}/data.bin", b"old", f'W/"zero" {server.date}')
    download(f"{server.url}/data.bin", tmp_path / "data.bin.part")
    assert (tmp_path / "data.bin.part").read_bytes() == CONTENT


@pytest.mark.parametrize("as_date", [False, True])
def test_retry_after_is_waited_for(server, monkeypatch, tmp_path, as_date):
    waits, stated = [], formatdate(time() + 30, usegmt=True) if as_date else 30
    monkeypatch.setattr("lrtl.files.download.time.sleep", waits.append)
    server.script = [(429, {"Retry-After": stated}, b""), (503, {"Retry-After": "soon"}, b"")]
    assert download(f"{server.url}/data.bin", tmp_path / "part")
    assert waits == [pytest.approx(30, abs=3), 2]


def test_a_wait_of_hours_is_reported_at_once(server, tmp_path):
    server.script = [(503, {"Retry-After": 7200}, b"")]
    with pytest.raises(OSError, match="7200 s"):
        download(f"{server.url}/data.bin", tmp_path / "part")


def test_cookies_last_through_many_redirects(server, tmp_path):
    server.script = [(302, {"Location": "/next", "Set-Cookie": "ticket=1"}, b"")]
    server.script += [(302, {"Location": "/data.bin"}, b"")] * 29
    assert download(f"{server.url}/start", tmp_path / "part")
    assert server.headers[-1]["Cookie"] == "ticket=1"


PACKED = gzip.compress(b"content")


@pytest.mark.parametrize(
    ("name", "headers", "body", "content"),
    [
        ("a.zip", {"Content-Encoding": "gzip"}, PACKED, b"content"),
        ("a.tgz", {"Content-Encoding": "gzip"}, PACKED, PACKED),
        ("a.tgz", {"Content-Encoding": "gzip"}, gzip.compress(PACKED), PACKED),
        ("a.zip", {"Transfer-Encoding": "Chunked"}, b"2\r\nab\r\n0\r\n\r\n", b"ab"),
    ],
    ids=["compressed in transit", "compressed file", "both", "chunked"],
)
def test_transfer_encodings_are_undone(server, tmp_path, name, headers, body, content):
    server.script = [(200, headers, body)]
    download(f"{server.url}/{name}", tmp_path / "part")
    assert (tmp_path / "part").read_bytes() == content


@pytest.mark.parametrize("password", ["hunter2", "hunter2%2F", "a/hunter2#?", "a@hunter2"])
@pytest.mark.parametrize("status", [403, 503, "cut"])
def test_a_password_is_neither_printed_nor_stored(
    server, monkeypatch, tmp_path, capsys, password, status
):
    cut = (200, {"Content-Length": 99, "ETag": '"one"'}, b"short")
    server.script = [cut if status == "cut" else (status, {}, b"")] * 9
    publish(monkeypatch, f"{server.url}/data.bin")
    with pytest.raises(OSError, match="mirror") as raised:
        fetch("data.bin", tmp_path / "data.bin", server.url.replace("//", f"//me:{password}@"))
    texts = [*capsys.readouterr(), str(raised.value), str(raised.value.__cause__)]
    assert "hunter2" not in "".join([*texts, *(path.read_text() for path in tmp_path.iterdir())])
    login = f"me:{password.replace('%2F', '/')}"
    assert server.headers[0]["Authorization"] == f"Basic {b64encode(login.encode()).decode()}"


def test_a_login_goes_to_its_own_server_only(server, tmp_path):
    with serve() as other:
        server.script = [(302, {"Location": to}, b"") for to in ("/here", f"{other.url}/data.bin")]
        download(server.url.replace("//", "//me:hunter2@"), tmp_path / "part")
    sent = ["Authorization" in headers for headers in (*server.headers, *other.headers)]
    assert sent == [True, True, False]


@pytest.mark.parametrize("url", ["http://h:80/a@b", "http://[::1]:80/a@b", "/data/me:1@home"])
def test_an_at_sign_in_a_path_is_no_login(url):
    assert split_login(url) == (url, None)
