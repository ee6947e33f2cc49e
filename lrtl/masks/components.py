"""Forwarder to the new location."""

from lrtl.commands.components import write_components  # noqa: F401  forwarder
from lrtl.inference.components import BATCH, predict, soft_masks  # noqa: F401  forwarder
