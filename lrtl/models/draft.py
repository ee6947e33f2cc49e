"""Forwarder to the new location."""

from lrtl.models.coarse_corrector import CoarseCorrector as Draft  # noqa: F401  forwarder
