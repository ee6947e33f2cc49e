"""Forwarder to the new location."""

from lrtl.postprocess.static_scene import MOTION_FILE as ABOUT  # noqa: F401  forwarder
from lrtl.postprocess.static_scene import describe_motion as describe  # noqa: F401  forwarder
from lrtl.postprocess.static_scene import has_motion as moves  # noqa: F401  forwarder
