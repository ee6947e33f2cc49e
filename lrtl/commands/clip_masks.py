"""Moved to `lrtl.clips.clip_masks`."""

from lrtl.clips.clip_masks import MADE_OF, OBJECTS, WORK, Clip, find_clips, read_sources

__all__ = ["MADE_OF", "OBJECTS", "WORK", "Clip", "find_clips", "read_sources"]
