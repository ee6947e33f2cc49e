"""Say what damage has cost a clip that was segmented all the same."""

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from lrtl.datasets.clips import Shot
from lrtl.media.decoding import name_frames, read_frames
from lrtl.media.index import index_of
from lrtl.media.pictures import is_picture


def lost_ends(shots: list[Shot]) -> dict[Shot, str]:
    """Describe the loss for the last shot of each video that ends where its file breaks off."""
    found = {}
    for shot in {shot.clip: shot for shot in shots}.values():
        clip = Path(shot.clip)
        if clip.is_file() and not is_picture(clip) and (lost_end := index_of(clip).lost_end):
            later = read_frames(clip, shot.last + shot.every, skip_damaged=True)
            if next(later, None) is None:
                found[shot] = f"the frames after {shot.last} are lost ({lost_end})"
    return found


def describe_damage(damaged: Iterable[Sequence[int]], record: Mapping[str, Any]) -> str:
    """Say what a shot lacks, given the first and last of its skipped frames, and its record."""
    every = record.get("shot", {}).get("every", 1)
    numbers = [number for first, last in damaged for number in range(first, last + 1, every)]
    losses = [f"{name_frames(numbers, every)} got no masks"] if numbers else []
    return ", and ".join(filter(None, [*losses, record.get("lost_end")]))
