"""Forwarder to the new location."""

from lrtl.postprocess.stability import MIN_STABILITY as DOUBTFUL  # noqa: F401  forwarder
