"""The settings by which the workflow tells how a user's video was decoded."""

from collections.abc import Iterable
from functools import cache, partial
from pathlib import Path

from lrtl.files.digests import remembered, stamp_of

# Outputs up to 0.14.0 lack this setting. Their videos of more than 8 bits had too little contrast.
OWN_LEVELS = {"levels": "the video's own"}


def decoding_of(sources: Iterable[str]) -> dict[str, str]:
    """Give the settings for the videos among a job's sources. Most videos have none."""
    files = filter(Path.is_file, map(Path, sources))
    return OWN_LEVELS if any(map(_has_own_levels, files)) else {}


@cache
def _has_own_levels(video: Path) -> bool:
    from lrtl.media.deep_videos import may_be_stretched  # other datasets need no decoder

    answer = partial(may_be_stretched, video)
    return remembered(f"own levels {video}", stamp_of([str(video)]), answer)
