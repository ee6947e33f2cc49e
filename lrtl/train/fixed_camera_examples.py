"""Collect the frames of fixed cameras in a run's footage, with their empty scenes and labels."""

from collections.abc import Callable, Iterator, Sequence
from itertools import cycle, islice
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.activity.camera import ALIGN_AREA
from lrtl.datasets.corrections import Correction
from lrtl.files.images import read_mask
from lrtl.files.on_demand import OnDemand
from lrtl.masks.pixels import disc, label, reduce, resize_by_halving
from lrtl.media.spans import spread_over
from lrtl.postprocess.fixed_camera.empty_scene import KEY_FRAMES, EmptyScene
from lrtl.postprocess.fixed_camera.learned import working_size
from lrtl.postprocess.fixed_camera.stretches import SAMPLES, Reference, find_stretches
from lrtl.postprocess.window import WORKING_AREA
from lrtl.train.fixed_camera_crops import Example
from lrtl.train.footage import Footage

Decoder = Callable[[np.ndarray], np.ndarray]  # maps a frame (H, W, 3) to probabilities (h, w)

MAX_STRETCHES, MAX_FRAMES = 16, 192  # these bound time and memory
MANY_SCENES = 8  # from which a further scene is no reason for doubt
MAX_DECODED = 2  # stretches that also get the rougher empty scene of the decoder's key frames
NEAR = 0.01  # distance from the decoder's masks, as a fraction of the longer side
CONFIRMED = 0.7, 0.8  # fraction of a teacher's masks so near them, for no trust and for full trust
ROUGH_STRIDE = 3  # of their frames, one has that scene
OBJECT_PIXELS, MIN_AREA = 1200, 240 * 320  # of a typical object and of a frame, at the working size
MAX_CHANGE = 1.5  # between a corrected frame and a stretch of the same view; see `Change`


class Part(NamedTuple):
    """The frames of a video's clips in which the camera stands, and their corrections."""

    footage: Footage
    frames: range
    corrections: list[Correction]
    area: int = WORKING_AREA  # see `Stretch`

    def teacher_mask(self, t: int) -> np.ndarray:
        """Read the teacher's mask (H, W) float32 of a frame."""
        clips = self.footage.clips
        return (read_mask(self.footage.masks / f"{clips.frames[t]}.png", clips.size) > 0).astype(
            "f4"
        )

    def checked(self) -> dict[int, tuple[np.ndarray, np.ndarray]]:
        """Give the frames that the decoder has segmented its mask, and the teacher's near that."""
        names, decoded, masks = self.footage.clips.frames, self.footage.decoded, {}
        for t in (t for t in self.frames if names[t] in decoded):
            own, size = decoded[names[t]].view(np.uint8), self.footage.clips.size
            near = cv2.dilate(own, disc(round(NEAR * max(own.shape))))
            own, near = (cv2.resize(one.astype("f4"), size[::-1]) for one in (own, near))
            masks[t] = own, self.teacher_mask(t) * (near > 0.5)
        return masks

    def labels(self, most: int) -> Iterator[tuple[int, np.ndarray]]:
        """Yield about `most` frames with labels (H, W) from 0 to 1.

        The decoder has learned from all teachers. So its frames take the place of the others, as
        far as this teacher has lost its vote or marks what the decoder rejects, such as spectators.
        """
        checked, vote, count = self.checked(), self.footage.vote, min(most, len(self.frames))
        kept = sum(near.sum() for _, near in checked.values()) + 1
        kept /= sum(self.teacher_mask(t).sum() for t in checked) + 1
        trust = vote * np.interp(kept, CONFIRMED, (0, 1)) if checked else 1
        for n in spread_over(len(self.frames), round(trust * count)):
            yield self.frames[n], self.teacher_mask(self.frames[n])
        for t in islice(cycle(checked), round((1 - trust) * count)):
            yield t, (1 - vote) * checked[t][0] + vote * checked[t][1]


class Examples(NamedTuple):
    """The training frames of the network, and the settings that they decide."""

    area: int  # see `FixedCameraNet`; 0 if no frame has an object
    layouts: np.ndarray  # likewise
    taught: list[Example]
    corrected: list[Example]


def collect_examples(footage: Sequence[Footage], decoder: Decoder) -> Examples:
    """Choose the working size, and read the teachers' frames and the corrected ones."""
    parts = [part for one in footage for part in _parts_of(one)]
    parts = [parts[n] for n in choose_some(parts, MAX_STRETCHES)]
    sizes = _object_sizes([one.label for part in parts for one in part.corrections])
    sizes = sizes or _object_sizes([mask for part in parts for _, mask in part.labels(SAMPLES)])
    if not sizes:
        return Examples(0, np.zeros(0), [], [])
    area = int(np.clip(OBJECT_PIXELS / np.median(sizes), MIN_AREA, max(one.area for one in parts)))
    most = max(MAX_FRAMES * WORKING_AREA // max(area, WORKING_AREA) // len(parts), 1)
    taught, corrected, layouts = list[Example](), list[Example](), list[np.ndarray]()
    for index, part in enumerate(parts):
        clips = part.footage.clips
        size = working_size(area, clips.size)
        scenes = _scenes_of(part, size, decoder if index < MAX_DECODED else None)
        layouts += [] if scenes[0].is_among(layouts) else [scenes[0].layout]
        for n, (t, mask) in enumerate(part.labels(most)):
            scene = scenes[-1 if n % ROUGH_STRIDE == 1 else 0]
            taught.append(Example.of(scene.input_for(clips.frame(t)), mask, bool(part.corrections)))
        for one in part.corrections:
            corrected.append(Example.of(scenes[0].input_for(one.picture), one.label, False))
    known = np.stack(layouts)[: len(layouts) * (len(layouts) < MANY_SCENES)]
    return Examples(area, known, taught or corrected, corrected)


def choose_some(items: Sequence[Footage | Part], most: int) -> list[int]:
    """List the indices of the items with corrections, and of an even sample of the others."""
    others = [n for n, one in enumerate(items) if not one.corrections]
    sample = spread_over(len(others), most) if others else ()
    return [n for n, one in enumerate(items) if one.corrections] + [others[n] for n in sample]


def _parts_of(footage: Footage) -> list[Part]:
    """Find a video's stretches. A correction belongs to the one whose view it shows, if any."""
    clips = footage.clips
    stretches = find_stretches(OnDemand(clips.frame, range(len(clips.frames))))
    parts = [Part(footage, range(one.first, one.end), [], one.area) for one in stretches]
    middles = (clips.frame(part.frames[len(part.frames) // 2]) for part in parts)
    views = [reduce(frame, ALIGN_AREA) for frame in middles]
    for one in footage.corrections if parts else ():
        changes = [Reference(view).compare(reduce(one.picture, ALIGN_AREA)) for view in views]
        if max(best := min(changes, key=max)) <= MAX_CHANGE:
            parts[changes.index(best)].corrections.append(one)
    return parts


def _scenes_of(part: Part, size: tuple[int, int], decoder: Decoder | None) -> list[EmptyScene]:
    """Fit the empty scene of a stretch, and also as inference first estimates it."""
    chosen = [part.frames[n] for n in spread_over(len(part.frames), SAMPLES)]
    frames = [*map(part.footage.clips.frame, chosen)]
    samples = [resize_by_halving(frame, size) for frame in frames]
    # A teacher without a vote may mark what never moves.
    masks = [
        resize_by_halving(part.footage.vote * part.teacher_mask(t), size) > 0.5 for t in chosen
    ]
    scenes = [EmptyScene.fit(samples, masks, None)]
    if decoder:
        keys = spread_over(len(chosen), KEY_FRAMES)
        found = {n: resize_by_halving(decoder(frames[n]), size) > 0.5 for n in keys}
        scenes.append(EmptyScene.from_keys(samples, found))
    return scenes


def _object_sizes(masks: Sequence[np.ndarray]) -> list[float]:
    """List the largest region of each mask (H, W) that has one, as a fraction of the frame."""
    regions = (label(mask > 0.5)[1] for mask in masks)
    return [np.bincount(one[one > 0]).max() / one.size for one in regions if one.any()]
