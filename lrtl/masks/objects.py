"""Forwarder to the new location."""

from lrtl.postprocess import linking  # forwarder

ABOUT = linking.OBJECTS_FILE


class Linking(linking.ObjectLinker):
    """See `ObjectLinker`."""

    steady = property(lambda self: self.stability)
