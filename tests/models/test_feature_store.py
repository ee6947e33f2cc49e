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
from lrtl.inference.sequences import read_window
from lrtl.masks.foreground import select_foreground
from lrtl.models import dino_decoder, feature_encoder
from lrtl.models.clusters import StoredClusters
from lrtl.models.components import ComponentStore
from lrtl.models.dino import load_dino
from lrtl.models.feature_store import FeatureStore, write_features
from lrtl.models.inputs import network_input
from lrtl.motion.store import FlowStore
from lrtl.postprocess.probe import Probe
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


def test_the_probe_reads_every_frame_as_it_would_compute_it(short, network, request, monkeypatch):
    monkeypatch.setattr(feature_encoder, "INT8_STEP", 0.01)  # the random backbone has small keys
    monkeypatch.setattr("lrtl.machine.precision.has_fast_bfloat16", lambda: False)
    stored = request.getfixturevalue("stored")
    monkeypatch.setattr("lrtl.postprocess.probe.with_aspect", lambda *_: network.frame_size)
    config = merge_config(refinement="probe", refinement_weights=network.backbone_weights)
    computed = Probe(config).encode(0, short.frame(1))
    read = Probe(replace(config, features=stored)).encode(1, None)
    assert (read.keys * computed.keys).sum(2).min() > 0.99
    np.testing.assert_allclose(read.attention.exp(), 4 * 6 * computed.attention.exp(), rtol=1e-4)


def test_attention_in_blocks_equals_torch():
    shape = (3, 2, feature_encoder.QUERY_BLOCK + 7, 3, 8)
    inputs = torch.randn(shape, generator=torch.Generator().manual_seed(0)).transpose(2, 3)
    expected = torch.nn.functional.scaled_dot_product_attention(*inputs)
    torch.testing.assert_close(feature_encoder.attend_in_blocks(*inputs), expected)


def test_a_store_that_goes_on_in_another_precision_is_begun_again(
    short, network, tmp_path, monkeypatch
):
    write = FeatureStore.write

    def interrupt(store, frame, *arrays):
        write(store, frame, *arrays)
        raise KeyboardInterrupt

    def encode(name, is_fast):
        monkeypatch.setattr("lrtl.machine.precision.has_fast_bfloat16", lambda: is_fast)
        write_features(short.folder, tmp_path / name, network.backbone_weights, network.frame_size)
        return tmp_path / name

    monkeypatch.setattr(feature_encoder, "INT8_STEP", 0.01)
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(FeatureStore, "write", interrupt)
        encode("cut.zarr", is_fast=True)
    assert_same_bytes(encode("cut.zarr", is_fast=False), encode("whole.zarr", is_fast=False))
    assert FeatureStore.open(tmp_path / "cut.zarr").attributes["precision"] == "float32"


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


def test_keys_are_mirrored_with_their_frame(motion):
    plain, mirrored = (
        Quads([motion], replace(SAMPLES, flip=flip), FLOW_ONLY).batch(0, 0) for flip in (0, 1)
    )
    for name in ("frames", "keys"):
        assert np.array_equal(mirrored[name], plain[name][..., ::-1])


@pytest.mark.long
def test_stored_and_computed_features_give_the_same_components(
    short, network, stored, motion, tmp_path, monkeypatch
):
    def components(name, **options):
        out = tmp_path / name
        write_components(weights, short.folder, out, network.backbone_weights, **options)
        return ComponentStore.open(out).read_frames(range(6))

    weights, larger = tmp_path / "run" / WEIGHTS, tmp_path / "larger.zarr"
    write_features(short.folder, larger, network.backbone_weights, (84, 112))
    with monkeypatch.context() as patch:
        patch.delattr(feature_encoder, "load_dino")  # stored features need no backbone
        train([motion], SAMPLES, network, FLOW_ONLY, TRAINING, 0, weights.parent)
        from_store = components("stored", features=larger)
    assert from_store.shape == (6, 3, 24, 32)
    with pytest.raises(ValueError, match=r"height 56, .* needs 84"):
        components("small", features=stored)
    np.testing.assert_allclose(components("computed"), from_store, atol=5e-3)
    adapted = components("adapted", flow=motion.flow.path, adapt=2, features=larger)
    assert not np.array_equal(adapted, from_store)


def test_the_decoder_depends_on_colours_and_keys(network, motion):
    model = dino_decoder.DinoDecoder(network).eval()
    colours, keys = (torch.tensor(part)[None] for part in motion.frames.read(0, "colours", "keys"))
    logits = model(colours, keys)
    assert not torch.equal(model(255 - colours, keys), logits)
    assert not torch.equal(model(colours, -keys), logits)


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


@pytest.fixture
def select(short, tmp_path):
    def foreground(labels, moving, salient, affinity):
        components = write_labels(tmp_path / "components", short.frames, labels)
        proposals = write_labels(tmp_path / "proposals", short.frames, moving)
        store = FeatureStore.build(tmp_path / "f", (6, 4, 6, 2), {})
        for t, attention in enumerate(0.5 + salient[:, None, ::4, ::4]):
            store.write(t, np.zeros((3, 32, 48)), *np.zeros((2, 2, 4, 6)), attention)
        store.finish()
        config = merge_config(affinity=affinity, proposals=proposals.path, features=store.path)
        return select_foreground(components, short, None, 1, config)(range(6)).numpy() > 0.5

    return foreground


@pytest.mark.long
@pytest.mark.parametrize(
    ("affinity", "moving", "salient", "expected"),
    [
        ("gap_proposals", [1, 2], [2], [2]),
        ("gap_proposals", [1], [1, 2], [1]),
        ("proposals", [1, 2], [1, 2], [1, 2]),
        ("proposals", [1, 2], [2], [2]),  # an object and its wake
        ("proposals", [1], [1, 2], [1]),  # a passing and a parked car
        ("proposals", [1], [2], [1]),  # motion wins if the cues disagree
        ("attention", [1], [2], [2]),
    ],
)
def test_attention_helps_to_choose_components(select, affinity, moving, salient, expected):
    labels = np.zeros((6, 16, 24), int)
    labels[:, 4:12, 4:12], labels[:, 4:12, 12:20] = 1, 2
    found = select(labels, np.isin(labels, moving), np.isin(labels, salient), affinity)
    assert np.array_equal(found, np.isin(labels, expected))


@pytest.mark.long
def test_a_large_object_without_attention_outvotes_a_small_salient_one(select):
    labels = np.zeros((6, 16, 24), int)
    labels[:, 4:12, 4:16], labels[:, 4:8, 16:20] = 1, 2
    assert select(labels, labels > 0, labels == 2, "gap_proposals")[labels == 1].all()


@pytest.mark.long
def test_stored_keys_are_clustered_and_merged_as_in_the_paper(short, network, tmp_path):
    """Two kinds of background are alike, and so are two parts of an object."""
    labels = np.zeros((4, 6), int)
    labels[2:], labels[1:3, 1:3], labels[1:3, 3:5] = 1, 2, 3
    keys = np.int8([[90, 30, 0, 0], [90, 0, 0, 0], [0, 0, 90, 30], [0, 0, 90, 0]])[labels]
    store = FeatureStore.build(tmp_path / "f", (6, 4, 6, 4), {})
    for t in range(6):
        store.write(t, np.zeros((3, 32, 48)), *[keys.transpose(2, 0, 1)] * 2, np.ones((1, 4, 6)))
    store.finish()
    store = FeatureStore.open(store.path)
    model = StoredClusters(replace(network, network="kmeans_dinov2", components=4))
    logits = model(*(torch.tensor(part)[None] for part in store.read(0, "colours", "keys")))
    clusters = logits.argmax(1)[:, 2::4, 2::4].repeat(6, 1, 1).numpy()
    assert len({*zip(clusters[0].ravel(), labels.ravel(), strict=True)}) == 4
    large = clusters.repeat(4, 1).repeat(4, 2)
    components = write_labels(tmp_path / "components", short.frames, large)
    paper = {"affinity": "dinov2", "grouping": "normalised_cut", "decision": "frame"}
    select = select_foreground(
        components, short, None, 1, merge_config(**paper, features=store.path)
    )
    assert np.array_equal(select(range(6))[3, ::4, ::4] > 0.5, labels > 1)


@pytest.mark.long
def test_a_static_region_is_left_out_only_while_another_moves(select):
    labels = np.zeros((6, 16, 24), int)
    labels[:, 4:12, 4:12] = labels[:, 4:12, 16:20] = 1
    moving = labels > 0
    moving[2:, :, 16:], moving[4:] = False, False
    moving[5, 8, 8] = True  # noise while both rest
    found = select(labels, moving, labels > 0, "proposals")
    assert np.array_equal(found[:4], moving[:4])
    assert np.array_equal(found[4:], labels[4:])


@pytest.mark.long
def test_merging_refuses_missing_features_and_those_of_other_frames(comet, stored, tmp_path):
    labels = np.ones((len(comet.frames), 16, 24), int)
    components = write_labels(tmp_path / "components", comet.frames, labels)
    for features, message in ((None, "--features"), (stored, stored.name)):
        config = merge_config(affinity="attention", features=features)
        with pytest.raises(ValueError, match=message):
            read_window(components, comet, None, 1, config)


def test_features_have_a_picture(stored, tmp_path):
    assert read_image(show(stored, tmp_path / "sheet.png")).std() > 10


def test_only_faint_logits_are_sharpened_and_noise_stays_faint():
    logits = torch.tensor([0.01, 2.0, 7.0])[:, None, None, None] * torch.eye(4)[None, :, None]
    assert dino_decoder.sharpen(logits, 4.0).amax((1, 2, 3)) == pytest.approx([0.04, 4, 7])


def test_a_decoder_sharpens_only_at_inference_and_only_if_its_settings_say_so(network):
    torch.manual_seed(0)
    inputs = 255 * torch.rand(2, 3, *network.frame_size)
    plain, sharp = (dino_decoder.DinoDecoder(replace(network, logit_range=r)) for r in (0.0, 99.0))
    sharp.load_state_dict(plain.state_dict())
    torch.testing.assert_close(sharp(inputs), plain(inputs))
    torch.testing.assert_close(sharp.eval()(inputs), 4 * plain.eval()(inputs))
