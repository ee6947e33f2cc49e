"""Segment and track the objects of motion masks with SAM 2.1."""
