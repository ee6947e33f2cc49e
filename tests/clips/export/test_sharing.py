"""An export can be shared: it holds no metadata, no path of the user, and no hidden background."""

from io import BytesIO

import av
import cv2
import numpy as np
import pytest
from PIL import Image, PngImagePlugin
from PIL.ExifTags import GPS, IFD, Base
from PIL.TiffImagePlugin import IFDRational

from lrtl.commands.export import export
from tests.clips.export.outputs import FORMATS, SIZE, add_shot, frames, ids, video

PRIVATE = "alice_smith"
PIXELS = np.random.default_rng(0).integers(0, 256, (*SIZE, 3), np.uint8)
LENS = {Base.FocalLength: IFDRational(35, 2), Base.FocalLengthIn35mmFilm: 28}


def private_files(folder):
    files = [path for path in (folder, *folder.rglob("*")) if path.is_file()]
    assert files
    return [p for p in files if PRIVATE.encode() in p.read_bytes() + bytes(p.relative_to(folder))]


def tagged(path, pixels=PIXELS, orientation=1, **options):
    """Save a photo with a name in every place that its format has for one."""
    exif, text = Image.Exif(), PngImagePlugin.PngInfo()
    exif.update({Base.Make: "maker", Base.Orientation: orientation, Base.Artist: PRIVATE})
    exif[IFD.GPSInfo] = {GPS.GPSLatitudeRef: "N", GPS.GPSLatitude: (48, 51, 27)}
    exif[IFD.Exif] = LENS | {Base.BodySerialNumber: PRIVATE, Base.MakerNote: PRIVATE.encode()}
    text.add_text("Author", PRIVATE)
    places = dict.fromkeys(("xmp", "comment", "icc_profile"), PRIVATE.encode())
    path.parent.mkdir(exist_ok=True)
    Image.fromarray(pixels).save(path, exif=exif.tobytes(), pnginfo=text, **places, **options)
    with path.open("ab") as file:
        file.write(PRIVATE.encode())
    return path


def export_frame(photo, to="colmap", **options):
    root = photo.parents[1]
    out = add_shot(root / "out", "a", photo.parent, {photo.stem: 0})
    export(out, to=to, out=root / "set", with_frames=to != "alpha", **options)
    assert not private_files(root / "set")
    return next(root.glob("set/images/a/*"), None)


@pytest.mark.parametrize(
    ("suffix", "options"),
    [
        *((suffix, {}) for suffix in (".jpg", ".png", ".webp", ".tif")),
        (".jpg", {"progressive": True}),
        (".jpg", {"restart_marker_blocks": 1}),
        (".jpg", {"keep_rgb": True}),
        (".jpg", {"format": "PNG"}),
        (".png", {"pixels": PIXELS[..., 0]}),
    ],
)
def test_a_copied_frame_has_its_exact_pixels_and_only_lens_data(tmp_path, suffix, options):
    photo = tagged(tmp_path / f"a/0{suffix}", **options)
    with Image.open(copy := export_frame(photo)) as image, Image.open(photo) as original:
        exif = image.getexif()
        assert exif[Base.Make] == "maker" and exif.get_ifd(IFD.Exif) == LENS
        assert IFD.GPSInfo not in exif and "icc_profile" not in image.info
        np.testing.assert_array_equal(image, original)
    assert cv2.imread(str(copy)).shape == PIXELS.shape


@pytest.mark.parametrize("images", [".jpg", ".png", ".webp", ".tif"])
def test_a_turned_frame_is_upright_and_has_only_lens_data(tmp_path, images):
    photo = tagged(tmp_path / "a/0.png", np.rot90(PIXELS), orientation=6)
    with Image.open(export_frame(photo, images=images)) as image:
        exif = image.getexif()
        assert exif.get_ifd(IFD.Exif) == LENS and not {IFD.GPSInfo, Base.Orientation} & {*exif}
        assert np.abs(np.int16(image) - PIXELS).mean() < (50 if images == ".webp" else 1)


def test_previews_and_segments_between_the_scans_of_a_jpeg_are_dropped(tmp_path):
    data, preview = tagged(photo := tmp_path / "a/0.jpg", progressive=True).read_bytes(), BytesIO()
    Image.new("RGB", (8, 8)).save(preview, "JPEG")

    def segment(marker, content):
        return bytes([0xFF, marker]) + (len(content) + 2).to_bytes(2) + content

    thumbnail = segment(0xE0, b"JFIF\0\1\1\0\0\1\0\1\4\1" + PRIVATE.encode() + b" ")
    others = segment(0xE1, preview.getvalue()) + segment(0xED, PRIVATE.encode())
    last = data.rindex(b"\xff\xda")
    parts = data[:2], thumbnail, data[2:last], others, data[last:], preview.getvalue()
    photo.write_bytes(b"".join(parts))
    copy = export_frame(photo)
    assert copy.read_bytes().count(b"\xff\xd8") == 1
    np.testing.assert_array_equal(Image.open(copy), Image.open(BytesIO(data)))


@pytest.mark.filterwarnings("ignore:Corrupt EXIF", "ignore:Truncated")
def test_damaged_exif_data_is_dropped(tmp_path):
    (tmp_path / "a").mkdir()
    exif = b"Exif\0\0II*\0\x08\0\0\0\xff\xff" + PRIVATE.encode() * 3
    Image.fromarray(PIXELS).save(photo := tmp_path / "a/0.jpg", exif=exif)
    np.testing.assert_array_equal(Image.open(export_frame(photo)), Image.open(photo))


def test_the_cut_out_of_a_photo_has_no_exif_data(tmp_path):
    export_frame(tagged(tmp_path / "a/0.png"), "alpha")
    assert not Image.open(tmp_path / "set/a.png").getexif()


@pytest.mark.parametrize("to", [*FORMATS, "csv"])
def test_no_export_names_the_folders_above_its_clips(tmp_path, to):
    out = add_shot(tmp_path / "out", "a", video(tmp_path / PRIVATE / "a.mp4", 2), [0])
    for name, folder in ("b", f"{PRIVATE}/study/frames"), ("c", "disk/frames"):
        add_shot(out, name, frames(tmp_path / folder, ["0.png"]), {"0": 0})
    export(out, to=to, out=tmp_path / "set", with_frames=to not in ("alpha", "csv"))
    assert not private_files(tmp_path / "set")


def test_a_player_that_ignores_alpha_shows_no_background(tmp_path):
    (tmp_path / "a").mkdir()
    for t in range(3):
        Image.fromarray(PIXELS).save(tmp_path / f"a/{t:05d}.png")
    out = add_shot(tmp_path / "out", "a", tmp_path / "a", range(3))
    export(out, to="alpha", out=tmp_path / "cut")
    with av.open(tmp_path / "cut/a.webm") as file:
        shown = [frame.to_ndarray(format="gray") for frame in file.decode(video=0)]
    for t in range(3):
        beyond_rim = cv2.dilate(ids(t), np.ones((3, 3))) == 0
        assert shown[t][beyond_rim].mean() < 2 and shown[t][ids(t) > 0].mean() > 100


def test_the_soft_edge_of_a_photo_has_no_colour_of_the_background(tmp_path):
    export_frame(
        tagged(tmp_path / "a/0.png", np.uint8([(0, 255, 0), *[(90, 0, 0)] * 2])[ids(0)]), "alpha"
    )
    pixels = np.asarray(Image.open(tmp_path / "set/a.png"))
    assert pixels[ids(0) == 0, 3].any() and not pixels[..., 1].any()
