"""When two objects count as apart. `lrtl repair` and the viewer judge by the same limits."""

MIN_GAP = 0.25  # between two objects that are apart, as a fraction of the smaller one's length
MAX_APART_FRAMES = 5  # in which two ids may be apart and still be joined, as when one takes over
MAX_GAP = 0.2  # between the boxes of two parts of one object, as a fraction of their longest side
