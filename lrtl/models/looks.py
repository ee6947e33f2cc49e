"""Forwarder to the new location."""

from lrtl.models.patch_features import Descriptors  # noqa: F401  forwarder
