"""Benchmarks of still images: their sources, archive layouts and irregularities.

Unlike video sequences, the images are read from the archives on demand and never unpacked.
"""

import io
import tarfile
import zlib
from collections.abc import Iterator
from importlib.resources import files
from pathlib import Path, PurePosixPath
from typing import IO, NamedTuple, cast

import numpy as np

from lrtl.files.archive import LARGEST_MEMBER, Archive
from lrtl.files.images import read_pixels
from lrtl.files.sources import DatasetSource, Source

_ECSSD = "https://www.cse.cuhk.edu.hk/leojia/projects/hsaliency/data/ECSSD"
_SALIENCY = "http://saliencydetection.net"
_CALTECH = "https://data.caltech.edu/records"
FOREGROUND = 128  # lowest foreground value of 255; in CUB, half of the annotators


class Still(NamedTuple):
    """An image and its ground truth."""

    name: str
    image: np.ndarray  # (H, W, 3) uint8, RGB
    truth: np.ndarray  # (H, W) bool


class Benchmark(NamedTuple):
    """Images and their masks, in one archive or two, paired by name."""

    archives: dict[str, Source]  # the image archive, then the mask archive if it is separate
    images: str  # the folder of the images
    masks: str
    count: int
    best_threshold: bool = False  # whether papers report F at the best threshold instead of 0.5


BENCHMARKS = {
    "cub": Benchmark(
        {
            "CUB_200_2011.tgz": DatasetSource(
                f"{_CALTECH}/65de6-vp158/files/CUB_200_2011.tgz",
                "0c685df5597a8b24909f6a7c9db6d11e008733779a671760afef78feb49bf081",
            ),
            "segmentations.tgz": DatasetSource(
                f"{_CALTECH}/w9d68-gec53/files/segmentations.tgz",
                "dc77f6cffea0cbe2e41d4201115c8f29a6320ecb04fffd2444f51b8066e4b84f",
            ),
        },
        "CUB_200_2011/images",
        "segmentations",
        1000,
        best_threshold=True,
    ),
    "duts": Benchmark(
        {
            "DUTS-TE.zip": DatasetSource(
                f"{_SALIENCY}/duts/download/DUTS-TE.zip",
                "d9905c33307e1d35c397604a701ed87f019acf060033076eec633f13a2eb8104",
            )
        },
        "DUTS-TE/DUTS-TE-Image",
        "DUTS-TE/DUTS-TE-Mask",
        5019,
    ),
    "ecssd": Benchmark(
        {
            "ECSSD-images.zip": Source(f"{_ECSSD}/images.zip"),
            "ECSSD-ground_truth_mask.zip": Source(f"{_ECSSD}/ground_truth_mask.zip"),
        },
        "images",
        "ground_truth_mask",
        1000,
    ),
    "omron": Benchmark(
        {
            "DUT-OMRON-image.zip": Source(f"{_SALIENCY}/dut-omron/download/DUT-OMRON-image.zip"),
            "DUT-OMRON-gt-pixelwise.zip.zip": Source(
                f"{_SALIENCY}/dut-omron/download/DUT-OMRON-gt-pixelwise.zip.zip"
            ),
        },
        "DUT-OMRON-image",
        "pixelwiseGT-new-PNG",
        5168,
    ),
}


def read_stills(name: str, archives: list[Path]) -> Iterator[Still]:
    """Read the images of a benchmark with their masks.

    An image whose mask has a different size is skipped and counted. Some copies of DUTS-TE have two
    such images.

    Args:
        name: a key of `BENCHMARKS`.
        archives: the paths of the benchmark's archives, in the order of `Benchmark.archives`.

    Raises:
        ValueError: an archive is not the official one, or no image has a mask of its size.
    """
    pairs = _read_cub(*archives) if name == "cub" else _read_zip(BENCHMARKS[name], archives)
    count, misfits = 0, []
    for stem, image, mask in pairs:
        what, remedy = f"{archives[0]}: {stem}", "use the official archives"
        pixels, truth = (
            read_pixels(io.BytesIO(data), "RGB", None, what, remedy) for data in (image, mask)
        )
        if pixels.shape != truth.shape:
            misfits.append(f"{stem} is {pixels.shape[:2]} and its mask {truth.shape[:2]}")
            continue
        count += 1
        if name == "cub":
            pixels, truth = _square(pixels), _square(truth)
        yield Still(stem, pixels, truth[..., 0] >= FOREGROUND)
    if misfits and not count:
        raise ValueError(f"{archives[0]}: {misfits[0]}; use the official archives")
    if misfits:
        skipped = f"skipped {len(misfits)} of {count + len(misfits)} images"
        print(f"{archives[0]}: {skipped} with a mask of another size: {'; '.join(misfits[:5])}")


def _read_zip(benchmark: Benchmark, archives: list[Path]) -> Iterator[tuple[str, bytes, bytes]]:
    """Yield the names, images and masks of a benchmark from one or two zip archives.

    Images without a mask, such as some in DUT-OMRON, are skipped and counted.
    """
    images, masks = Archive(archives[0]), Archive(archives[-1])
    truths = {PurePosixPath(n).stem: n for n in masks.names(benchmark.masks, (".png", ".jpg"))}
    names = images.names(benchmark.images, (".jpg", ".png"))
    pairs = [(PurePosixPath(name).stem, name) for name in names]
    found = [(stem, name) for stem, name in pairs if stem in truths]
    if not found:
        expected = f"images in {benchmark.images} and masks in {benchmark.masks}"
        raise ValueError(f"{archives[0]} has no {expected}; use the official archives")
    if len(found) < len(pairs) or len(found) != benchmark.count:
        print(f"{archives[0]}: {len(found)} of {len(pairs)} images have a mask")
        print(f"the official archives have {benchmark.count}")
    for stem, name in found:
        yield stem, images.read(name), masks.read(truths[stem])


def _read_cub(images: Path, masks: Path) -> Iterator[tuple[str, bytes, bytes]]:
    """Yield CUB's 1,000 test images for unsupervised segmentation (Chen et al. 2019), with masks.

    The images are selected by id. A compressed tar archive has no index, so it is read
    sequentially.
    """
    wanted = {int(i) for i in (files("lrtl.datasets") / "data/cub_test.txt").read_text().split()}
    listed = dict(_members(images, "CUB_200_2011/images.txt")).values()
    lines = [line.split() for text in listed for line in text.decode().splitlines()]
    names = {name.removesuffix(".jpg") for number, name in lines if int(number) in wanted}
    truths = dict(_members(masks, "segmentations/"))
    for path, data in _members(images, "CUB_200_2011/images/"):
        name = path.removeprefix("CUB_200_2011/images/").removesuffix(".jpg")
        if name in names:
            if (mask := truths.get(f"segmentations/{name}.png")) is None:
                raise ValueError(f"{masks} has no mask of {name}; use the official archive")
            yield name.replace("/", "__"), data, mask


def _members(path: Path, start: str) -> Iterator[tuple[str, bytes]]:
    """Yield the name and content of each regular file under the prefix `start` in a tar archive."""
    try:
        with tarfile.open(path) as archive:
            for member in archive:
                if member.isfile() and member.name.startswith(start):
                    if member.size > LARGEST_MEMBER:
                        raise ValueError(f"{member.name} would unpack to {member.size} bytes")
                    yield member.name, cast(IO[bytes], archive.extractfile(member)).read()
    except (tarfile.TarError, zlib.error, EOFError, OSError) as error:
        remedy = "delete it and fetch it again"
        raise ValueError(f"{path} is not a complete tar archive ({error}); {remedy}") from error


def _square(pixels: np.ndarray) -> np.ndarray:
    """Crop the central square of an image."""
    height, width = pixels.shape[:2]
    side = min(height, width)
    top, left = round((height - side) / 2), round((width - side) / 2)
    return pixels[top : top + side, left : left + side]
