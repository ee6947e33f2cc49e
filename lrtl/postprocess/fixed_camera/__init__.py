"""Background subtraction, which adds evidence to the motion masks of a fixed camera."""
