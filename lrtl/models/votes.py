"""Forwarder to the new location."""

from lrtl.models.label_propagation import Exemplars  # noqa: F401  forwarder
