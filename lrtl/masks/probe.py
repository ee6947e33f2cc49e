"""Forwarder to the new location."""

from lrtl.postprocess.probe import INPUT_SIZE as SIZE  # noqa: F401  forwarder
from lrtl.postprocess.probe import KEY_STRIDE as EVERY  # noqa: F401  forwarder
from lrtl.postprocess.probe import Probe as by_probe  # noqa: F401  forwarder
