"""Masks as tools save them are read correctly, with a warning if that is a guess, or refused."""

import io

import cv2
import numpy as np
import pytest
from PIL import Image

from lrtl.datasets.annotations import Annotations
from lrtl.files.images import PALETTE

SIZE, COUNT = (64, 96), 3
BLACK, WHITE, RED, GREEN = (0, 0, 0), (255, 255, 255), (255, 0, 0), (0, 200, 0)
VOC = (BLACK, (128, 0, 0), (0, 128, 0), (224, 224, 192))
CLEAR = (0, 0, 0, 0)


def scene(t, scale=1):
    """A moving disc (1) in a ring (3), and a box (2) that the first frame lacks."""
    y, x = (np.mgrid[: SIZE[0] * scale, : SIZE[1] * scale] + 0.5) / scale
    radius = np.hypot(x - 24 - 5 * t, y - 32)
    box = (t > 0) & (abs(x - 75) < 13) & (abs(y - 30) < 20)
    return np.select([radius < 12, radius < 14, box], [1, 3, 2]).astype(np.uint8)


def painted(back, disc, box=None, ring=None, dtype=np.uint8, scale=1):
    values = np.array([back, disc, back if box is None else box, back if ring is None else ring])
    return lambda t: Image.fromarray(values.astype(dtype)[scene(t, scale)])


def deep(*values):
    """Paint 16-bit colours, in OpenCV's order, or greys as RGB."""
    return lambda t: np.uint16([v if np.ndim(v) else [v] * 3 for v in values])[scene(t)]


def then(draw, change):
    return lambda t: change(draw(t))


def indexed(draw, palette, **info):
    def of(t):
        image = draw(t)
        image.putpalette(np.uint8(palette).tobytes())
        image.info |= info
        return image

    return of


def jpeg(draw, quality):
    def of(t):
        draw(t).save(file := io.BytesIO(), "JPEG", quality=quality)
        return Image.open(file)

    return of


def smooth(*values, method=Image.Resampling.BILINEAR, **more):
    return then(painted(*values, scale=2, **more), lambda image: image.resize(SIZE[::-1], method))


def except_first(draw, first):
    return lambda t: (draw if t else first)(t)


def with_pixel(draw, value):
    return then(draw, lambda image: image.putpixel((2, 2), value) or image)


def cut_out(t):
    photograph = np.random.default_rng(t).integers(0, 256, (*SIZE, 3), np.uint8)
    return np.dstack([photograph, np.array(painted(0, 255)(t))])


def quantized(draw):
    """Median cut keeps every shade. Pillow's default would merge the noise of a JPEG."""
    return then(draw, lambda image: image.quantize(method=Image.Quantize.MEDIANCUT))


def read(folder, draw, frame=None):
    paths = [folder / f"{t}.png" for t in range(COUNT)]
    frames = [path.with_suffix(".jpg") for path in paths]
    for t, path in enumerate(paths):
        image = draw(t)
        if isinstance(image, np.ndarray):
            cv2.imwrite(str(path), image)
        else:
            image.save(path, exif=image.getexif())
        Image.new("L", SIZE[::-1]).save(frames[t], exif=frame or b"")
    truth = Annotations(paths, frames, SIZE)
    return np.array([ids for _, ids in truth.read()]), truth.warnings


def expected(*ids):
    return np.uint8(ids)[[scene(t) for t in range(COUNT)]]


def exif(orientation):
    tags = Image.Exif()
    tags[274] = orientation
    return tags


def stored_sideways(image):
    turned = image.transpose(Image.Transpose.ROTATE_90)
    turned.info["exif"] = exif(6).tobytes()
    return turned


ONE, TWO, SWAPPED, WITH_VOID = (0, 1, 0, 0), (0, 1, 2, 0), (0, 2, 1, 0), (0, 1, 2, 255)
CERTAIN = {
    "1 bit": (painted(0, 1, dtype=bool), ONE),
    "0 and 1": (painted(0, 1), ONE),
    "0 and 255": (painted(0, 255), ONE),
    "grey ids": (painted(0, 3, 7, 255), (0, 3, 7, 255)),
    "16 bits": (painted(0, 65535, dtype=np.uint16), ONE),
    "16-bit ids": (painted(0, 1, 2, dtype=np.uint16), TWO),
    "16-bit void": (painted(0, 1, 2, 65535, dtype=np.uint16), WITH_VOID),
    "16-bit void in RGB": (deep(0, 1, 2, 65535), WITH_VOID),
    "ids converted to 16-bit RGB": (deep(0, 257, 514, 65535), WITH_VOID),
    "16-bit colours": (deep((0, 0, 0), (65535, 0, 0), (0, 40000, 0), (0, 0, 0)), TWO),
    "16-bit ids in RGB": (lambda t: np.dstack([scene(t) % 3] * 3).astype(np.uint16), TWO),
    "colours": (painted(BLACK, RED, GREEN), SWAPPED),
    "DAVIS": (indexed(painted(0, 1, 2, 255), PALETTE), WITH_VOID),
    "DAVIS, transparent": (indexed(painted(0, 1, 2, 255), PALETTE, transparency=0), WITH_VOID),
    "DAVIS, high ids": (indexed(painted(0, 40, 200), PALETTE), (0, 40, 200, 0)),
    "DAVIS, 0 and 255": (indexed(painted(0, 255), PALETTE), ONE),
    "VOC as RGB": (painted(*VOC), WITH_VOID),
    "VOC, quantized": (quantized(painted(*VOC)), WITH_VOID),
    "one frame as RGB": (
        except_first(indexed(painted(0, 1, 2), PALETTE), painted(*VOC[:3])),
        TWO,
    ),
    "own palette": (indexed(painted(0, 1, 2), [BLACK, RED, GREEN]), TWO),
    "black palette": (indexed(painted(0, 1, 2), [BLACK] * 256), TWO),
    "grey palette": (then(painted(0, 255), lambda image: image.convert("P")), ONE),
    "optimised palette": (indexed(painted(0, 1, 2, 3), np.repeat([0, 1, 2, 255], 3)), WITH_VOID),
    "web palette": (then(painted(BLACK, WHITE), lambda image: image.convert("P")), (0, 225, 0, 0)),
    "quantized": (quantized(painted(BLACK, WHITE)), ONE),
    "quantized colours": (quantized(painted(BLACK, RED, GREEN)), SWAPPED),
    "transparent index": (indexed(painted(1, 0), [RED, WHITE], transparency=1), ONE),
    "layer": (painted((*WHITE, 0), (*WHITE, 255)), ONE),
    "overlay": (painted(CLEAR, (*GREEN, 100), (*RED, 255)), TWO),
    "EXIF": (then(painted(0, 255), stored_sideways), ONE),
}
GUESSED = {
    "grey levels": (painted(0, 128, 255), TWO),
    "large ids in RGB": (deep(0, 1, 300, 0), TWO),
    "large ids in RGBA": (deep(*[(n, n, n, 65535) for n in (0, 300, 301, 0)]), TWO),
    "16-bit levels": (painted(0, 1000, 65535, dtype=np.uint16), TWO),
    "viridis": (painted((68, 1, 84, 255), (253, 231, 36, 255)), ONE),
    "red on white": (painted(WHITE, RED), ONE),
    "white at index 0": (indexed(painted(0, 1), [WHITE, BLACK]), ONE),
    "black on a layer": (painted(CLEAR, (*BLACK, 255)), ONE),
    "black beside paint": (painted(CLEAR, (*RED, 255), (*BLACK, 255)), ONE),
    "soft alpha": (smooth(CLEAR, (*RED, 255)), ONE),
    "cut-out": (cut_out, ONE),
    "JPEG 95": (jpeg(painted(0, 255), 95), ONE),
    "JPEG 60": (jpeg(painted(0, 255), 60), ONE),
    "JPEG, indexed": (quantized(jpeg(painted(0, 255), 95)), ONE),
    "box filter": (smooth(0, 255, method=Image.Resampling.BOX), ONE),
    "Lanczos": (smooth(0, 255, method=Image.Resampling.LANCZOS), ONE),
    "antialiased colour": (smooth(BLACK, GREEN), ONE),
    "antialiased on white": (smooth(WHITE, RED), ONE),
    "stray 254": (with_pixel(painted(0, 255), 254), ONE),
    "mostly void": (painted(0, 1, 255), (0, 1, 255, 0)),
    "1 and 255 in turn": (except_first(painted(0, 1), painted(0, 255)), ONE),
    "empty": (painted(0, 0), (0, 0, 0, 0)),
}
REFUSED = {
    "large ids in one channel": deep(*[(0, 0, n) for n in (0, 1, 300, 0)]),
    "stray pixel": except_first(painted(0, 255), with_pixel(painted(0, 255), 1)),
    "stray pixels": with_pixel(painted(0, 255), 1),
    "half thresholded": then(
        jpeg(painted(0, 255), 90), lambda image: image.point(lambda v: 255 if v > 127 else v)
    ),
    "dithered": then(painted(0, 128), lambda image: image.convert("1")),
    "soft, with DAVIS's palette": indexed(smooth(0, 255), PALETTE),
    "JPEG, with DAVIS's palette": indexed(
        then(jpeg(painted(0, 255), 95), Image.Image.copy), PALETTE
    ),
    "black on white": painted(255, 0),
    "ids from 1": painted(1, 2),
    "all white": painted(255, 255),
    "soft colours": smooth(BLACK, RED, GREEN),
    "soft ids with void": smooth(0, 1, 2, 255),
    "JPEG of two greys": jpeg(painted(0, 255, 40), 95),
    "ramp": lambda t: Image.linear_gradient("L").resize(SIZE[::-1]),
    "photograph": lambda t: np.random.default_rng(t).integers(0, 256, (*SIZE, 3), np.uint8),
    "other size": painted(0, 255, scale=2),
}


@pytest.mark.long
@pytest.mark.parametrize("kind", CERTAIN)
def test_a_plain_mask_is_read_exactly_and_without_warning(tmp_path, kind):
    draw, meant = CERTAIN[kind]
    ids, warnings = read(tmp_path, draw)
    assert np.array_equal(ids, expected(*meant))
    assert not warnings


@pytest.mark.long
@pytest.mark.parametrize("kind", GUESSED)
def test_a_guess_is_right_and_names_a_file(tmp_path, kind):
    draw, meant = GUESSED[kind]
    ids, warnings = read(tmp_path, draw)
    assert {*np.unique(ids)} == {*meant}
    assert (ids != expected(*meant)).mean() < 0.002  # 3 % of the disc
    assert len(warnings) >= 1 and all(text.startswith(str(tmp_path)) for text in warnings)


@pytest.mark.parametrize("kind", REFUSED)
def test_an_ambiguous_mask_is_refused_by_name(tmp_path, kind):
    with pytest.raises(ValueError, match=r"\d\.png .*; "):
        read(tmp_path, REFUSED[kind])


@pytest.mark.parametrize(
    "draw",
    [
        except_first(painted(0, 255), painted(255, 0)),
        except_first(painted(0, 1, 2, 255), painted(0, 255)),
        except_first(painted(0, 2), smooth(0, 2)),
    ],
    ids=["inverted", "void alone", "interpolated ids"],
)
def test_a_single_odd_file_is_named(tmp_path, draw):
    (warning,) = read(tmp_path, draw)[1]
    assert warning.startswith(f"{tmp_path / '0.png'}: ")


@pytest.mark.parametrize(("values", "tiny"), [((0, 2), 1), ((BLACK, RED), GREEN)])
def test_a_tiny_object_and_an_empty_frame_are_no_noise(tmp_path, values, tiny):
    draw = except_first(with_pixel(painted(*values), tiny), painted(values[0], values[0]))
    ids, warnings = read(tmp_path, draw)
    assert ids[:, 2, 2].tolist() == [0, 1, 1] and not ids[0].any()
    assert not warnings


def test_a_frame_that_is_stored_upside_down_gives_a_warning(tmp_path):
    assert "EXIF" in read(tmp_path, painted(0, 255), frame=exif(3))[1][0]


def test_a_mask_of_the_stored_frame_is_to_be_rotated_not_resized(tmp_path):
    with pytest.raises(ValueError, match="rotate"):
        read(tmp_path, then(painted(0, 255), lambda image: image.rotate(90, expand=True)), exif(6))
