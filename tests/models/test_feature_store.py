"""Stored features: their values, resuming, and the decoder that is trained on them."""

from dataclasses import replace

import numpy as np
import pytest
import torch
import zarr

from lrtl.commands.components import write_components
from lrtl.commands.show import show
from lrtl.files.images import read_image
from lrtl.inference.runs import WEIGHTS
from lrtl.masks.foreground import select_foreground
from lrtl.models import dino_decoder
from lrtl.models.components import ComponentStore
from lrtl.models.dino import load_dino
from lrtl.models.feature_store import FeatureStore, write_features
from lrtl.models.inputs import network_input
from lrtl.motion.store import FlowStore
from lrtl.settings.stages import NetworkConfig
from lrtl.train.samples import Motion, Quads
from lrtl.train.segmenter import train, train_segmenter
from tests.conftest import assert_same_bytes, merge_config, write_exact_flow, write_labels
from tests.small import LOSSES, SAMPLES, TRAINING

FLOW_ONLY = replace(LOSSES, trajectory_weight=0.0, smoothness_weight=0.0)


@pytest.fixture
def network(tiny_dinov2):
    return NetworkConfig("dino_decoder", 4, 3, (32, 48), "area", "paper", tiny_dinov2)


@pytest.fixture
def stored(short, network, tmp_path):
    write_features(short.folder, tmp_path / "f.zarr", network.backbone_weights, network.frame_size)
    return tmp_path / "f.zarr"


@pytest.fixture
def motion(short, network, stored, tmp_path):
    write_exact_flow("comet", tmp_path / "flow.zarr", len(short.frames))
    return Motion.load(
        short, FlowStore.open(tmp_path / "flow.zarr"), None, network, features=stored
    )


def test_zarr_reads_the_tokens_of_the_backbone(short, network, stored):
    frame = network_input([short.frame(3)], (56, 84), "area")
    expected = load_dino("dinov2_vits14", network.backbone_weights, 14).tokens(frame)[0]
    tokens = zarr.open_group(stored, mode="r")["tokens"]
    assert tokens.shape == (6, 4, 6, 16)
    found = tokens[3] * tokens.attrs["scale_factor"]
    np.testing.assert_allclose(found, expected.permute(1, 2, 0), atol=0.2)
    assert found.std() > 0.2


def test_an_interrupted_store_resumes(short, network, stored, tmp_path, monkeypatch):
    written, write = [], FeatureStore.write

    def interrupt_once(store, frame, *arrays):
        written.append(frame)
        if len(written) == 4:
            raise KeyboardInterrupt
        write(store, frame, *arrays)

    monkeypatch.setattr(FeatureStore, "write", interrupt_once)
    arguments = short.folder, tmp_path / "cut.zarr", network.backbone_weights, network.frame_size
    with pytest.raises(KeyboardInterrupt):
        write_features(*arguments)
    write_features(*arguments)
    assert written == [0, 1, 2, 3, 3, 4, 5]
    assert_same_bytes(stored, tmp_path / "cut.zarr")


def test_features_of_other_frames_sizes_or_weights_are_refused(short, comet, network, stored):
    larger = replace(network, input_size=(48, 48))
    other = replace(network, backbone_weights=stored / "zarr.json")
    for wrong in ((comet, network), (short, larger), (short, other)):
        with pytest.raises(ValueError, match=stored.name):
            FeatureStore.open_for(stored, *wrong)


def test_tokens_are_mirrored_with_their_frame(motion):
    plain, mirrored = (
        Quads([motion], replace(SAMPLES, flip=flip), FLOW_ONLY).batch(0, 0) for flip in (0, 1)
    )
    for name in ("frames", "tokens"):
        assert np.array_equal(mirrored[name], plain[name][..., ::-1])


def test_stored_and_computed_features_give_the_same_components(
    short, network, stored, motion, tmp_path, monkeypatch
):
    def components(name, **options):
        out = tmp_path / name
        write_components(weights, short.folder, out, network.backbone_weights, **options)
        return ComponentStore.open(out).read_frames(range(6))

    weights = tmp_path / "run" / WEIGHTS
    with monkeypatch.context() as patch:
        patch.delattr(dino_decoder, "load_dino")  # stored features need no backbone
        train([motion], SAMPLES, network, FLOW_ONLY, TRAINING, 0, weights.parent)
        from_store = components("stored", features=stored)
    assert from_store.shape == (6, 3, 16, 24)
    np.testing.assert_allclose(components("computed"), from_store, atol=5e-3)
    assert not np.array_equal(components("adapted", flow=motion.flow.path, adapt=2), from_store)


def test_the_decoder_depends_on_colours_and_tokens(network, motion):
    model = dino_decoder.DinoDecoder(network).eval()
    colours, tokens = (torch.tensor(part)[None] for part in motion.frames.read(0))
    logits = model(colours, tokens)
    assert not torch.equal(model(255 - colours, tokens), logits)
    assert not torch.equal(model(colours, -tokens), logits)


def test_training_without_features_names_the_flag(short, network, tmp_path):
    with pytest.raises(ValueError, match="--features"):
        train_segmenter([short.folder], [], tmp_path, 0, SAMPLES, network, FLOW_ONLY, TRAINING)


def test_upsampling_equals_its_definition():
    rng = np.random.default_rng(0)
    values, guide = rng.normal(size=(2, 3, 4)), rng.normal(size=(5, 12, 16))
    means, expected = guide.reshape(5, 3, 4, 4, 4).mean((2, 4)), np.zeros((2, 12, 16))
    for y, x in np.ndindex(12, 16):
        rows, columns = np.mgrid[-1:2, -1:2].reshape(2, 9) + np.array([[y // 4], [x // 4]])
        distances = ((4 * rows + 1.5 - y) ** 2 + (4 * columns + 1.5 - x) ** 2) / 16
        cells = np.s_[:, rows.clip(0, 2), columns.clip(0, 3)]
        weights = np.exp(-((means[cells].T - guide[:, y, x]) ** 2).sum(1) - 0.7 * distances)
        expected[:, y, x] = np.average(values[cells], 1, weights)
    inputs = map(torch.tensor, (values[None], guide[None], np.float64(0.7)))
    np.testing.assert_allclose(dino_decoder.bilateral_upsample(*inputs)[0], expected)


def test_features_veto_a_proposed_component_that_looks_like_background(short, tmp_path):
    labels, about = np.zeros((6, 16, 24), int), {"content": short.content}
    labels[:, 4:12, 4:12], labels[:, 4:12, 12:20] = 1, 2
    components = write_labels(tmp_path / "components", short.frames, labels, about)
    proposals = write_labels(tmp_path / "proposals", short.frames, labels > 0)
    store, is_object = FeatureStore.build(tmp_path / "f", (6, 4, 6, 2), about), labels[0] == 2
    for t in range(6):
        store.write(t, np.zeros((3, 32, 48)), np.int8([is_object, ~is_object])[:, ::4, ::4])
    store.finish()
    for features, expected in ((None, labels > 0), (store.path, labels == 2)):
        config = merge_config(affinity="proposals", proposals=proposals.path, features=features)
        assert np.array_equal(select_foreground(components, short, None, 1, config) > 0.5, expected)


def test_features_have_a_picture(stored, tmp_path):
    assert read_image(show(stored, tmp_path / "sheet.png")).std() > 10
