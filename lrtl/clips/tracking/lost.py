"""Tell the user which points were lost for good."""

from collections.abc import Sequence
from pathlib import Path

import numpy as np

MAX_NAMED = 20


def describe_lost(arrays: Path, names: Sequence[str]) -> str:
    """Name the points in a file of `lrtl track` that are not visible at an end of their shot."""
    with np.load(arrays) as stored:
        in_shot, visible = np.isfinite(stored["tracks"][0, ..., 0]), stored["visibility"][0]
        frames, times = stored["frames"], stored["times"]
    (begin, end), (first, last) = _ends(in_shot), _ends(visible)
    lost = np.flatnonzero((first > begin) | (last < end))
    if not len(lost):
        return "No point was lost"

    def when(t: int) -> str:
        return f"frame {frames[t]}" + ("" if np.isnan(times[t]) else f" ({times[t]:.2f} s)")

    lines = [f"{len(lost)} of {len(first)} points were lost for good:"]
    for n in lost[:MAX_NAMED].tolist():
        sides = [f"before {when(first[n])}"] if first[n] > begin[n] else []
        sides += [f"after {when(last[n])}"] if last[n] < end[n] else []
        name = f" {names[n]!r}" if names else ""
        lines.append(f"  point {n}{name} is not visible {' or '.join(sides)}")
    if len(lost) > MAX_NAMED:
        lines.append(f"  and {len(lost) - MAX_NAMED} more; see the column visibility")
    return "\n".join(lines)


def _ends(flags: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Find the first and the last true row (N,) of each column of flags (T, N)."""
    return flags.argmax(0), len(flags) - 1 - flags[::-1].argmax(0)
