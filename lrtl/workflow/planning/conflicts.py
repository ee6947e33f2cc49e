"""Tell from its teachers whether a self-trained run lacked usable labels."""

from collections.abc import Mapping
from typing import Any

MIN_WEIGHT = 0.5  # of a teacher; below it, the others decide the labels
# 1 - IoU is a metric, so if two teachers have a lower IoU than this, one of them has a J below 65.
MIN_AGREEMENT = 0.3
MAX_NAMED = 8  # videos in a warning


def describe_conflicts(teachers: Mapping[str, Mapping[str, Any]]) -> str | None:
    """Name the videos without usable labels, the worst first, if they are at least half of all.

    A video has none if its teachers contradict each other and its motion favours none of them.
    A teacher that has lost its vote does no harm, and other videos make up for a few such ones.

    Args:
        teachers: the `weights` and `agreement` of each video, as a run's config.yaml has them.
    """
    names = [
        name
        for name, video in sorted(teachers.items(), key=lambda item: item[1]["agreement"])
        if video["agreement"] < MIN_AGREEMENT and min(video["weights"]) >= MIN_WEIGHT
    ]
    if not names or 2 * len(names) < len(teachers):
        return None
    more = f" and {len(names) - MAX_NAMED} more" if len(names) > MAX_NAMED else ""
    return (
        f"its teachers mark different things in {', '.join(names[:MAX_NAMED])}{more}; look at the "
        "masks of these videos, and add videos in which the object moves more clearly"
    )
