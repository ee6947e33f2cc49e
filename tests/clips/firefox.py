"""Drive a stock Firefox through its Marionette protocol, with a few methods of Playwright's pages.

Playwright needs its own build of Firefox, or commands that the ESR release lacks.
"""

import json
import os
import socket
import subprocess
import time
from contextlib import contextmanager, suppress

TIMEOUT = 120  # seconds


def wait_until(condition, what):
    end = time.monotonic() + TIMEOUT
    while not (value := condition()):
        assert time.monotonic() < end, f"waited in vain for {what}"
        time.sleep(0.05)
    return value


class FirefoxPage:
    def __init__(self, stream):
        self.stream = stream
        self.mouse = Mouse(self)
        self.receive()  # the greeting
        self.send("NewSession")
        self.send("SetWindowRect", width=1280, height=900)

    def receive(self):
        length = b"".join(iter(lambda: self.stream.read(1) or b":", b":"))
        return json.loads(self.stream.read(int(length)))

    def send(self, command, **parameters):
        message = json.dumps([0, 0, f"WebDriver:{command}", parameters]).encode()
        self.stream.write(b"%d:%s" % (len(message), message))
        self.stream.flush()
        *_, error, result = self.receive()
        assert not error, error
        return result

    def goto(self, url):
        self.send("Navigate", url=url)

    def reload(self):
        self.send("Refresh")

    def evaluate(self, expression):
        script = "return window.eval(arguments[0])"  # only so are the page's own names visible
        return self.send("ExecuteScript", script=script, args=[expression])["value"]

    def wait_for_function(self, expression):
        wait_until(lambda: self.evaluate(f"Boolean({expression})"), expression)

    def click(self, selector):
        (element,) = self.send("FindElement", using="css selector", value=selector)[
            "value"
        ].values()
        self.send("ElementClick", id=element)


class Mouse:
    def __init__(self, page):
        self.page = page

    def click(self, x, y):
        steps = [{"type": "pointerMove", "x": round(x), "y": round(y)}]
        steps += [{"type": kind, "button": 0} for kind in ("pointerDown", "pointerUp")]
        self.page.send("PerformActions", actions=[{"type": "pointer", "id": "m", "actions": steps}])


@contextmanager
def open_firefox(program, profile):
    """Start an offline Firefox with an empty folder as its profile, and give its only page."""
    (profile / "user.js").write_text('user_pref("marionette.port", 0);\n')  # any free one
    call = [program, "--headless", "--marionette", "--offline", "--no-remote", "--profile", profile]

    def read_port():
        with suppress(FileNotFoundError):
            return (profile / "MarionetteActivePort").read_text()

    own = {"PATH": os.environ["PATH"], "HOME": str(profile)}  # under sudo it refuses a user's home
    quiet = dict.fromkeys(["stdout", "stderr"], subprocess.DEVNULL)
    with subprocess.Popen(call, env=own, **quiet) as process:
        try:
            address = "127.0.0.1", int(wait_until(read_port, "Firefox to start"))
            with socket.create_connection(address, TIMEOUT) as link, link.makefile("rwb") as stream:
                yield FirefoxPage(stream)
        finally:
            process.terminate()
