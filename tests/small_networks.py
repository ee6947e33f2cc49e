"""Shrink the pretrained networks, for tests of the workflow that give them random weights.

The fixture applies to its process, and to the commands that are forked from `tests/warm`.
"""

import os
import sys
from contextlib import contextmanager
from importlib import import_module

import pytest

ASKED = "LRTL_TEST_SMALL_NETWORKS"  # the variable by which a command knows
# The bundled decoder needs all channels of DINOv2, and MaskFormer reads DINO's last block.
CHANGES = {
    "dinov2_vits14": {"depth": 2},
    "dino_vitb8": {"channels": 24, "heads": 2},
    "dino_vits8": {"channels": 24, "heads": 2},
}


def shrink(patch):
    architectures = import_module("lrtl.models.dino").ARCHITECTURES
    for name, changes in CHANGES.items():
        patch.setitem(architectures, name, architectures[name]._replace(**changes))
    patch.setattr("lrtl.motion.trackers.cotracker.UPDATES", 1)


def shrink_if_asked():
    if ASKED in os.environ:
        shrink(pytest.MonkeyPatch())


@contextmanager
def shrunk():
    if sys.platform != "linux":
        pytest.skip("the commands are forked only on Linux")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(ASKED, "1")
        shrink(patch)
        yield


@pytest.fixture
def small_networks():
    with shrunk():
        yield
