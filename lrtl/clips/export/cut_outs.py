"""Cut the objects out of a frame, or out of a photo in the colours that an image viewer shows."""

import math
from contextlib import suppress
from io import BytesIO
from pathlib import Path

import cv2
import numpy as np
from PIL import Image, ImageCms, ImageOps

from lrtl.files.images import UNREADABLE, open_image
from lrtl.media.pictures import pages_of

MIN_SOFTNESS = 0.6  # px, the deviation of the blur at an edge
SOFTNESS = 1 / 2000  # the same, as a fraction of the longer side
HALF_OPAQUE = 128


def cut_out_frame(frame: np.ndarray, mask: np.ndarray) -> np.ndarray:
    """Return RGBA (H, W, 4) without a background, even for players that ignore alpha.

    A rim of one pixel keeps black out of the colours that a codec shares between pixels.
    """
    return np.dstack([_without_background(frame, mask, 1), np.uint8(255) * mask])


def cut_out(frame: np.ndarray, mask: np.ndarray, file: Path | None) -> Image.Image:
    """Return an RGBA image with a soft edge, whose transparent pixels are black.

    Args:
        frame: (H, W, 3) uint8, as it was read for analysis, perhaps with stretched levels.
        mask: (H, W) bool. The result is at least half opaque exactly there, if the photo is opaque.
        file: the frame's source. If it is a photo, it supplies the levels and the colour profile.
    """
    photo = (_read_photo(file) if file else None) or Image.fromarray(frame)
    pixels, sigma = np.array(photo.convert("RGBA")), max(SOFTNESS * max(mask.shape), MIN_SOFTNESS)
    soft = cv2.GaussianBlur(np.uint8(255) * mask, (0, 0), sigma)
    alpha = np.where(mask, np.maximum(soft, HALF_OPAQUE), np.minimum(soft, HALF_OPAQUE - 1))
    pixels[..., 3] = np.minimum(pixels[..., 3], alpha)
    shown = mask & (pixels[..., 3] > 0)
    pixels[..., :3] = _without_background(pixels[..., :3], shown, math.ceil(4 * sigma))
    pixels[pixels[..., 3] == 0] = 0
    result = Image.fromarray(pixels)
    result.info["icc_profile"] = photo.info.get("icc_profile")
    return result


def _without_background(frame: np.ndarray, mask: np.ndarray, rim: int) -> np.ndarray:
    """Make RGB (H, W, 3) black outside a mask (H, W), but for a rim in the colours next to it."""

    def sums(image: np.ndarray) -> np.ndarray:
        return cv2.boxFilter(image, cv2.CV_32S, (2 * rim + 1,) * 2, normalize=False)

    result, counts = frame * mask[..., None], sums(mask.view(np.uint8))
    is_rim = ~mask & (counts > 0)
    result[is_rim] = sums(result)[is_rim] // counts[is_rim][:, None]
    return result


def _read_photo(file: Path) -> Image.Image | None:
    """Read an upright image with an RGB profile or none, if its levels have a defined white."""
    try:
        with open_image(file) as stored:
            photo = ImageOps.exif_transpose(stored)
    except UNREADABLE:  # a video, or a file that only OpenCV reads
        return None
    if photo.mode in ("I", "F") or pages_of(file) != [0]:
        return None
    profile = photo.info.pop("icc_profile", None)
    if photo.mode.startswith("I;16"):
        photo = Image.fromarray((np.asarray(photo) // 257).astype(np.uint8))
    if profile and photo.mode in ("L", "CMYK"):  # an RGBA file cannot carry their profiles
        with suppress(ImageCms.PyCMSError):
            standard = ImageCms.createProfile("sRGB")
            return ImageCms.profileToProfile(photo, BytesIO(profile), standard, outputMode="RGB")
    elif photo.mode in ("RGB", "RGBA", "P"):
        photo.info["icc_profile"] = profile
    return photo
