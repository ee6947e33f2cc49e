"""MOVi-F (Greff et al., "Kubric", CVPR 2022) and its stand-in: videos of rigid objects.

MOVi-F is read from its published TFRecords, without TensorFlow, or from a folder of exported
videos. Traps: depth is 16 bit over a range of its own; at 256 and 128 px, depth and segmentation
are samples of the 512 px render beside the pixels' centres, while colours are averages around them.
"""

import logging
import zlib
from dataclasses import asdict
from io import BytesIO
from pathlib import Path
from zipfile import BadZipFile

import numpy as np

from lrtl.exact import movi_mini
from lrtl.exact.tfrecord import parse_example, read_records
from lrtl.exact.trajectories import RigidVideo
from lrtl.files.archive import Archive
from lrtl.files.images import UNREADABLE, open_image
from lrtl.files.whole import whole_file
from lrtl.settings.methods import RIGID

RENDERED = 512  # px, the side MOVi-F was rendered at
MAX_FRAMES = 256  # of a video in a record, whose frames are all held in memory; MOVi-F has 24
logger = logging.getLogger(__name__)

REMEDY = (
    "copy some files of gs://kubric-public/tfds/movi_f/{128x128,256x256,512x512}/1.0.0/ to a "
    "folder and set movi_source to it; the public bucket refuses anonymous access at times, then "
    "export videos elsewhere as NAME.npz with the fields of lrtl.exact.trajectories.RigidVideo"
)
FLOATS = {
    "metadata/depth_range": (2,),
    "camera/focal_length": (),
    "camera/sensor_width": (),
    "camera/positions": (-1, 3),
    "camera/quaternions": (-1, 4),
    "instances/positions": (-1, 3),
    "instances/quaternions": (-1, 4),
}
BYTES = ("metadata/video_name", "video", "segmentations", "depth")


def write_exact_video(dataset: str, index: int, out: Path, source: Path | None = None) -> None:
    """Render or read a video of rigid objects.

    Args:
        dataset: movi_mini or movi.
        index: for movi_mini, the seed of the video; for movi, its index in `source`.
        out: the .npz file to write.
        source: for movi, a folder of MOVi-F's TFRecords or of exported videos.
    """
    if dataset not in RIGID:
        raise ValueError(f"unknown dataset {dataset!r}; one of {', '.join(RIGID)}")
    video = movi_mini.render(index) if dataset == "movi_mini" else find_video(source, index)
    write_video(video, out)


def write_video(video: RigidVideo, path: Path) -> None:
    """Write a video as compressed .npz, an array for each field."""
    with whole_file(path) as temporary:
        np.savez_compressed(temporary, **asdict(video))


def read_video(path: Path) -> RigidVideo:
    """Read a video from .npz.

    Raises:
        ValueError: the file is no such archive, or a field is missing or of another shape.
    """
    try:
        Archive(path)  # checks the sizes that its members unpack to
        with np.load(path, allow_pickle=False) as fields:
            values = {name: fields[name] for name in fields}
        scalars = {name: value.item() for name, value in values.items() if value.ndim == 0}
        return _checked(RigidVideo(**values | scalars))
    except (OSError, ValueError, TypeError, BadZipFile, zlib.error) as error:
        raise ValueError(f"{path} holds no video of rigid objects ({error})") from error


def find_video(source: Path | None, index: int) -> RigidVideo:
    """Video `index` of a folder of TFRecords or of .npz files, by name of file, then by place.

    Raises:
        ValueError: no folder, no such files or not that many videos; says where to get them.
    """
    if source is None or not Path(source).is_dir():
        raise ValueError(f"MOVi-F's folder is {source}; {REMEDY}")
    exported = sorted(Path(source).glob("*.npz"))
    files = sorted(path for path in Path(source).iterdir() if ".tfrecord" in path.name)
    if index < len(exported):
        return read_video(exported[index])
    if all(any(f"-{split}." in path.name for path in files) for split in ("train", "validation")):
        logger.warning(
            "%s holds two splits, and the training videos come first; "
            "to use the validation split, give a folder with its files alone",
            source,
        )
    left = index - len(exported)
    for path in files:
        for record in read_records(path):
            if left == 0:
                logger.info("Video %d is from %s", index, path.name)
                return parse_video(record, f"{path}")
            left -= 1
    raise ValueError(f"{source} has {index - left} videos, number {index} is asked for; {REMEDY}")


def parse_video(record: bytes, where: str) -> RigidVideo:
    """Parse a tf.train.Example in the schema of tensorflow_datasets' movi_f 1.0.0.

    Raises:
        ValueError: it is malformed, or has another schema; the message begins with `where`.
    """
    try:
        return _as_video(parse_example(record, {*FLOATS, *BYTES}))
    except (*UNREADABLE, ValueError, IndexError) as error:
        problem = f"a record is not a video of MOVi-F ({error})"
        raise ValueError(f"{where}: {problem}; use the official files") from error


def _as_video(features: dict[str, list[bytes]]) -> RigidVideo:
    missing = sorted({*FLOATS, *BYTES} - features.keys())
    if missing:
        raise ValueError(f"it has no feature {missing[0]}")
    floats = {
        name: np.frombuffer(b"".join(features[name]), "<f4").reshape(shape)
        for name, shape in FLOATS.items()
    }
    images = {name: _decode(features[name]) for name in BYTES[1:]}
    frames, _, width = images["depth"].shape
    low, high = floats["metadata/depth_range"].astype(np.float64)
    return _checked(
        RigidVideo(
            name=features["metadata/video_name"][0].decode(),
            video=images["video"],
            segmentations=images["segmentations"],
            depth=(images["depth"] / 65535 * (high - low) + low).astype(np.float32),
            focal_length=float(floats["camera/focal_length"]),
            sensor_width=float(floats["camera/sensor_width"]),
            camera_positions=floats["camera/positions"],
            camera_quaternions=floats["camera/quaternions"],
            positions=floats["instances/positions"].reshape(-1, frames, 3),
            quaternions=floats["instances/quaternions"].reshape(-1, frames, 4),
            offset=sampling_offset(width),
        )
    )


def sampling_offset(width: int) -> float:
    """Px from a pixel's centre to the sample of the 512 px render it took its depth from."""
    step = RENDERED // width
    return ((step - 1) // 2 + 0.5) / step - 0.5


def _checked(video: RigidVideo) -> RigidVideo:
    """The video; ValueError unless the shapes of its fields and the instances' ids agree."""
    frames, height, width = video.depth.shape
    instances = len(video.positions)
    expected = {
        "video": (frames, height, width, 3),
        "segmentations": (frames, height, width),
        "camera_positions": (frames, 3),
        "camera_quaternions": (frames, 4),
        "positions": (instances, frames, 3),
        "quaternions": (instances, frames, 4),
    }
    for name, shape in expected.items():
        if getattr(video, name).shape != shape:
            raise ValueError(f"{name} is {getattr(video, name).shape}, expected {shape}")
    if video.segmentations.max() > instances:
        raise ValueError(f"id {video.segmentations.max()} of {instances} instances, ids from 1")
    return video


def _decode(files: list[bytes]) -> np.ndarray:
    """Decode the frames of one feature, after checking their number and the size of each."""
    if len(files) > MAX_FRAMES:
        raise ValueError(f"it has {len(files)} frames")
    frames = []
    for data in files:
        with open_image(BytesIO(data), "a frame") as image:
            if max(image.size) > RENDERED:
                raise ValueError(f"a frame is {image.width} x {image.height} px")
            frames.append(np.array(image))
    return np.stack(frames)
