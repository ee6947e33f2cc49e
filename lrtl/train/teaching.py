"""Forwarder to the new location."""

from lrtl.train.pseudo_labels import augment as augmented  # noqa: F401  forwarder
from lrtl.train.pseudo_labels import smooth_targets as steady_targets  # noqa: F401  forwarder
