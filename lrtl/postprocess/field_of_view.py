"""Find the part of the frame that shows the scene, if an aperture hides the rest.

The surround of an endoscope, a fisheye lens or a vignette stays still while the scene moves, so
the proposer would take the whole scene for an object. The surround is told from a plain floor by
its edge: the scene slides past that edge, whereas a moving object takes its outline along. It
covers at least two corners. The frames are cropped to the visible part, and the surround gets
smooth colours and the camera's flow.
"""

from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from lrtl.masks.pixels import difference, disc, extend, largest_channel, shrink
from lrtl.masks.regions import bounding_box, scaled_box
from lrtl.media.spans import spread_over
from lrtl.motion.chaining import pixel_grid, warp
from lrtl.motion.planar import fit_planar_flow
from lrtl.postprocess.step import Step, apply_steps
from lrtl.postprocess.window import Mask, Proposer, Runner, Window

WORKING_AREA = 180 * 320  # pixels at which the field is found
SAMPLES = 12  # frames that are compared
MIN_CHANGE = 4  # grey levels by which a pixel of the scene changes, beyond the surround's noise
MIN_SURROUND, MIN_FIELD = 0.02, 0.08  # fractions of the frame
RIM = 3  # pixels between the edge of the field and the ring on which it is tested
FLOW_MARGIN = 6  # pixels from the edge of the field within which flow is unreliable
MIN_RING = 0.6  # fraction of that ring which never has the surround's colour
MIN_TRAVEL = 2 * RIM  # pixels that the scene moves


class InsideField(Step):
    """Apply other steps to the part of the frame that shows the scene."""

    needs_flow = False

    def __init__(self, steps: list[Step], propose: Proposer) -> None:
        self.steps, self.propose = steps, propose

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Replace the window's probabilities, and note its field of view if that is masked."""
        if (field := runner.timed("proposals", find_field)(window)) is None:
            return apply_steps(self.steps, window, runner)
        inside = apply_steps(self.steps, look_inside(window, field, self.propose, runner), runner)
        soft = paste(inside.foreground, field, window.foreground.shape[1:])
        return replace(window, foreground=soft, field=field)


class CutSurround(Step):
    """Clear the masks outside a masked field of view."""

    needs_flow = False

    def __call__(self, window: Window, runner: Runner) -> Window:
        """Replace the window's masks."""
        if window.field is None:
            return window
        visible = cv2.resize(window.field.astype(np.float32), window.frames[0].shape[1::-1]) > 0
        masks = (Mask(mask.soft * visible, masked_view=True) for mask in window.masks)
        return replace(window, masks=masks)


def find_field(window: Window) -> np.ndarray | None:
    """Find the pixels (h, w) bool that show the scene; return None if the whole frame does."""
    chosen = spread_over(len(window), SAMPLES)
    frames = [cv2.blur(shrink(window.frames[t], WORKING_AREA), (3, 3)) for t in chosen]
    # A change of the light shows in bright parts only, so dark corners would look like a surround.
    levels = np.array([sum(cv2.mean(frame)) + 1 for frame in frames])
    gains = zip(frames, np.median(levels) / levels, strict=True)
    alike = [cv2.convertScaleAbs(frame, alpha=gain) for frame, gain in gains]
    change = np.minimum(*(largest_channel(np.ptp(some, axis=0)) for some in (frames, alike)))
    noise = np.sort([np.median(corner) for corner in _corners(change)])[1]
    field = _solid(change > 1.5 * noise + MIN_CHANGE)
    if not MIN_FIELD < field.mean() < 1 - MIN_SURROUND:
        return None
    depth = cv2.distanceTransform(field.view(np.uint8), cv2.DIST_L2, 3)
    ring = (depth > RIM) & (depth <= RIM + 2)
    edge = cv2.dilate(field.view(np.uint8), disc(2 * RIM)).view(bool)
    edge &= ~cv2.dilate(field.view(np.uint8), disc(RIM)).view(bool)
    if not ring.any() or not edge.any():
        return None
    median = np.median(frames, 0).astype(np.uint8)
    surround = np.full_like(median, np.median(median[edge], 0))
    contrast = np.quantile([difference(frame, surround)[ring] for frame in frames], 0.1, axis=0)
    roughness = np.quantile(difference(median, surround)[edge], 0.75)
    if (contrast > 2 * roughness + MIN_CHANGE).mean() < MIN_RING:
        return None
    return field if _travel(window.forward, field) > MIN_TRAVEL else None


def look_inside(window: Window, field: np.ndarray, propose: Proposer, runner: Runner) -> Window:
    """Run the proposer on the bounding box of a field, with the surround painted over.

    The surround gets smooth colours, and the flow of the camera's motion. So do the pixels that
    this motion takes behind it.
    """
    box = bounding_box(field)
    inner = cv2.erode(field.astype(np.float32), disc(2))[box]
    reliable = cv2.erode(field.astype(np.float32), disc(FLOW_MARGIN), borderValue=0)[box]
    height, width = window.frames[0].shape[:2]
    rows, columns = scaled_box(field, (height, width))

    def paint_over(t: int) -> np.ndarray:
        picture = shrink(window.frames[t][rows, columns], 4 * WORKING_AREA)
        small = cv2.resize(picture, inner.shape[::-1], interpolation=cv2.INTER_AREA)
        size = picture.shape[1::-1]
        smooth = cv2.resize(extend(small.astype(np.float32), inner), size).astype(np.uint8)
        weights = cv2.resize(inner, size)
        return cv2.blendLinear(picture, smooth, weights, 1 - weights)

    def continue_flow(flow: np.ndarray) -> np.ndarray:
        weights = cv2.resize(reliable, flow.shape[:0:-1])
        extended = extend(flow.transpose(1, 2, 0), weights).transpose(2, 0, 1)
        camera = fit_planar_flow(extended).astype(np.float32)
        weights *= warp(weights[None], pixel_grid(weights.shape) + camera)[0]
        return weights * flow + (1 - weights) * camera

    frames = [*runner.map("proposals", paint_over, range(len(window)))]
    return propose(frames, runner, continue_flow)


def paste(soft: np.ndarray, field: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """Place probabilities (F, m, n) of a field's bounding box in whole frames (F, h, w)."""
    box = bounding_box(field)
    pasted: np.ndarray = np.zeros((len(soft), *size), np.float32)
    for inner, out in zip(soft, pasted, strict=True):
        whole = np.zeros(field.shape, np.float32)
        whole[box] = cv2.resize(inner, whole[box].shape[::-1])
        out[:] = cv2.resize(whole * field, out.shape[::-1], interpolation=cv2.INTER_AREA)
    return pasted


def _corners(image: np.ndarray) -> list[np.ndarray]:
    side = max(2, min(image.shape) // 20)
    ends = slice(side), slice(-side, None)
    return [image[rows, columns] for rows in ends for columns in ends]


def _solid(changing: np.ndarray) -> np.ndarray:
    """Close the gaps of a mask (h, w), and keep its large regions with their holes filled."""
    closed = cv2.morphologyEx(changing.view(np.uint8), cv2.MORPH_CLOSE, disc(4))
    outlines, _ = cv2.findContours(closed, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    large = [one for one in outlines if cv2.contourArea(one) > MIN_FIELD / 4 * changing.size]
    return cv2.drawContours(np.zeros_like(closed), large, -1, 1, cv2.FILLED).view(bool)


def _travel(flows: Sequence[np.ndarray], field: np.ndarray) -> float:
    """Measure how far the typical pixel of a field moves, in the field's pixels."""
    size = flows[0].shape[:0:-1]
    inside = cv2.resize(field.astype(np.float32), size) > 0.5
    path = np.cumsum([np.zeros_like(flows[0])[:, inside], *(flow[:, inside] for flow in flows)], 0)
    return float(np.median(np.hypot(*np.ptp(path, axis=0)))) * field.shape[1] / size[0]
