"""Segment a fixed camera's frames with the small network that a run has trained for that."""
