"""What several files of tests share."""

import numpy as np

from lrtl.objects.linking import ObjectLinker
from lrtl.settings.stages import ObjectsConfig

SIZE = (60, 100)
CONFIG = ObjectsConfig(smallest=0.002, gap=6, overlap=0.1, shortest=4, touching="components")


def square(x, y=30, radius=7):
    """A mask (H, W) with a square around (x, y)."""
    rows, columns = np.mgrid[: SIZE[0], : SIZE[1]]
    return np.maximum(abs(rows - y), abs(columns - x)) <= radius


def points_of(places, gap=CONFIG.gap):
    """Exact tracks of every pixel of squares on a still background.

    `places` has for every frame the centre (x, y) of each square; the last square is in front.
    """

    def of(frame):
        frames = range(frame, max(frame - gap, 0) - 1, -1)
        grid = np.stack(np.meshgrid(np.arange(SIZE[1]), np.arange(SIZE[0]))).reshape(2, -1)
        layer = layers(frame)[grid[1], grid[0]]
        pixels = np.repeat(grid[None], len(frames), 0)
        visible = np.ones((len(frames), grid.shape[1]), bool)
        for row, t in enumerate(frames):
            for number, ((x, y), (x0, y0)) in enumerate(zip(places[t], places[frame], strict=True)):
                pixels[row][:, layer == number + 1] += [[x - x0], [y - y0]]
            x, y = pixels[row]
            visible[row] = (x >= 0) & (x < SIZE[1]) & (y >= 0) & (y < SIZE[0])
            x, y = x.clip(0, SIZE[1] - 1), y.clip(0, SIZE[0] - 1)
            visible[row] &= layers(t)[y, x] == layer
        chosen = visible[1:].any(0)
        return pixels[:, :, chosen], visible[:, chosen]

    def layers(t):
        image = np.zeros(SIZE, int)
        for number, (x, y) in enumerate(places[t]):
            image[square(x, y)] = number + 1
        return image

    return of, [layers(t) for t in range(len(places))]


def found(places, masks=None, config=CONFIG):
    """Objects (F, H, W) of the squares, or of other masks with the squares' motion, and truth."""
    of, layers = points_of(places, config.gap)
    masks = [image > 0 for image in layers] if masks is None else masks
    linking = ObjectLinker(config)
    for frame, mask in enumerate(masks):
        linking.add(mask, of(frame))
    objects = np.stack(list(linking.objects()))
    assert not objects[~np.stack(masks)].any()
    return objects, np.stack(layers)
