"""A local server that cuts, stalls, lies and redirects, and a file published there."""

import contextlib
import hashlib
import os
import socket
import struct
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from lrtl.commands import fetch as module
from lrtl.files.sources import Source

CONTENT = os.urandom(3 * 2**20)
SHA256 = hashlib.sha256(CONTENT).hexdigest()


class Handler(BaseHTTPRequestHandler):
    """Serves CONTENT, or what `server.files` holds, with the faults the paths are named after."""

    def do_GET(self):
        server = self.server
        server.requests.append((self.path, self.headers.get("Range")))
        server.headers.append(self.headers)
        if server.script:
            status, headers, body = server.script.pop(0)
            self.send_response(status)
            length = {} if "Transfer-Encoding" in headers else {"Content-Length": len(body)}
            for name, value in (length | headers).items():
                self.send_header(name, str(value))
            self.end_headers()
            self.wfile.write(body)
            return
        if self.path == "/evil.bin":
            self.send_response(302)
            self.send_header("Location", "file:///etc/passwd")
            self.end_headers()
            return
        if self.path == "/private.bin":
            self.send_response(302)
            self.send_header("Location", f"{server.url}/data.bin")
            self.end_headers()
            return
        if self.path == "/busy.bin" and server.faults:
            server.faults -= 1
            self.send_error(503)
            return
        if self.path == "/missing.bin" or server.files.get(self.path, b"") is None:
            self.send_error(404)
            return
        content = server.files.get(self.path, CONTENT)
        start = 0
        if self.headers.get("Range") and self.headers.get("If-Range") in (
            *(server.etag, server.date),
            None,
        ):
            start = int(self.headers["Range"].removeprefix("bytes=").rstrip("-"))
        if start >= len(content):
            self.send_response(416)
            self.send_header("Content-Range", f"bytes */{len(content)}")
            self.send_header("Content-Length", "0")
            self.end_headers()
            return
        if start and self.path == "/shifted.bin":
            start -= 1
        self.send_response(206 if start else 200)
        self.send_header("ETag", server.etag)
        self.send_header("X-Repo-Commit", server.commit)  # as the Hugging Face Hub does
        if server.date:
            self.send_header("Last-Modified", server.date)
        if start:
            self.send_header("Content-Range", f"bytes {start}-{len(content) - 1}/{len(content)}")
        if self.path == "/packed.bin":
            self.send_header("Content-Encoding", "gzip")
        if self.path != "/endless.bin":
            self.send_header("Content-Length", str(len(content) - start))
        self.end_headers()
        stop = len(content) if self.command == "GET" else 0
        fails = self.path in ("/cut.bin", "/stall.bin", "/reset.bin") and server.faults > 0
        if fails:
            server.faults -= 1
            stop = start + 2**20
        with contextlib.suppress(ConnectionError):
            self.wfile.write(content[start:stop])
        if fails and self.path == "/stall.bin":
            time.sleep(1)
        if fails and self.path == "/reset.bin":
            at_once = struct.pack("ii", True, 0)  # unsent data is dropped, the peer told so
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, at_once)
        self.close_connection = True

    do_HEAD = do_GET

    def log_message(self, *arguments):
        pass


@contextlib.contextmanager
def serve():
    """The server: `url`, the `requests` it got, `files`, `faults` to come, `etag` and `date`.

    It keeps the `headers` of requests. Answers in `script`, (status, headers, body), come first.
    """
    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.requests, server.files, server.faults, server.etag = [], {}, 0, '"one"'
    server.date, server.commit, server.headers, server.script = None, "c" * 40, [], []
    server.url = f"http://127.0.0.1:{server.server_port}"
    threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
    yield server
    server.shutdown()


def publish(monkeypatch, url, sha256=None, member=None, login=False):
    monkeypatch.setitem(module.ARCHIVES, "data.bin", Source(url, sha256, member, login))
