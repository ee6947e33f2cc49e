"""MOVi-F's TFRecords, made by hand in the official schema, and exported videos."""

import struct
from dataclasses import asdict, replace

import cv2
import google_crc32c
import numpy as np
import pytest

from lrtl.exact.movi import (
    FLOATS,
    find_video,
    parse_video,
    read_video,
    write_exact_video,
    write_video,
)
from lrtl.exact.movi_mini import SIDE, render
from lrtl.exact.tfrecord import read_records
from lrtl.exact.trajectories import trajectories
from lrtl.files.limits import TooLarge

PIXELS = np.arange(0, SIDE * SIDE, 7)


@pytest.fixture(scope="module")
def video():
    return render(1)


def varint(value):
    data = b""
    while value > 127:
        data, value = data + bytes([value & 127 | 128]), value >> 7
    return data + bytes([value])


def message(number, data):
    return varint(number << 3 | 2) + varint(len(data)) + data


def feature(values, packed=True):
    """A tf.train.Feature of a list of bytes, or an array of floats or integers."""
    if isinstance(values, list):
        return message(1, b"".join(message(1, value) for value in values))
    if values.dtype.kind == "f":
        floats = values.astype("<f4").tobytes()
        if packed:
            return message(2, message(1, floats))
        cut = [floats[i : i + 4] for i in range(0, len(floats), 4)]
        return message(2, b"".join(varint(1 << 3 | 5) + value for value in cut))
    return message(3, message(1, b"".join(varint(int(v)) for v in values.ravel())))


def png(image):
    return cv2.imencode(".png", image)[1].tobytes()


def example(video, packed=True, step=1):
    """The example of a video; with `step`, a smaller one as MOVi-F makes them."""
    offset = (step - 1) // 2
    cut = np.s_[:, offset::step, offset::step]
    depth, side = video.depth[cut], SIDE // step
    low, high = depth.min(), depth.max()
    levels = np.round((depth - low) / (high - low) * 65535).astype(np.uint16)
    small = [cv2.resize(f, (side, side), interpolation=cv2.INTER_AREA) for f in video.video]
    tracks = [trajectories(video, t, np.arange(SIDE * SIDE)) for t in range(2)]
    moved = np.stack([at[t + 1] - at[t] for t, at in enumerate(tracks)])[:, ::-1]  # (row, column)
    moved = moved.reshape(2, 2, SIDE, SIDE)
    features = {
        "metadata/video_name": [video.name.encode()],
        "metadata/width": np.array([side]),
        "metadata/num_instances": np.array([len(video.positions)]),
        "metadata/depth_range": np.array([low, high], np.float32),
        "metadata/forward_flow_range": np.array([-20.0, 20.0]),
        "video": [png(frame[..., ::-1]) for frame in small],
        "segmentations": [png(ids) for ids in video.segmentations[cut]],
        "depth": [png(frame) for frame in levels],
        "forward_flow": np.round((moved.clip(-20, 20) + 20) / 40 * 65535).astype(np.uint16),
        "camera/focal_length": np.array([video.focal_length]),
        "camera/sensor_width": np.array([video.sensor_width]),
        "camera/positions": video.camera_positions,
        "camera/quaternions": video.camera_quaternions,
        "instances/positions": video.positions,
        "instances/quaternions": video.quaternions,
        "instances/category": np.arange(len(video.positions)),
        "background": [b"ground"],
    }
    entries = (
        message(1, message(1, name.encode()) + message(2, feature(values, packed)))
        for name, values in features.items()
    )
    return message(1, b"".join(entries))


def masked(data):
    value = google_crc32c.value(data)
    return struct.pack("<I", (((value >> 15) | (value << 17)) + 0xA282EAD8) % 2**32)


def record(data):
    length = struct.pack("<Q", len(data))
    return length + masked(length) + data + masked(data)


@pytest.mark.parametrize("packed", [True, False])
def test_a_tfrecord_gives_the_tracks_of_the_renderer(video, tmp_path, packed):
    path = tmp_path / "movi_f-validation.tfrecord-00000-of-00001"
    path.write_bytes(record(b"\n\x00") + record(example(video, packed)))
    # The place of the rendered side: MOVi-F's is 512, so that 128 px would be samples beside.
    read = replace(find_video(tmp_path, 1), offset=0.0)
    assert read.name == video.name
    np.testing.assert_array_equal(read.video, video.video)
    np.testing.assert_array_equal(read.segmentations, video.segmentations)
    np.testing.assert_allclose(read.depth, video.depth, atol=4e-4)
    for t in (0, 15):
        positions = trajectories(read, t, PIXELS)
        expected = trajectories(video, t, PIXELS)
        near = (np.abs(expected) < 2 * SIDE).all(1)
        assert np.abs(positions - expected).max(1)[near].max() < 0.05
        assert np.median(np.abs(positions - expected)) < 1e-3


def test_smaller_videos_are_sampled_beside_their_pixels(video, tmp_path, monkeypatch):
    monkeypatch.setattr("lrtl.exact.movi.RENDERED", SIDE)
    for step, offset in ((2, -0.25), (4, -0.125)):
        (tmp_path / "movi_f.tfrecord").write_bytes(record(example(video, step=step)))
        small = find_video(tmp_path, 0)
        assert small.offset == offset
        y, x = np.mgrid[: SIDE // step, : SIDE // step].reshape(2, -1)
        first = (step - 1) // 2
        expected = trajectories(video, 8, (y * step + first) * SIDE + x * step + first)
        expected = (expected + 0.5) / step - 0.5
        positions = trajectories(small, 8, np.arange(len(x)))
        near = (np.abs(expected) < SIDE).all(1)
        assert np.abs(positions - expected).max(1)[near].max() < 0.05


def test_a_folder_with_two_splits_says_which_is_read(video, tmp_path, caplog):
    caplog.set_level("INFO", "lrtl")
    for split in ("validation", "train"):
        name = f"movi_f-{split}.tfrecord-00000-of-00001"
        (tmp_path / name).write_bytes(record(example(video, step=4)))
        caplog.clear()
        find_video(tmp_path, 0)
        assert name in caplog.text and ("WARNING" in caplog.text) == (split == "train")


@pytest.mark.long
def test_exported_videos_are_the_same(video, tmp_path):
    write_video(video, tmp_path / "a.npz")
    again = asdict(find_video(tmp_path, 0))
    for name, value in asdict(video).items():
        np.testing.assert_array_equal(again[name], value, err_msg=name)
    write_exact_video("movi_mini", 1, tmp_path / "b.npz")
    assert (tmp_path / "a.npz").read_bytes() == (tmp_path / "b.npz").read_bytes()


def test_errors_say_what_to_do(video, tmp_path):
    with pytest.raises(ValueError, match=r"None.*movi_source"):
        write_exact_video("movi", 0, tmp_path / "out.npz")
    with pytest.raises(ValueError, match=r"has 0 videos, number 0 .*gs://kubric-public"):
        find_video(tmp_path, 0)
    with pytest.raises(ValueError, match="unknown dataset 'movi_e'"):
        write_exact_video("movi_e", 0, tmp_path / "out.npz")
    path = tmp_path / "movi_f.tfrecord"
    data = record(example(video))
    for broken in (data[:-9], data[:5], data[:40] + b"!" + data[41:]):
        path.write_bytes(broken)
        with pytest.raises(ValueError, match=r"movi_f\.tfrecord: record 0 "):
            list(read_records(path))
    path.write_bytes(record(b"\n\x00"))
    with pytest.raises(ValueError, match=r"movi_f.tfrecord: .*no feature camera/focal_length"):
        find_video(tmp_path, 0)
    (tmp_path / "a.npz").write_bytes(b"no archive")
    with pytest.raises(ValueError, match=r"a.npz holds no video"):
        read_video(tmp_path / "a.npz")
    write_video(video, tmp_path / "a.npz")
    (tmp_path / "a.npz").write_bytes((tmp_path / "a.npz").read_bytes()[:-99])  # a copy cut off
    with pytest.raises(ValueError, match=r"a.npz holds no video"):
        read_video(tmp_path / "a.npz")
    np.savez(tmp_path / "a.npz", **asdict(replace(video, positions=video.positions[:1])))
    with pytest.raises(ValueError, match=r"quaternions is .*expected \(1, 24, 4\)"):
        read_video(tmp_path / "a.npz")


def entry(name, values):
    return message(1, message(1, message(1, name) + message(2, feature(values))))


MALFORMED = {  # records with a valid checksum, of the kinds that fuzzing found
    "unknown wire type": b"\x0e\x00",
    "cut integer": b"\x0a\x80",
    "endless integer": b"\x80" * 10**6,
    "field past the end": b"\x0a\x7f\x00",
    "name that is not UTF-8": entry(b"\xbb", [b""]),
}


@pytest.mark.parametrize("kind", MALFORMED)
def test_malformed_records_name_their_file(tmp_path, kind):
    (tmp_path / "a.tfrecord").write_bytes(record(MALFORMED[kind]))
    with pytest.raises(ValueError, match=r"a\.tfrecord"):
        find_video(tmp_path, 0)


TINY = png(np.zeros((2, 2), np.uint8))
WRONG = {
    "floats of three bytes": {"camera/focal_length": [b"abc"]},
    "no name": {"metadata/video_name": []},
    "no frames": {"video": []},
    "too many frames": {"video": [TINY] * 257},
    "too large a frame": {"video": [png(np.zeros((1, 513), np.uint8))]},
    "chunk of 4 GB": {"video": [TINY[:33] + b"\xff\xff\xff\xf0tEXt" + TINY[41:]]},
}


@pytest.mark.parametrize("kind", WRONG)
def test_wrong_features_name_their_file(kind, monkeypatch):
    features = {name: [bytes(4 * abs(int(np.prod(shape))))] for name, shape in FLOATS.items()}
    features |= {"metadata/video_name": [b"a"], "video": [png(np.zeros((2, 2, 3), np.uint8))]}
    features |= {"segmentations": [TINY], "depth": [TINY]}
    monkeypatch.setattr("lrtl.exact.movi.parse_example", lambda *_: features)
    assert parse_video(b"", "a.tfrecord").video.shape == (1, 2, 2, 3)
    features |= WRONG[kind]
    with pytest.raises(ValueError, match=r"a\.tfrecord"):
        parse_video(b"", "a.tfrecord")


@pytest.mark.parametrize("length", [2**30 + 1, 2**64 - 1])
def test_the_stated_length_of_a_record_is_not_allocated(tmp_path, length):
    stated = struct.pack("<Q", length)
    (tmp_path / "a.tfrecord").write_bytes(stated + masked(stated))
    with pytest.raises(TooLarge, match=r"a\.tfrecord"):
        find_video(tmp_path, 0)
