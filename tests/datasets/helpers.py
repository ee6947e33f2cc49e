"""What several files of tests share."""

import zipfile

import numpy as np
from PIL import Image

from lrtl.datasets import davis, fbms59, segtrackv2
from tests.datasets.images import box, encoded, scene

LARGE_SIZE = (96, 144)


def make_archive(path, frames=3, masks=(0, 1, 2), size=(24, 32), mode="L", large=()):
    """An archive in the official layout with one sequence, `dog`, and `large` frames as 1080p."""
    truth = np.zeros(size, np.uint8)
    truth[4:12, 6:20] = 255
    if mode == "RGBA":
        truth = np.stack([truth] * 3 + [np.full(size, 255, np.uint8)], -1)
    with zipfile.ZipFile(path, "w") as archive:
        for i in range(frames):
            jpeg = encoded(np.full((24, 32, 3), 40 * i, np.uint8), "JPEG")
            archive.writestr(f"{davis.FRAMES}/dog/{i:05d}.jpg", jpeg)
        for i in large:
            noise = np.random.default_rng(i).integers(256, size=(*LARGE_SIZE, 3), dtype=np.uint8)
            archive.writestr(f"DAVIS/JPEGImages/1080p/dog/{i:05d}.jpg", encoded(noise, "JPEG"))
        for i in masks:
            archive.writestr(f"{davis.MASKS}/dog/{i:05d}.png", encoded(truth, "PNG"))
    return path


WHITE, RED, BLUE = (255, 255, 255), (255, 0, 0), (0, 0, 255)
JPEG = encoded(scene(60), "JPEG")


def colour(folder="Trainingset/cars3"):
    """A sequence with masks in colour, lossy grey ones of the same name and what is no mask."""
    sequence = folder.partition("/")[2]
    files = {f"{folder}/{sequence}_{i:04d}.jpg": JPEG for i in range(1, 20)}
    for i in (1, 10, 19):
        mask = box(2, 4, RED, WHITE)
        mask[12:18, 20:28] = BLUE if i > 1 else WHITE
        stem = f"{folder}/GroundTruth/{sequence}_{i:04d}_gt"
        files[f"{stem}.ppm"] = encoded(mask, "PPM")
        files[f"{stem}.pgm"] = encoded(box(0, 0), "PPM")
        files[f"{stem.removesuffix('_gt')}_PROB_gt.ppm"] = encoded(box(0, 0, RED), "PPM")
    files[f"{folder}/GroundTruth/{sequence}Def.dat"] = b"Ground truth definition file\n"
    return files


def grey(sequence, first, numbers, mask, stem="{}_{:02d}"):
    """A test sequence with grey masks; its frames begin at `first`."""
    folder, count = f"Testset/{sequence}", int(fbms59.PUBLISHED[sequence]["frames"])
    stems = {i: stem.format(sequence, i) for i in range(first, first + count)}
    files = {f"{folder}/{name}.jpg": JPEG for name in stems.values()}
    return files | {f"{folder}/GroundTruth/{stems[i]}.pgm": encoded(mask, "PPM") for i in numbers}


FIRST = "Trainingset/cars3/GroundTruth/cars3_0001_gt.ppm"
IDS = np.pad(np.tile(np.uint8([1, 2]).repeat(8), (16, 1)), ((4, 4), (0, 16)))


def save(path, pixels=IDS):
    path.parent.mkdir(parents=True, exist_ok=True)
    Image.fromarray(pixels).save(path)


FRAMES, MASKS = segtrackv2.FRAMES, segtrackv2.MASKS


def girl(frames=21):
    """One object: BMP frames, whose numbers are not padded, PNG masks without a folder."""
    files = {f"{FRAMES}/CSI_NY.jpg": encoded(scene(9), "JPEG"), f"{FRAMES}/girl/Thumbs.db": b"?"}
    for i in range(frames):
        files[f"{FRAMES}/girl/girl_{i + 1}.bmp"] = encoded(scene(10 * i), "BMP")
        files[f"{MASKS}/girl/girl_{i + 1}.png"] = encoded(box(2, i % 20), "PNG")
    return files
