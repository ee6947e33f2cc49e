"""Forwarder to the new location."""

from lrtl.inference.proposer import BUNDLED_RUN as RUN  # noqa: F401  forwarder
