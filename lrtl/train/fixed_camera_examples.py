"""Collect the frames of fixed cameras in a run's footage, with their empty scenes and labels."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import cycle, islice
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.activity.camera import ALIGN_AREA
from lrtl.datasets.corrections import Correction
from lrtl.files.images import read_mask
from lrtl.files.on_demand import OnDemand
from lrtl.fixed_camera.choice import Candidates
from lrtl.fixed_camera.network.empty_scene import KEY_FRAMES, EmptyScene, is_among, layout_of
from lrtl.fixed_camera.network.masks import working_size
from lrtl.fixed_camera.stretches import (
    MIN_FRAMES,
    MIN_STRETCH,
    SAMPLES,
    Reference,
    find_stretches,
)
from lrtl.masks.pixels import (
    close,
    difference,
    disc,
    label,
    reduce,
    reduced_size,
    resize_by_halving,
)
from lrtl.media.spans import spread_over
from lrtl.postprocess.window import WORKING_AREA
from lrtl.train.fixed_camera_crops import Example
from lrtl.train.footage import Footage

Decoder = Callable[[np.ndarray], np.ndarray]  # maps a frame (H, W, 3) to probabilities (h, w)

MAX_STRETCHES, MAX_FRAMES = 16, 192  # these bound time and memory; more scenes get more stretches
MANY_SCENES = 8  # from which a further scene is no reason for doubt
MAX_DECODED = 2  # stretches that also get the rougher empty scene of the decoder's key frames
NEAR = 0.01  # distance from the decoder's masks, as a fraction of the longer side
CONFIRMED = 0.7, 0.8  # fraction of a teacher's masks so near them, for no trust and for full trust
ROUGH_STRIDE = 3  # of their frames, one has that scene
OBJECT_PIXELS, MIN_AREA = 1200, 240 * 320  # of a typical object and of a frame, at the working size
MAX_CHANGE = 1.5  # between a corrected frame and a stretch of the same view; see `Change`
UNCHANGED = 20  # grey levels by which a place may differ while an object still covers it


class Part(NamedTuple):
    """The frames of a video's clips in which the camera stands, and their corrections."""

    footage: Footage
    frames: range
    corrections: list[Correction]
    area: int = WORKING_AREA  # see `Stretch`

    @property
    def size(self) -> tuple[int, int]:
        """The height and width of its labels, which no network exceeds."""
        return reduced_size(self.footage.clips.size, self.area)

    def middle(self) -> np.ndarray:
        """Read a thumbnail of its middle frame."""
        return reduce(self.footage.clips.frame(self.frames[len(self.frames) // 2]), ALIGN_AREA)

    def teacher_mask(self, t: int) -> np.ndarray:
        """Read the teacher's mask (h, w) float32 of a frame."""
        clips = self.footage.clips
        mask = read_mask(self.footage.masks / f"{clips.frames[t]}.png", clips.size) > 0
        return resize_by_halving(255 * mask.view(np.uint8), self.size) / np.float32(255)

    def checked(self) -> dict[int, tuple[np.ndarray, np.ndarray]]:
        """Give the frames that the decoder has segmented its mask, and the teacher's near that."""
        names, decoded, masks = self.footage.clips.frames, self.footage.decoded, {}
        for t in (t for t in self.frames if names[t] in decoded):
            own, size = decoded[names[t]].view(np.uint8), self.size
            near = cv2.dilate(own, disc(round(NEAR * max(own.shape))))
            own, near = (cv2.resize(one.astype("f4"), size[::-1]) for one in (own, near))
            masks[t] = own, self.teacher_mask(t) * (near > 0.5)
        return masks

    def labels(self, most: int) -> Iterator[tuple[int, np.ndarray]]:
        """Yield about `most` frames with labels (h, w) from 0 to 1.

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
    corrected: list[Example]  # a frame may be there with two empty scenes
    corrections: int = 0


def collect_examples(footage: Sequence[Footage], decoder: Decoder) -> Examples:
    """Choose the working size, and read the teachers' frames and the corrected ones."""
    parts = choose_by_scene([part for one in footage for part in _parts_of(one)])
    corrections = [(one, _like_frames(one)) for video in footage for one in video.corrections]
    alone = [(one, around) for one, around in corrections if around]
    used = {one.path: one for part in parts for one in part.corrections}
    used |= {one.path: one for one, _ in alone}
    sizes = _object_sizes(one.label() for one in used.values())
    sizes = sizes or _object_sizes(mask for part in parts for _, mask in part.labels(SAMPLES))
    if not sizes:
        return Examples(0, np.zeros(0), [], [])
    largest = max((one.area for one in parts), default=WORKING_AREA)
    area = int(np.clip(OBJECT_PIXELS / np.median(sizes), MIN_AREA, largest))
    most = max(MAX_FRAMES * WORKING_AREA // max(area, WORKING_AREA) // max(len(parts), 1), 1)
    taught, corrected, layouts = list[Example](), list[Example](), list[np.ndarray]()

    def note(scene: EmptyScene, own: Sequence[Correction]) -> None:
        layouts.extend([] if is_among(scene.layout, layouts) else [scene.layout])
        examples = (Example.of(scene.input_for(x.picture()), x.label(), False) for x in own)
        corrected.extend(one.with_erased() for one in examples)

    for index, part in enumerate(parts):
        clips = part.footage.clips
        size = working_size(area, clips.size)
        scenes = _scenes_of(part, size, decoder if index < MAX_DECODED else None)
        for n, (t, mask) in enumerate(part.labels(most)):
            inputs = scenes[-1 if n % ROUGH_STRIDE == 1 else 0].input_for(clips.frame(t))
            taught.append(Example.of(inputs, mask, bool(part.footage.corrections)))
        note(scenes[0], part.corrections)
    for one, around in alone:
        note(_own_scene(one, around, working_size(area, one.video.size)), [one])
    known = np.stack(layouts)[: len(layouts) * (len(layouts) < MANY_SCENES)]
    return Examples(area, known, taught or corrected, corrected, len(used))


def choose_by_scene(parts: Sequence[Part]) -> list[Part]:
    """Keep the stretches with corrections, one of every other scene, and an even sample."""
    kept = [n for n, part in enumerate(parts) if part.corrections]
    if len(parts) > MAX_STRETCHES:
        layouts = [layout_of(part.middle()) for part in parts]
        for n, layout in enumerate(layouts):
            kept += [] if n in kept or is_among(layout, (layouts[k] for k in kept)) else [n]
    others = [n for n in range(len(parts)) if n not in kept]
    count = min(len(others), max(MAX_STRETCHES - len(kept), 0))
    return [parts[n] for n in (*kept, *(others[k] for k in spread_over(len(others), count)))]


def _parts_of(footage: Footage) -> list[Part]:
    """Find a video's stretches. A correction belongs to the one whose view it shows, if any."""
    clips = footage.clips
    stretches = Candidates().survey(OnDemand(clips.frame, range(len(clips.frames))))
    parts = [Part(footage, range(one.first, one.end), [], one.area) for one in stretches]
    views = [part.middle() for part in parts] if footage.corrections else []
    for one in footage.corrections if parts else ():
        picture = resize_by_halving(one.picture(), views[0].shape[:2])
        changes = [Reference(view).compare(picture) for view in views]
        if max(best := min(changes, key=max)) <= MAX_CHANGE:
            parts[changes.index(best)].corrections.append(one)
    return parts


def _like_frames(one: Correction) -> list[int]:
    """List the frames around a correction that have its view and light; none in a pan."""
    reference, around = Reference(reduce(one.picture(), ALIGN_AREA)), one.neighbours()
    views = {t: reduce(one.video.frame(t), ALIGN_AREA) for t in around}
    changes = {t: reference.compare(view) for t, view in views.items()}
    like = [t for t in around if max(changes[t]) <= 1]
    if any(changes[t].shift for t in like) and not find_stretches([views[t] for t in like]):
        return []
    return like if len(like) >= max(min(MIN_STRETCH, len(around)), MIN_FRAMES) else []


def _own_scene(one: Correction, around: list[int], size: tuple[int, int]) -> EmptyScene:
    """Fit an empty scene to the frames around a correction, without its objects where they stay."""
    picture, inside = resize_by_halving(one.picture(), size), resize_by_halving(one.label(), size)
    samples = [picture, *(resize_by_halving(one.video.frame(t), size) for t in around)]
    stay = (close(difference(sample, picture) < UNCHANGED, 2) for sample in samples)
    return EmptyScene.fit(samples, [mask & (inside > 0.5) for mask in stay], None)


def _scenes_of(part: Part, size: tuple[int, int], decoder: Decoder | None) -> list[EmptyScene]:
    """Fit the empty scene of a stretch, and also as inference first estimates it."""
    chosen = [part.frames[n] for n in spread_over(len(part.frames), SAMPLES)]
    frames = OnDemand(lambda n: part.footage.clips.frame(chosen[n]), range(len(chosen)))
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


def _object_sizes(masks: Iterable[np.ndarray]) -> list[float]:
    """List the largest region of each mask (H, W) that has one, as a fraction of the frame."""
    regions = (label(mask > 0.5)[1] for mask in masks)
    return [np.bincount(one[one > 0]).max() / one.size for one in regions if one.any()]
