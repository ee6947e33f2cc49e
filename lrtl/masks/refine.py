"""Forwarder to the new location."""

from lrtl.inference.refiner import refine  # noqa: F401  forwarder
