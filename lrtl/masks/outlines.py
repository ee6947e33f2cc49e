"""Forwarder to the new location."""

from lrtl.postprocess.boundaries import BilinearBoundaries as by_components  # noqa: F401  forwarder
from lrtl.postprocess.boundaries import ColourBoundaries as by_appearance  # noqa: F401  forwarder
from lrtl.postprocess.boundaries import CrfBoundaries as by_crf  # noqa: F401  forwarder
from lrtl.postprocess.boundaries import SamBoundaries as by_sam  # noqa: F401  forwarder
