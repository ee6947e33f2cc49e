"""How the image of `--ignore` is read."""

from pathlib import Path

import cv2
import numpy as np
import pytest
from PIL import Image
from sklearn.datasets import load_sample_image

from lrtl.clips.ignored import Ignored
from tests.clips.fakes import clip_at
from tests.clips.helpers import segment, warnings

SIZE = (214, 320)
REGION = cv2.circle(np.zeros(SIZE, np.uint8), (90, 80), 60, 1, -1) > 0


def photo(name="china.jpg"):
    return load_sample_image(name)[::2, ::2].copy()


def painted(ground, colour, region=REGION):
    return np.where(region[..., None], np.uint8(colour), np.uint8(ground))


def with_a_hole(image):
    alpha = np.full(SIZE, 255, np.uint8)
    alpha[-3:, -3:] = 0
    return np.dstack([image, alpha])


DRAWINGS = {
    "white.png": painted(0, [255] * 3),
    "white.jpg": painted(0, [255] * 3),
    "red.jpg": painted(0, [237, 28, 36]),
    "on grey.png": painted(60, [255] * 3),
    "soft.png": cv2.GaussianBlur(painted(0, [255] * 3), (0, 0), 5),
    "labels.png": REGION.astype(np.uint8),
    "deep.png": REGION.astype(np.uint16) * 4095,
    "hole.png": with_a_hole(painted(0, [255] * 3)),
    "black layer.png": painted(0, [0, 0, 0, 255]),
    "faint layer.png": painted([255, 255, 255, 0], [255, 0, 0, 90]),
    "cut-out.png": np.dstack([photo(), 255 * REGION.view(np.uint8)]),
    "night.png": painted(photo() // 3, [255] * 3),
}


def read(path, image):
    Image.fromarray(image).save(path)
    return Ignored.read(path)


@pytest.mark.parametrize("name", DRAWINGS)
def test_only_the_painted_region_is_ignored(tmp_path, name):
    assert (read(tmp_path / name, DRAWINGS[name]).marked != REGION).mean() < 0.003


def test_a_layer_may_cover_most_of_the_frame(tmp_path):
    layer = painted(0, [0, 0, 0, 255], ~REGION)
    assert np.array_equal(read(tmp_path / "a.png", layer).marked, ~REGION)


@pytest.mark.long
@pytest.mark.parametrize("name", ["china.jpg", "flower.jpg"])
@pytest.mark.parametrize("colour", [[255] * 3, [255, 0, 0], [0] * 3])
@pytest.mark.parametrize("finish", [np.asarray, with_a_hole])
def test_paint_on_a_frame_is_refused(tmp_path, name, colour, finish):
    with pytest.raises(ValueError, match=r"a\.png.*layer"):
        read(tmp_path / "a.png", finish(painted(photo(name), colour)))


@pytest.mark.parametrize(("rows", "share"), [(8, "25 %"), (24, "75 %")])
def test_the_ignored_share_is_reported_and_a_large_one_is_doubted(segmented, caplog, rows, share):
    Image.fromarray(np.indices((32, 48))[0] < rows).save("road.png")
    segment(clip_at(Path("a.mp4")), ignore=Path("road.png"))
    assert share in caplog.messages[0] and share in caplog.messages[-1]
    assert ("invert" in warnings(caplog)) == (rows > 16)
