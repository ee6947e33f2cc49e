"""Imperfect masks of sprites, with the errors that a refiner is trained to correct.

In half of the videos, the proposer predicts the masks from flow. In the others, the masks are
corrupted ground truth. Xie et al. 2024 (Sec. 3.4.1) train only on OCLR's masks.
"""

from collections.abc import Callable
from typing import NamedTuple

import cv2
import numpy as np

from lrtl.files.images import resize_frame
from lrtl.synthetic.render import SIZE, front_of
from lrtl.synthetic.shapes import blob, smooth_noise
from lrtl.synthetic.sprites import OBJECTS, draw_scene, points_of, see_flow

LEAST = 0.002  # minimum area of a region, as a fraction of the frame
LONGEST = 8  # maximum duration of an error, in frames
CAMOUFLAGED, ACCURATE = 0.8, 0.4  # fractions of the training videos; see `lifelike`
RIGHT = 0.85  # fraction of an accurate video's frames that get ground-truth masks
GRID = (8, 14)  # rows and columns of tracked points
REACH = 0.03  # maximum displacement of a boundary, in frame widths


class Proposed(NamedTuple):
    """A video with its ground truth, proposed masks and tracks."""

    frames: np.ndarray  # (T, 3, h, w) uint8
    truth: np.ndarray  # (T, OBJECTS, h, w) bool, the visible part of each object
    masks: np.ndarray  # (T, OBJECTS, h, w) bool, the proposed masks
    tracks: np.ndarray  # (T, 2, N) float32, -1 to 1 across the frame; a grid in the middle frame
    visible: np.ndarray  # (T, N) bool
    by_flow: bool  # whether a network predicted the masks; otherwise ground truth was corrupted


def draw_proposed(
    rng: np.random.Generator,
    length: int,
    size: tuple[int, int],
    find: Callable[[np.ndarray, np.ndarray], np.ndarray],
    seen: tuple[int, int],
) -> Proposed:
    """Generate a video with proposed masks, whose frames are one to three steps apart.

    Args:
        rng: the random generator.
        length: the number of frames.
        size: (h, w) of the frames and masks.
        find: predicts a soft mask (h', w') from the flow (2, 2, h', w') and a frame.
        seen: (h', w') of the flow that `find` takes.
    """
    every, faults = int(rng.integers(1, 4)), int(rng.integers(2**32))
    scene, by_flow = draw_scene(rng, every * length + 2), rng.random() < 0.5
    frames, truth, masks = [], np.zeros((length, OBJECTS, *size), bool), []
    for frame in range(length):
        t = 1 + every * frame
        image = scene.frame(t)
        frames.append(resize_frame(image, size).transpose(2, 0, 1))
        ids = scene.ids(t, points_of(size)).reshape(size)
        truth[frame] = ids == np.arange(1, OBJECTS + 1)[:, None, None]
        if by_flow:
            front = front_of(scene.covering(t, points_of(seen)))
            lasting = np.random.default_rng(faults)  # the same flow errors recur in every frame
            moving = cv2.resize(find(see_flow(lasting, scene, t, front, seen), image), size[::-1])
            masks.append(part(moving > 0.5, truth[frame], max(scene.objects)))
    if not by_flow:
        masks = np.stack([damage(rng, truth, thing) for thing in range(OBJECTS)], 1)
    tracks, visible = (of[1:-1:every] for of in scene.tracks(scene.length // 2, points_of(GRID)))
    tracks = ((2 * tracks + 1) / np.array(SIZE[::-1])[:, None] - 1).astype(np.float32)
    return Proposed(np.stack(frames), truth, np.asarray(masks), tracks, visible, by_flow)


def lifelike(rng: np.random.Generator, clip: Proposed) -> Proposed:
    """Augment a clip so that its colours are often less informative, and its masks more accurate.

    Each sprite has distinctive colours. A corrector that is trained only on such sprites removes
    the parts of real objects that are coloured like the background.
    """
    if rng.random() < CAMOUFLAGED:
        clip = clip._replace(frames=camouflage(rng, clip.frames))
    if rng.random() < ACCURATE:
        right = rng.random((len(clip.masks), 1, 1, 1)) < RIGHT
        clip = clip._replace(masks=np.where(right, clip.truth, clip.masks))
    return clip


def camouflage(rng: np.random.Generator, frames: np.ndarray) -> np.ndarray:
    """Make frames (T, 3, h, w) uint8 nearly grey and unevenly lit, so that colours coincide."""
    direction = rng.normal(size=3)
    tone = np.einsum("tchw,c->thw", frames / 255, direction / np.linalg.norm(direction))
    light = rng.uniform() * smooth_noise(rng, frames.shape[2:], 8) + rng.uniform(0, 2 * np.pi)
    grey = 128 + 110 * np.sin(rng.uniform(2, 8) * tone + light)[:, None]
    return np.rint(grey + rng.uniform(0, 0.3) * (frames - grey)).astype(np.uint8)


def part(foreground: np.ndarray, objects: np.ndarray, count: int) -> np.ndarray:
    """Assign each region of a foreground (h, w) to the object of (K, h, w) that it overlaps most.

    A region that overlaps no object is a false positive. It goes to the first channel after the
    video's `count` objects, or to the last channel if none is free.
    """
    last, regions = cv2.connectedComponents(foreground.astype(np.uint8))
    parts, false = np.zeros_like(objects), min(count, len(objects) - 1)
    for region in range(1, last):
        inside = np.asarray(regions) == region
        shared = (objects & inside).sum((1, 2))
        if inside.sum() >= LEAST * inside.size:
            parts[shared.argmax() if shared.any() else false] |= inside
    return parts


def damage(rng: np.random.Generator, truth: np.ndarray, thing: int) -> np.ndarray:
    """Corrupt the masks of one object of (T, K, h, w) with errors that last several frames each.

    The result is (T, h, w). An absent object may get a false-positive mask.
    """
    masks, strength = truth[:, thing].copy(), rng.uniform()
    length, size = len(masks), masks.shape[1:]
    for _ in range(rng.integers(1, 6)):
        start = rng.integers(length)
        lasting = slice(start, start + rng.integers(1, LONGEST + 1))
        masks[lasting] = _fault(rng, masks[lasting], truth[lasting], strength)
    reach = strength * REACH * size[1]
    warps = np.stack([smooth_noise(rng, size, 8) for _ in range(2)]).clip(-2, 2) * reach / 2
    y, x = np.mgrid[: size[0], : size[1]].astype(np.float32)
    return np.stack(
        [
            cv2.remap(mask.astype(np.uint8), x + warps[0], y + warps[1], cv2.INTER_NEAREST) > 0
            for mask in masks
        ]
    )


def _fault(
    rng: np.random.Generator, masks: np.ndarray, truth: np.ndarray, strength: float
) -> np.ndarray:
    """Apply one random error to all of the consecutive masks (n, h, w)."""
    size, kind = masks.shape[1:], rng.integers(6)
    y, x = np.mgrid[: size[0], : size[1]]
    if kind == 0:  # the object is missed
        return np.zeros_like(masks)
    if kind == 1:  # only a part is found, as if the rest were static
        rows, columns = np.nonzero(masks.any(0))
        if not len(rows):
            return masks
        angle, spot = rng.uniform(0, 2 * np.pi), rng.integers(len(rows))
        kept = np.cos(angle) * (x - columns[spot]) + np.sin(angle) * (y - rows[spot]) > 0
        return masks & kept
    if kind == 2:  # another object is merged with it
        return masks | truth[:, rng.integers(truth.shape[1])]
    if kind == 3:  # a patch of background is merged with it
        centre = rng.uniform(0, 1, 2) * size[::-1]
        outline = blob(rng, centre, rng.uniform(0.03, 0.15) * size[1])
        patch = cv2.fillPoly(np.zeros(size, np.uint8), [np.rint(outline).astype(np.int32)], 1)
        return masks | (patch > 0)
    around = 1 + 2 * round(strength * REACH * size[1])
    change = cv2.dilate if kind == 4 else cv2.erode
    kernel = cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (around, around))
    return np.stack([change(mask.astype(np.uint8), kernel) > 0 for mask in masks])
