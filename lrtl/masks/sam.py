"""Forwarder to the new location."""

from lrtl.postprocess import sam  # forwarder


class Sam(sam.Sam):
    """See `lrtl.postprocess.sam.Sam`."""

    draw = sam.Sam.redraw
