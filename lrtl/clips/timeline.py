"""When each object of a shot is present, and which frames are doubtful."""

from collections import defaultdict
from typing import Any

import numpy as np

from lrtl.postprocess.scene import spans

NEIGHBOURS = 10  # frames on either side with which the foreground's area is compared
AREA_JUMP = 1.5  # a foreground this many times larger or smaller than usual is doubtful
MIN_AREA = 0.0002  # fraction of the frame below which changes of area are ignored
MAX_POINTS = 400  # of the curve of the foreground's area


class Timeline:
    """The areas of the foreground and of the objects, as fractions of the frame."""

    def __init__(self) -> None:
        self.foreground: list[float] = []
        self.objects: dict[int, dict[int, float]] = defaultdict(dict)  # by id, then by frame

    def add(self, mask: np.ndarray, areas: dict[int, int]) -> None:
        """Append a frame, given its mask (H, W) and the pixels of each object id."""
        for number, area in areas.items():
            self.objects[number][len(self.foreground)] = area / mask.size
        self.foreground.append(np.count_nonzero(mask) / mask.size)

    def found(self, names: list[str]) -> dict[int, dict[str, Any]]:
        """Describe each object as `objects.json` does, given the names of the frames."""
        return {
            number: {
                "frames": len(areas),
                "first": names[min(areas)],
                "last": names[max(areas)],
                "missed": max(areas) - min(areas) + 1 - len(areas),
                "share": round(float(np.mean([*areas.values()])), 6),
            }
            for number, areas in sorted(self.objects.items())
        }

    def doubtful(self) -> np.ndarray:
        """List the frames in which the foreground's area differs sharply from nearby frames."""
        area = np.maximum(self.foreground, MIN_AREA)
        padded = np.pad(area, NEIGHBOURS, mode="reflect")
        usual = np.median(np.lib.stride_tricks.sliding_window_view(padded, 2 * NEIGHBOURS + 1), 1)
        return np.flatnonzero(np.maximum(area / usual, usual / area) > AREA_JUMP)

    def summary(self, names: list[str]) -> dict[str, Any]:
        """Summarise the shot as JSON for messages and the viewer; spans are [first, last]."""
        parts = np.array_split(self.foreground, min(MAX_POINTS, len(self.foreground)))
        return {
            "frames": names,
            "foreground_frames": int(np.count_nonzero(self.foreground)),
            "area": [round(float(part.max()), 5) for part in parts],
            "doubtful": spans(self.doubtful().tolist()),
            "objects": [
                {"id": number, "spans": spans(self.objects[number]), **about}
                for number, about in self.found(names).items()
            ],
        }
