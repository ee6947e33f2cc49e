"""Draw the README's animation from a project whose dataset `mine` is box.mp4; see `make gallery`.

python -m bench.readme PROJECT docs/gallery/readme.webp
"""

from pathlib import Path

import cv2
import numpy as np
from cyclopts import run
from PIL import Image

from lrtl.datasets.layout import Sequence
from lrtl.figures.overlays import draw_segmentation, object_areas
from lrtl.figures.segments import draw_components
from lrtl.figures.text import render_text
from lrtl.figures.trails import draw_tracks
from lrtl.files.images import read_ids
from lrtl.models.components import ComponentStore
from lrtl.motion.store import TrackStore

RESULTS, RUN = "results", "mine/lrtl_rescaled/seed0"
FRAMES = 20
WIDTH, REACH = 320, 8  # of a panel in pixels, and of a trail in frames


def captioned(picture, caption, height):
    text = np.asarray(render_text(caption, 17, (30, 30, 30)))
    panel = np.full((height + 36, WIDTH + 6, 3), 255, np.uint8)
    panel[:height, 3:-3] = cv2.resize(picture, (WIDTH, height), interpolation=cv2.INTER_AREA)
    panel[height + 5 :][: len(text), 3:][:, : text.shape[1]] = text
    return panel


def panels_of(out, store, frame):
    """Draw one frame with its tracks, its components and its objects."""
    results = out / RESULTS
    video = Sequence.open(results / "datasets/mine/box")
    positions, visible, window, _ = store.read(frame)
    times, rows = np.unique(window, return_index=True)
    rows = rows[np.abs(times - frame) <= REACH]
    tracks = positions[rows], visible[rows], window[rows] - frame
    size = store.attributes["height"], store.attributes["width"]
    image, name = video.frame(frame), video.frames[frame]
    components = ComponentStore.open(results / f"components/{RUN}/box.zarr")
    ids = read_ids(results / f"objects/{RUN}/box/{name}.png")
    panels = {
        "1. A video without labels": image,
        "2. Point tracks": draw_tracks(image, tracks, size, REACH),
        "3. Segments learned from the tracks": draw_components(
            image, components.labels(name, video.size)
        ),
        "4. The moving object": draw_segmentation(image, ids > 0, ids, [*object_areas(ids)]),
    }
    height = round(WIDTH * video.height / video.width)
    whole = np.hstack([captioned(panel, caption, height) for caption, panel in panels.items()])
    return Image.fromarray(whole)


def draw(out: Path, picture: Path):
    """Play every second one of the first frames. The clip's last frame is saved as photo.jpg."""
    store = TrackStore.open(out / RESULTS / "tracks/mine/box/long_dis.zarr")
    first, *others = (panels_of(out, store, t) for t in range(0, FRAMES, 2))
    first.save(picture, append_images=others, duration=120, loop=0, quality=50, method=6)
    clip = Sequence.open(out / RESULTS / "datasets/mine/box")
    cv2.imwrite(str(picture.with_name("photo.jpg")), clip.frame(len(clip.frames) - 1)[..., ::-1])


if __name__ == "__main__":
    run(draw)
