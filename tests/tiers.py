"""Sort the tests into tiers, as markers. CONTRIBUTING.md says which command runs which tier.

A test is `long` if it has that marker. Every long test is also in exactly one of the tiers
`integration`, `faults` and `slurm`.
"""

import ipaddress
import socket
from pathlib import Path

import pytest

TESTS = Path(__file__).parent
SLOW_FIXTURES = {"browser", "checkout", "demo_run", "dinov2_weights", "mirror"}
TIER_OF_FILE = {"faults/test_faults.py": "faults", "test_slurm.py": "slurm"}


@pytest.hookimpl(tryfirst=True)  # before -m selects by the markers
def pytest_collection_modifyitems(items):
    for item in items:
        if not item.path.is_relative_to(TESTS):
            continue
        file = item.path.relative_to(TESTS).as_posix()
        if "mirror" in getattr(item, "fixturenames", ()):
            item.add_marker("real_data")
        if item.get_closest_marker("long"):
            item.add_marker(TIER_OF_FILE.get(file, "integration"))


def pytest_runtest_setup(item):
    """Fail a unit test that asks for a slow fixture."""
    slow = SLOW_FIXTURES & {*getattr(item, "fixturenames", ())}
    if slow and not item.get_closest_marker("long"):
        pytest.fail(f"a unit test uses {', '.join(sorted(slow))}; mark it as long")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    """Fail a unit test, or a fixture of it, that connects to another machine."""
    connect = socket.socket.connect

    def connect_locally(self, address):
        if self.family != socket.AF_UNIX and not _is_loopback(address[0]):
            pytest.fail(f"a unit test connects to {address[0]}; mark it as long")
        return connect(self, address)

    with pytest.MonkeyPatch.context() as patch:
        if not item.get_closest_marker("long"):
            patch.setattr(socket.socket, "connect", connect_locally)
        return (yield)


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
