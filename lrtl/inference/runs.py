"""Forwarder to the new location."""

from lrtl.train.runs import CONFIG, WEIGHTS, folder_of, load_run  # noqa: F401  forwarder
