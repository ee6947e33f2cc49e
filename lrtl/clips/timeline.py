"""When each object of a shot is present, and which frames are doubtful."""

from array import array
from dataclasses import dataclass, field
from pathlib import Path
from statistics import median_low
from typing import Any

import numpy as np

from lrtl.figures.overlays import object_areas
from lrtl.files.images import natural, read_ids, read_mask
from lrtl.media.spans import spans

NEIGHBOURS = 10  # frames on either side with which the foreground's area is compared
AREA_JUMP = 1.5  # a foreground this many times larger or smaller than usual is doubtful
MIN_AREA = 0.0002  # fraction of the frame below which changes of area are ignored
MAX_POINTS = 400  # of the curve of the foreground's area
CHUNK_FRAMES = 4096  # whose running median is computed at once
MAX_UNLABELLED = 0.2  # fraction of a frame's foreground that may lack an id without a notice
BRIEF_HINT = (
    "To keep briefer objects, lower objects.shortest in config.yaml, for example to 3; for smaller "
    "ones lower objects.smallest."
)


def lacks_ids(foreground: int, labelled: int) -> bool:
    """Tell whether much of a frame's foreground belongs to no object, given both in pixels."""
    return foreground - labelled > MAX_UNLABELLED * foreground


@dataclass
class Presence:
    """The frames that show an object."""

    spans: list[list[int]] = field(default_factory=list)  # [first, last]
    frames: int = 0
    area: float = 0.0  # the sum over those frames, as a fraction of one frame


class Timeline:
    """The times of the frames, the area of the foreground, and the presence of each object."""

    def __init__(self) -> None:
        self.foreground, self.times = array("d"), array("d")  # no times if the clip has none
        self.objects: dict[int, Presence] = {}
        self.in_view = array("I")  # the number of objects in each frame
        self.unlabelled = 0  # frames for which `lacks_ids` holds

    def add(self, mask: np.ndarray, areas: dict[int, int], time: float | None = None) -> None:
        """Append a frame, given its mask (H, W), the pixels of each object id, and its time."""
        t = len(self.foreground)
        for number, area in areas.items():
            one = self.objects.setdefault(number, Presence())
            if not one.spans or one.spans[-1][1] < t - 1:
                one.spans.append([t, t])
            one.spans[-1][1], one.frames, one.area = t, one.frames + 1, one.area + area / mask.size
        self.foreground.append((pixels := int(np.count_nonzero(mask))) / mask.size)
        self.in_view.append(len(areas))
        self.unlabelled += lacks_ids(pixels, sum(areas.values()))
        self.times.extend([] if time is None else [time])

    def found(self, names: list[str]) -> dict[int, dict[str, Any]]:
        """Describe each object as `objects.json` does, given the names of the frames."""
        found = {}
        for number, one in sorted(self.objects.items()):
            first, last = one.spans[0][0], one.spans[-1][1]
            found[number] = {
                "frames": one.frames,
                "first": names[first],
                "last": names[last],
                "missed": last - first + 1 - one.frames,
                "share": round(one.area / one.frames, 6),
                "first_time": self.times[first] if self.times else None,
                "last_time": self.times[last] if self.times else None,
            }
        return found

    def doubtful(self) -> np.ndarray:
        """List the frames in which the foreground's area differs sharply from nearby frames."""
        area = np.maximum(self.foreground, MIN_AREA)
        padded = np.pad(area, NEIGHBOURS, mode="reflect")
        windows = np.lib.stride_tricks.sliding_window_view(padded, 2 * NEIGHBOURS + 1)
        chunks = np.split(windows, range(CHUNK_FRAMES, len(windows), CHUNK_FRAMES))
        usual = np.concatenate([np.median(chunk, 1) for chunk in chunks])
        return np.flatnonzero(np.maximum(area / usual, usual / area) > AREA_JUMP)

    def summary(self, names: list[str]) -> dict[str, Any]:
        """Summarise the shot as JSON for messages and the viewer; spans are [first, last]."""
        count = min(MAX_POINTS, len(self.foreground))
        parts = np.split(
            np.array(self.foreground), np.arange(1, count) * len(self.foreground) // count
        )
        return {
            "frames": names,
            "times": self.times.tolist() or None,
            "foreground_frames": int(np.count_nonzero(self.foreground)),
            "unlabelled_frames": self.unlabelled,
            "in_view": median_low([*filter(None, self.in_view)] or [0]),
            "area": [round(float(part.max()), 5) for part in parts],
            "doubtful": spans(self.doubtful().tolist()),
            "objects": [
                {"id": number, "spans": self.objects[number].spans, **about}
                for number, about in self.found(names).items()
            ],
        }


def timeline_of_masks(masks: Path, objects: Path) -> dict[str, Any]:
    """Summarise the folders of a shot whose release stored no timeline.

    Raises:
        ValueError: there are no masks, or one is damaged.
    """
    names = sorted((path.stem for path in objects.glob("[!.]*.png")), key=natural)
    if not names:
        raise ValueError(f"{objects} has no masks; remove it to have it made again")
    timeline = Timeline()
    for file in (f"{name}.png" for name in names):
        ids = read_ids(objects / file)
        timeline.add(read_mask(masks / file) if (masks / file).exists() else ids, object_areas(ids))
    return timeline.summary(names)
