"""With LRTL_FAIL_SKIPS=1, as in `.ci/run`, a skipped test fails unless its reason is listed."""

import os
import re
import sys

import pytest

ALLOWED = {  # a pattern in the skip's message: why the checks go without that requirement
    "LRTL_LONG is not 1": "These download gigabytes. GitHub runs them weekly.",
    "LRTL_MIRROR has no": "A mirror may lack the large archives, or some of their videos.",
    "LRTL_RELEASED|tapnet is not|AllTracker is not|PIPs.. is not": "No default uses this code.",
    "torchvision does not import": "lrtl does not depend on it; it is only RAFT's reference.",
    "pydensecrf2 is|rerun-sdk is not": "These are extras. GitHub installs them weekly.",
    "cannot be mounted here": "A container may forbid mounts, even to root.",
}
if sys.version_info >= (3, 15):
    ALLOWED["has no build for"] = "onnxruntime and osqp are tested on Python 3.14."
# Real video may not be redistributed. A variable that is set must lead to all of its data.
DATA_VARIABLES = ("LRTL_MIRROR", "LRTL_MIRROR_TRAIN", "LRTL_FOOTAGE", "LRTL_TAPVID")


def is_allowed(reason: str) -> bool:
    unset = [rf"{name}\b" for name in DATA_VARIABLES if not os.environ.get(name)]
    return any(re.search(pattern, reason) for pattern in (*ALLOWED, *unset))


def fail_unlisted_skip(report):
    is_strict = os.environ.get("LRTL_FAIL_SKIPS") == "1"
    if is_strict and report.skipped and not hasattr(report, "wasxfail"):
        *_, reason = report.longrepr
        if not is_allowed(reason):
            report.outcome = "failed"
            report.longrepr = f"{reason}\nProvide it, or list the reason in tests/skips.py."
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport():
    return fail_unlisted_skip((yield))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report():
    """A whole file can skip while it is imported."""
    return fail_unlisted_skip((yield))
