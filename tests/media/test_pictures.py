"""Images of every depth, with alpha and of several pages: what is read is what was written."""

import cv2
import numpy as np
import pytest
from PIL import Image

from lrtl.clips.finding import find_clips
from lrtl.media.decoding import decode, frame_names, frame_rate, is_image
from lrtl.media.videos import UNSEEN
from tests.datasets.videos import scene

FRAMES = np.stack([scene(0, t) for t in range(5)])
GREY = FRAMES[..., 0]
INT32 = np.int32


def colours(values):
    """What OpenCV is to write for RGB or RGBA."""
    return values[..., [2, 1, 0, 3][: values.shape[-1]]] if values.ndim == 3 else values


def correlation(read, frames):
    frames = frames if frames.ndim == 4 else np.repeat(frames[..., None], 3, -1)
    return np.corrcoef(read.ravel(), frames.ravel())[0, 1]


DEEP = {
    "12 bits.png": (GREY.astype(np.uint16) * 16, GREY),
    "12 bits.tif": (GREY.astype(np.uint16) * 16, GREY),
    "12 bits.pgm": (GREY.astype(np.uint16) * 16, GREY),
    "12 bits of colours.png": (FRAMES.astype(np.uint16) * 16, FRAMES),
    "12 bits of colours.ppm": (FRAMES.astype(np.uint16) * 16, FRAMES),
    "12 bits of colours.tif": (FRAMES.astype(np.uint16) * 16, FRAMES),
    "floats of colours.tif": ((FRAMES / 255).astype(np.float32), FRAMES),
    "0 to 1.tif": ((GREY / 255).astype(np.float32), GREY),
    "0 to 100000.tif": ((GREY * 400.0).astype(np.float32), GREY),
    "negative.tif": ((GREY - 300.0).astype(np.float32), GREY),
}


@pytest.mark.parametrize("name", DEEP)
def test_deep_images_are_scaled_by_the_range_of_their_clip(tmp_path, name, capsys):
    """Not each by its own range: the first frame here has a third of the contrast."""
    values, frames = DEEP[name][0].copy(), DEEP[name][1].astype(float)
    values[0] = values.min() + (values[0] - values.min()) / 3
    frames[0] = frames.min() + (frames[0] - frames.min()) / 3
    for index, value in enumerate(values):
        cv2.imwrite(str(tmp_path / f"{index}.{name.rpartition('.')[2]}"), colours(value))
    read = np.stack(list(decode(tmp_path)))
    assert (read.min(), read.max()) == (0, 255)
    assert correlation(read, frames) > 0.999
    assert capsys.readouterr().out.count("values of more than 8 bits") == 1


def test_integers_of_32_bits_and_of_big_endian_are_read(tmp_path):
    for kind, values in {"i": GREY.astype(INT32) * 1000, "b": (GREY * 16.0).astype(">u2")}.items():
        (tmp_path / kind).mkdir()
        for index, value in enumerate(values):
            Image.fromarray(value).save(tmp_path / kind / f"{index}.tif")
        assert correlation(np.stack(list(decode(tmp_path / kind))), GREY) > 0.999


def test_sixteen_bits_that_are_used_stay_as_they_are(tmp_path, capsys):
    wide = np.uint16(257) * np.linspace(20, 230, 60 * 98 * 3).astype(np.uint16).reshape(60, 98, 3)
    for index in range(2):
        cv2.imwrite(str(tmp_path / f"{index}.png"), colours(wide))
    np.testing.assert_array_equal(next(decode(tmp_path)), wide // 257)
    assert capsys.readouterr().out == ""


def test_a_few_hot_pixels_do_not_darken_a_clip(tmp_path):
    values = GREY.astype(np.uint16) * 16
    values = np.repeat(np.repeat(values, 3, 1), 3, 2)
    values[:, 7, 7] = 65535
    for index, value in enumerate(values):
        cv2.imwrite(str(tmp_path / f"{index}.tif"), value)
    assert np.stack(list(decode(tmp_path))).std() > 30


def test_values_that_are_no_numbers_and_constant_images(tmp_path):
    flat = np.full((60, 98), 0.5, np.float32)
    cv2.imwrite(str(tmp_path / "0.tif"), flat)
    assert np.ptp(next(decode(tmp_path))) == 0
    flat[3, 4] = np.nan
    cv2.imwrite(str(tmp_path / "1.tif"), flat)
    with pytest.raises(ValueError, match=r"1\.tif has 1 NaN values; replace"):
        list(decode(tmp_path))


ALPHA = np.zeros((60, 98), np.uint8)
ALPHA[10:50, 20:60] = 255


@pytest.mark.parametrize("kind", ["rgba", "rgba of 16 bits", "grey", "palette"])
def test_what_is_transparent_is_grey(tmp_path, kind):
    rng = np.random.default_rng(0)
    for index, frame in enumerate(FRAMES):
        rubbish = rng.integers(0, 255, frame.shape, np.uint8)
        pixels = np.dstack([np.where(ALPHA[..., None], frame, rubbish), ALPHA])
        path = tmp_path / f"{index}.png"
        if kind == "rgba of 16 bits":
            cv2.imwrite(str(path), colours(pixels.astype(np.uint16) * 257))
        elif kind == "rgba":
            Image.fromarray(pixels).save(path)
        elif kind == "grey":
            Image.fromarray(pixels[..., [0, 3]].copy(), "LA").save(path)
        else:
            picture = Image.fromarray(np.where(ALPHA, 1 + index, 0).astype(np.uint8), "P")
            picture.putpalette(rng.integers(0, 255, 768, np.uint8).tolist())
            picture.save(path, transparency=0)
    read = np.stack(list(decode(tmp_path)))
    assert (read[:, ALPHA == 0] == UNSEEN).all()
    if kind.startswith("rgba"):
        np.testing.assert_array_equal(read[:, ALPHA > 0], FRAMES[:, ALPHA > 0])


PAGES = [Image.fromarray(frame) for frame in FRAMES]


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("a.tif", {}),
        ("a.webp", {"duration": 100, "lossless": True}),
        ("a.png", {"duration": 100}),
        ("a.apng", {"duration": 100}),
    ],
)
def test_all_pages_of_an_image_are_frames(tmp_path, name, options):
    PAGES[0].save(tmp_path / name, save_all=True, append_images=PAGES[1:], **options)
    (clip,) = find_clips(tmp_path / name)
    np.testing.assert_array_equal(np.stack(list(decode(clip))), FRAMES)
    assert next(frame_names(clip)) == "00000" and not is_image(clip)
    assert frame_rate(clip) == (10 if options else None)


def test_pages_may_be_deep(tmp_path):
    cv2.imwritemulti(str(tmp_path / "a.tif"), [colours(f / np.float32(255)) for f in FRAMES])
    assert correlation(np.stack(list(decode(tmp_path / "a.tif"))), FRAMES) > 0.999


def test_what_is_no_page_is_left_out(tmp_path, capsys):
    """The still picture of an APNG, which its animation does not show, and a phone's second one."""
    PAGES[0].save(tmp_path / "a.png", save_all=True, append_images=PAGES[1:], default_image=True)
    np.testing.assert_array_equal(np.stack(list(decode(tmp_path / "a.png"))), FRAMES[1:])
    PAGES[0].save(tmp_path / "b.jpg", "MPO", save_all=True, append_images=PAGES[1:2])
    assert len(list(decode(tmp_path / "b.jpg"))) == 1 and is_image(tmp_path / "b.jpg")
    assert "in b.jpg are ignored" in capsys.readouterr().out


@pytest.mark.parametrize("orientation", range(1, 9))
@pytest.mark.parametrize("suffix", ["png", "tif"])
def test_images_are_upright_and_mirrored_as_exif_says(tmp_path, orientation, suffix):
    stored = {
        1: lambda x: x,
        2: lambda x: x[:, ::-1],
        3: lambda x: x[::-1, ::-1],
        4: lambda x: x[::-1],
        5: lambda x: x.swapaxes(0, 1),
        6: lambda x: np.rot90(x),
        7: lambda x: x[::-1, ::-1].swapaxes(0, 1),
        8: lambda x: np.rot90(x, -1),
    }[orientation](FRAMES[0])
    exif = Image.Exif()
    exif[0x112] = orientation
    options = {"compression": "tiff_lzw"} if suffix == "tif" else {}
    path = tmp_path / f"a.{suffix}"
    Image.fromarray(np.ascontiguousarray(stored)).save(path, exif=exif, **options)
    np.testing.assert_array_equal(next(decode(path)), FRAMES[0])


def test_a_file_is_what_it_contains(tmp_path):
    for index, page in enumerate(PAGES):
        page.save(tmp_path / f"{index}.jpg", "PNG")
    np.testing.assert_array_equal(np.stack(list(decode(tmp_path))), FRAMES)
    (tmp_path / "0.jpg").rename(tmp_path / "photo")
    np.testing.assert_array_equal(next(decode(tmp_path / "photo")), FRAMES[0])
