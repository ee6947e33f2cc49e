"""Augmented views: their labels follow their pictures, and a decoder is trained on them."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.files.images import encode_jpeg, write_mask
from lrtl.models.feature_store import write_features
from lrtl.settings.stages import NetworkConfig
from lrtl.train import segmenter, views
from tests.conftest import write_exact_flow
from tests.small import LOSSES, SAMPLES, TRAINING

MASK = np.zeros((90, 160), bool)
MASK[20:50, 30:70] = True
PICTURE = np.repeat(np.uint8(250) * MASK[..., None], 3, 2)


@pytest.fixture
def network(tiny_dinov2):
    return NetworkConfig("dino_decoder", 4, 4, (32, 48), "area", "paper", tiny_dinov2)


@pytest.mark.parametrize("aspect", [0.5, 2.0])
def test_crops_range_from_close_ups_to_distant_views(aspect):
    image = np.dstack([PICTURE, PICTURE[..., 0]])
    crops = [views.crop(np.random.default_rng(seed), image, aspect) for seed in range(60)]
    assert all(one.shape[0] / one.shape[1] == pytest.approx(aspect, rel=0.1) for one in crops)
    assert max((one[..., 3] > 0).mean() for one in crops) > 5 * MASK.mean()
    assert max(one.size for one in crops) > 4 * image.size
    assert views.crop(np.random.default_rng(2), 0 * image, aspect).size  # without a foreground


@pytest.mark.parametrize("upright", [0.0, 1.0])
def test_labels_lie_on_the_object(network, tmp_path, monkeypatch, upright):
    monkeypatch.setattr(views, "UPRIGHT", upright)
    monkeypatch.setattr(views, "DIM", 0.0)
    frames = [(name, encode_jpeg(PICTURE)) for name in "ab"]
    write_sequence(tmp_path / "video", "own", "video", frames, [], {})
    for name in "ab":
        write_mask(tmp_path / f"masks/{name}.png", MASK)
    video = Sequence.open(tmp_path / "video")
    batch = views.Views([video], [[tmp_path / "masks"]], network, 0).batch(0, 0)
    assert batch["view_keys"].shape == (views.VIEWS_PER_STEP, 16, 4, 6)
    brightness = batch["view_frames"].reshape(-1, 3, 16, 2, 24, 2).mean((1, 3, 5))
    assert np.corrcoef(brightness.ravel(), batch["view_targets"].ravel())[0, 1] > 0.95


@pytest.mark.long
def test_views_add_their_loss_to_that_of_motion(short, network, tmp_path, monkeypatch):
    monkeypatch.setattr(segmenter, "stop_at_sigterm", lambda: None)
    flow, features, masks = (tmp_path / name for name in ("flow.zarr", "features.zarr", "masks"))
    write_exact_flow("comet", flow, len(short.frames))
    write_features(short.folder, features, network.backbone_weights, network.frame_size)
    for t, name in enumerate(short.frames):
        write_mask(masks / f"{name}.png", short.mask(t) > 0)
    losses = replace(LOSSES, trajectory_weight=0.0, smoothness_weight=0.0, target_weight=2.0)
    stages = replace(SAMPLES, augment=True), network, losses, replace(TRAINING, learning_rate=0.05)
    given = [short.folder], [flow], tmp_path / "run", 0, *stages
    with pytest.raises(ValueError, match="--targets"):
        segmenter.train_segmenter(*given, features=[features])
    segmenter.train_segmenter(*given, features=[features], targets=[masks])
    terms = pd.read_csv(tmp_path / "run/metrics.csv")
    expected = losses.flow_weight * terms["flow"] + 2 * (terms["target"] + terms["views"])
    np.testing.assert_allclose(terms["loss"], expected, atol=0.01)
    assert terms["views"].iloc[-1] < terms["views"].iloc[0]
