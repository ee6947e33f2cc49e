"""Features of which only some patches are encoded in each frame."""

import cv2
import numpy as np
import pytest
import torch

from lrtl.models import dino, feature_encoder, feature_store
from lrtl.models.feature_encoder import FeatureEncoder
from lrtl.models.feature_schedule import PatchSchedule
from lrtl.models.feature_store import FeatureStore, write_features
from lrtl.models.feature_updates import UpdatingEncoder
from lrtl.settings.stages import PATCH
from tests.conftest import assert_same_bytes

ROWS, COLUMNS = 12, 20
PATCHES = np.arange(ROWS * COLUMNS).reshape(ROWS, COLUMNS)
EVEN = np.ones(PATCHES.size, np.float32)


def texture(seed):
    noise = np.random.default_rng(seed).random((ROWS, COLUMNS, 3), np.float32)
    return 255 * cv2.resize(noise, None, fx=PATCH, fy=PATCH, interpolation=cv2.INTER_CUBIC)


def batch(frame):
    return torch.from_numpy(frame.clip(0, 255)).permute(2, 0, 1)[None]


@pytest.fixture
def encoder(monkeypatch):
    """A random backbone of three blocks, so that later blocks depend on earlier attention."""
    small = dino.Architecture(16, 2, 3, "", PATCH, 4 * PATCH)
    monkeypatch.setitem(dino.ARCHITECTURES, "dinov2_vits14", small)
    monkeypatch.setattr(feature_encoder, "INT8_STEP", 0.03)
    monkeypatch.setattr("lrtl.machine.precision.has_fast_bfloat16", lambda: False)
    torch.manual_seed(0)
    encoder = FeatureEncoder(None)
    encoder.dino = dino.DinoKeys("dinov2_vits14", PATCH)
    return encoder


def assert_alike(found, expected):
    assert expected.keys.float().std() > 5
    for name in ("colours", "tokens", "keys"):
        one, other = (getattr(features, name).float() for features in (found, expected))
        torch.testing.assert_close(one, other, atol=1, rtol=0)
    torch.testing.assert_close(found.attention, expected.attention, atol=0.01, rtol=0)


def test_the_first_frame_a_repeated_one_and_one_after_a_cut_equal_the_backbone(encoder):
    encode = UpdatingEncoder(encoder, 0.1)
    for frame in map(batch, (texture(0), texture(0), texture(1), texture(1))):
        assert_alike(encode(frame), encoder(frame))


def test_features_follow_a_pan(encoder):
    """The backbone has no position embedding here, and the frame wraps around."""
    encode = UpdatingEncoder(encoder, 0.1)
    encode(batch(texture(0)))
    frame = batch(np.roll(texture(0), PATCH, 1))
    found, expected = (one.keys[..., 2:-2].float() for one in (encode(frame), encoder(frame)))
    assert torch.cosine_similarity(found, expected).min() > 0.99


def test_slow_motion_adds_up():
    schedule, origins = PatchSchedule(0.01), PATCHES.ravel()
    schedule.start(texture(0))
    for t in range(1, 8):  # 2 px a frame, and one patch in all
        sources, chosen = schedule.step(np.roll(texture(0), 2 * t, 1), 0.1 * EVEN)
        origins = origins[sources]
        assert len(chosen) == 2
    assert np.mean(origins.reshape(PATCHES.shape)[:, 1:] == PATCHES[:, :-1]) > 0.9


def test_a_moving_object_is_encoded_whatever_the_fraction():
    def frame(column):
        image = texture(0)
        image[4 * PATCH : 7 * PATCH, column : column + 3 * PATCH] = texture(1)[: 3 * PATCH, :42]
        return image

    schedule, attention = PatchSchedule(0.01), np.full(PATCHES.shape, 0.5, np.float32)
    attention[4:7, 5:8] = 8
    schedule.start(frame(5 * PATCH))
    _, chosen = schedule.step(frame(5 * PATCH + 7), attention.ravel())
    assert np.isin(PATCHES[4:7, 5:9], chosen).all() and len(chosen) < PATCHES.size / 4


@pytest.mark.long
def test_a_resumed_store_has_the_same_features(short, tiny_dinov2, tmp_path, monkeypatch):
    monkeypatch.setattr(feature_store, "SPAN", 3)
    arguments, written, write = (tiny_dinov2, (56, 84), 0.2), [], FeatureStore.write
    write_features(short.folder, tmp_path / "whole.zarr", *arguments)

    def interrupt_once(store, frame, *arrays):
        written.append(frame)
        if len(written) == 6:
            raise KeyboardInterrupt
        write(store, frame, *arrays)

    monkeypatch.setattr(FeatureStore, "write", interrupt_once)
    with pytest.raises(KeyboardInterrupt):
        write_features(short.folder, tmp_path / "cut.zarr", *arguments)
    write_features(short.folder, tmp_path / "cut.zarr", *arguments)
    assert written == [0, 1, 2, 3, 4, 5, 3, 4, 5]
    assert_same_bytes(tmp_path / "whole.zarr", tmp_path / "cut.zarr")
    assert FeatureStore.open(tmp_path / "cut.zarr").attributes["encoded_fraction"] == 0.2
