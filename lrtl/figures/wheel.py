"""Flow as colours: the wheel of Baker et al. (IJCV 2011), which Middlebury and RAFT use."""

import numpy as np

from lrtl.figures.sheets import TITLE, Legend

# Red, yellow, green, cyan, blue, magenta and red again, at their places among the 55 colours.
CORNERS = (0, 15, 21, 25, 36, 49, 55)
HUES = np.array([(1, 1, 0, 0, 0, 1, 1), (0, 1, 1, 1, 0, 0, 0), (0, 0, 0, 1, 1, 1, 0)])
LAST = 54  # the place of the last colour, one turn after the first
QUANTILE = 0.998  # of the lengths in a sheet that are within the wheel's radius
BEYOND = 0.75  # brightness of displacements longer than the radius


def flow_colours(flow: np.ndarray, radius: float) -> np.ndarray:
    """Colours (H, W, 3) uint8 of a flow (2, H, W): direction is hue, length is saturation.

    No motion is white, a displacement of `radius` px has its full hue, a longer one is darker.
    Rightwards is red, downwards yellow, leftwards cyan to blue, upwards violet.
    """
    x, y = flow
    place = (np.arctan2(-y, -x) / np.pi + 1) / 2 * LAST  # (H, W)
    hues = np.stack([np.interp(place, CORNERS, channel) for channel in HUES], -1)  # (H, W, 3)
    length = np.hypot(x, y)[..., None] / radius
    colours = np.where(length <= 1, 1 - length * (1 - hues), BEYOND * hues)
    return (255 * colours).round().astype(np.uint8)


def wheel(size: int) -> np.ndarray:
    """The wheel (size, size, 3) as a legend: the colour of a displacement at its tip, on white."""
    tip = (np.arange(size) + 0.5) / size * 2 - 1
    disc = np.stack(np.meshgrid(tip, tip))  # (2, size, size)
    colours = flow_colours(disc, 1)
    colours[np.hypot(*disc) > 1] = 255
    return colours


def colour_flows(rows: dict[str, list]) -> tuple[dict[str, list], Legend]:
    """Colour rows of flows (2, h, w) or None at a common scale; also return the legend."""
    flows = [flow for row in rows.values() for flow in row if flow is not None]
    lengths = [np.hypot(*flow) for flow in flows]
    radius = max(float(np.quantile(np.stack(lengths), QUANTILE)), 1.0) if flows else 1.0
    coloured = {
        name: [flow if flow is None else flow_colours(flow, radius) for flow in row]
        for name, row in rows.items()
    }
    size = " x ".join(map(str, flows[0].shape[:0:-1])) if flows else "none"
    text = f"flow direction; full colour at {radius:.3g} px of {size}, darker beyond"
    return coloured, [(text, wheel(TITLE - 4))]
