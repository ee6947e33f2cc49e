"""From a run of random weights to masks, under every way of merging its components."""

from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest
import torch

from lrtl.commands.components import write_components
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.evaluate.metrics import jaccard
from lrtl.evaluate.score import score_sequence
from lrtl.files.images import encode_jpeg
from lrtl.inference import sequences
from lrtl.inference.components import soft_masks
from lrtl.inference.runs import load_run
from lrtl.inference.sequences import write_foreground
from lrtl.machine import threads
from lrtl.masks import foreground
from lrtl.masks.affinity import appearance_affinity, evidence, motion_affinity
from lrtl.masks.foreground import choose_alike, compare_motion, read_flows
from lrtl.masks.merge import extents, merge_components
from lrtl.models.components import ComponentStore
from lrtl.models.dino import load_dino
from lrtl.models.inputs import network_input
from lrtl.motion.flow import estimate_flow
from lrtl.motion.store import FlowStore
from lrtl.postprocess import boundaries, temporal
from lrtl.settings.methods import AFFINITIES, OUTLINES, SHIPPED, Method
from lrtl.settings.stages import FlowConfig
from lrtl.settings.steps import flow_readers
from tests.conftest import merge_config, write_exact_flow, write_labels
from tests.inference.helpers import merged
from tests.masks.helpers import parts_of_duet
from tests.recordings import DARK, WALKER, record
from tests.small import NETWORK


@pytest.fixture(autouse=True)
def _log_info(caplog):
    caplog.set_level("INFO", "lrtl")


@pytest.fixture(scope="module")
def components(untrained, short, tmp_path_factory) -> ComponentStore:
    path = tmp_path_factory.mktemp("components") / "comet.zarr"
    write_components(untrained, short.folder, path)
    return ComponentStore.open(path)


@pytest.fixture(scope="module")
def flow_of_short(tmp_path_factory) -> Path:
    path = tmp_path_factory.mktemp("flow") / "short.zarr"
    write_exact_flow("comet", path, 6)
    return path


def test_components_are_what_the_network_says(untrained, short, components):
    model, network = load_run(untrained)
    seen = network_input([short.frame(t) for t in range(6)], network.input_size, network.resize)
    with torch.inference_mode():
        soft = model(seen).softmax(1)
    assert soft.shape == (6, 3, 48, 80)
    torch.testing.assert_close(
        torch.from_numpy(components.read_frames(range(6))), soft, rtol=0, atol=1.6e-5
    )
    assert components.attributes["names"] == list(short.frames)
    size = (short.height, short.width)
    large = torch.nn.functional.interpolate(
        torch.from_numpy(components.read_frames(range(6))), size, mode="bilinear"
    )
    for t, name in enumerate(short.frames):
        np.testing.assert_array_equal(components.labels(name, size), large[t].argmax(0))
    with pytest.raises(ValueError, match=r"comet\.zarr has no frame 00006"):
        components.labels("00006", size)


@pytest.mark.long
@pytest.mark.parametrize("affinity", ["motion", "dino_vits8"])
@pytest.mark.parametrize("grouping", ["correlation_clustering", "normalised_cut"])
@pytest.mark.parametrize("decision", ["video", "frame"])
def test_masks_are_those_of_the_decisions(
    affinity, grouping, decision, components, short, flow_of_short, tiny_dino, tmp_path
):
    changes = {"affinity": affinity, "grouping": grouping, "decision": decision}
    config = merge_config(**changes, affinity_weights=tiny_dino)
    masks = merged(components, short, flow_of_short, config, tmp_path / "masks")
    soft = torch.from_numpy(components.read_frames(range(6)))
    flows = read_flows(FlowStore.open(flow_of_short), range(6), 1, NETWORK.input_size)
    compared, weights = soft, None
    if affinity == "motion" and decision == "video":  # not as published
        compared = torch.nn.functional.one_hot(soft.argmax(1), 3).permute(0, 3, 1, 2).float()
        weights = evidence(motion_affinity(compared[:5], flows), extents(compared[:5])[1])
    if affinity == "motion":
        affinities = motion_affinity(compared[:5], flows)
    else:
        dino = load_dino(affinity, tiny_dino)
        frames = network_input([short.frame(t) for t in range(6)], NETWORK.input_size, "area")
        (keys,) = dino(frames, (2,))
        affinities = appearance_affinity(soft, keys, config.affinity_floor).detach()
    shares = extents(compared[: len(affinities)])
    chosen = merge_components(affinities, *shares, grouping, decision, weights)
    large = torch.nn.functional.interpolate(soft, (short.height, short.width), mode="bilinear")
    for t in range(6):
        foreground = chosen[0 if decision == "video" else min(t, len(chosen) - 1)]
        np.testing.assert_array_equal(masks[t], large[t].numpy()[foreground].sum(0) > 0.5)


@pytest.mark.long
def test_proposals_are_a_part_of_what_they_choose(components, short, flow_of_short, tmp_path):
    """As large a one as is said; only where they choose."""
    proposed = np.zeros((2, *NETWORK.input_size), np.float32)
    proposed[1, 8:24, 10:60] = 1
    store = ComponentStore.build(tmp_path / "its.zarr", short.frames, 2, NETWORK.input_size, {})
    for frame in range(6):
        store.write(frame, proposed)
    store.finish()

    def masks(**changes):
        config = merge_config(proposals=store.path, **changes)
        return merged(components, short, flow_of_short, config, tmp_path / "masks")

    chosen = masks(affinity="proposals")
    whole = masks(affinity="proposals", proposed=1.0)
    size = (short.height, short.width)
    large = torch.nn.functional.interpolate(torch.from_numpy(proposed[None]), size, mode="bilinear")
    np.testing.assert_array_equal(whole, (large[0, 1] > 0.5).expand(6, -1, -1))
    both = masks(affinity="proposals", proposed=0.5)
    assert (whole & chosen <= both).all() and (both <= whole | chosen).all()
    assert (both != chosen).any()
    np.testing.assert_array_equal(masks(proposed=0.5), masks())


def test_the_better_side_of_two_components_is_the_best_choice_of_them(
    short, flow_of_short, tmp_path
):
    """GWM's Table 2 has the same J and oracle for K = 2."""
    noise = torch.randn(6, 2, 4, 6, generator=torch.Generator().manual_seed(0))
    soft = torch.nn.functional.interpolate(3 * noise, (48, 80), mode="bicubic").softmax(1)
    store = ComponentStore.build(tmp_path / "two.zarr", short.frames, 2, (48, 80), {})
    for frame, components in enumerate(soft.numpy()):
        store.write(frame, components)
    store.finish()
    merged(store, short, flow_of_short, merge_config(), tmp_path / "masks")
    for row in score_sequence(short.folder, tmp_path / "masks", store.path):
        assert row["J_gt_choice"] == pytest.approx(row["J_oracle"], abs=1e-3)


@pytest.mark.long
@pytest.mark.parametrize("affinity", ["motion", "proposals"])
def test_frames_that_are_read_some_at_a_time_make_the_same_masks(
    affinity, short, flow_of_short, tmp_path, monkeypatch
):
    truth = np.stack([short.mask(t) > 0 for t in range(6)])
    objects = write_labels(tmp_path / "true.zarr", short.frames, truth.astype(int))
    config = merge_config(affinity=affinity, steady=2, proposals=objects.path)
    whole = merged(objects, short, flow_of_short, config, tmp_path / "whole")
    assert all(jaccard(a > 0, b) > 0.9 for a, b in zip(whole, truth, strict=True))
    for block in (2, 5):  # the last frame, without flow, is beside another, or alone
        monkeypatch.setattr(foreground, "BLOCK", block)
        again = merged(objects, short, flow_of_short, config, tmp_path / str(block))
        np.testing.assert_array_equal(again, whole)


def test_masks_are_empty_where_no_frame_has_flow(components, short, tmp_path, caplog):
    """The gaps of the store are of a data set of longer sequences."""
    flow = tmp_path / "flow.zarr"
    FlowStore.build(flow, 6, (48, 80), {"gaps": [-6, 6]}).finish()
    masks = merged(components, short, flow, merge_config(), tmp_path / "masks", 6)
    assert len(masks) == 6 and not masks.any()
    assert "comet: 6 frames are too few for flow" in caplog.text


def test_components_of_another_sequence_are_refused(components, comet, flow_of_short, tmp_path):
    with pytest.raises(ValueError, match=r"comet\.zarr .*frames.* comet"):
        merged(components, comet, flow_of_short, merge_config(), tmp_path / "masks")


@pytest.fixture(scope="module")
def duet() -> tuple[torch.Tensor, torch.Tensor]:
    """What a network makes of `duet`, and its exact flow.

    Both objects and two halves of the background, each with a thin spill over the still corners:
    0.3 of 1 where it is not the largest, so that a good half of an object's soft area lies there.
    """
    labels, flow = parts_of_duet(range(0, 44, 4))
    hard = torch.nn.functional.one_hot(labels, 4).permute(0, 3, 1, 2).float()
    corners = torch.zeros(labels.shape[1:])
    height, width = corners.shape
    corners[: height // 4], corners[-height // 4 :] = 0.3, 0.3
    corners[:, width // 4 : -width // 4] = 0
    soft = hard * (1 - 2 * corners)
    soft[:, 1] += corners * (labels != 1)
    soft[:, 2] += corners * (labels != 2)
    return soft / soft.sum(1, keepdim=True), flow


def test_a_spill_of_soft_masks_costs_no_object(duet):
    soft, flow = duet
    chosen = choose_alike(*compare_motion(soft, flow, merge_config()), merge_config())
    assert chosen.tolist() == [[False, True, True, False]]


@pytest.mark.parametrize("pixels", [0, 6])
def test_a_component_that_is_hardly_used_costs_no_object(duet, pixels):
    soft, flow = duet
    soft = torch.cat([soft, torch.zeros_like(soft[:, :1])], 1)
    soft[:, :, :pixels, :pixels], soft[:, 4, :pixels, :pixels] = 0, 1
    chosen = choose_alike(*compare_motion(soft, flow, merge_config()), merge_config())
    assert chosen[0, :4].tolist() == [False, True, True, False]


def test_an_object_that_is_there_in_a_third_of_the_frames_is_found(duet):
    soft, flow = duet
    late, third = soft.clone(), len(soft) // 3
    late[third:, 0] += late[third:, 1]
    late[third:, 1] = 0
    flow = flow.clone()
    gone = soft[third:].argmax(1) == 1
    flow[third:].movedim(1, -1)[gone] = flow[third:].median()
    chosen = choose_alike(*compare_motion(late, flow, merge_config()), merge_config())
    assert chosen.tolist() == [[False, True, True, False]]


@pytest.mark.long
def test_frames_in_which_nothing_moves_do_not_hide_those_in_which_something_does(duet):
    """Eleven frames of motion, and 200 of a camera at rest with noise in every pixel."""
    soft, flow = duet
    generator = torch.Generator().manual_seed(0)
    rest = 0.05 * torch.randn(200, *flow.shape[1:], generator=generator)
    soft, flow = torch.cat([soft, soft[:1].expand(200, -1, -1, -1)]), torch.cat([flow, rest])
    chosen = choose_alike(*compare_motion(soft, flow, merge_config()), merge_config())
    assert chosen.tolist() == [[False, True, True, False]]


@pytest.mark.long
@pytest.mark.parametrize(("network", "kept"), [("unet", True), ("flow_unet", False)])
def test_masks_are_doubted_where_flow_alone_made_them(
    short, flow_of_short, tmp_path, monkeypatch, network, kept
):
    monkeypatch.setattr(temporal, "downweight_inconsistent", lambda soft, *_: 0 * soft)
    about = {"resize": "area", "network": network}
    store = ComponentStore.build(tmp_path / "parts.zarr", short.frames, 2, short.size, about)
    for t in range(6):
        inside = short.mask(t) > 0
        store.write(t, np.stack([~inside, inside]).astype(np.float32))
    store.finish()
    config = merge_config(steady=2)
    assert merged(store, short, flow_of_short, config, tmp_path / "masks").any() == kept


def test_a_crf_is_told_which_side_is_foreground(
    components, short, flow_of_short, tmp_path, monkeypatch
):
    """Here a stand-in, which leaves masks as they are."""
    monkeypatch.setattr(boundaries, "dense_crf", lambda frame, shares: shares.argmax(0))
    both = [
        merged(components, short, flow_of_short, merge_config(outlines=way), tmp_path / way)
        for way in ("components", "crf")
    ]
    np.testing.assert_array_equal(*both)


def test_mirrored_components_are_the_mean_of_both_views(untrained, short, tmp_path):
    model, network = load_run(untrained)
    plain, other = soft_masks(model, [short.frame(0), short.frame(0)[:, ::-1].copy()], network)
    write_components(untrained, short.folder, tmp_path / "both.zarr", mirrored=True)
    (found,) = ComponentStore.open(tmp_path / "both.zarr").read_frames(range(1))
    np.testing.assert_allclose(found, (plain + other.flip(2)) / 2, atol=2e-5)


@pytest.mark.long
def test_a_long_sequence_is_merged_in_windows(comet, exact_flow, tmp_path, monkeypatch):
    """Temporal smoothing reaches across the windows' ends, and only one window is held."""
    labels = np.stack([comet.mask(t)[::4, ::4] > 0 for t in range(len(comet.frames))])
    labels[9::3] = False  # which smoothing has to fill in
    store = write_labels(tmp_path / "labels.zarr", comet.frames, labels)
    config = merge_config(affinity="proposals", proposals=store.path, steady=3, proposed=0.5)
    whole = merged(store, comet, exact_flow, config, tmp_path / "whole")
    monkeypatch.setattr(sequences, "WINDOW_FRAMES", 9)
    unread = sequences.read_window(store, comet, FlowStore.open(exact_flow), 1, config)
    windows = [*sequences.split_window(unread, config)]
    assert len(windows) > 2 and max(map(len, windows)) == 3 + 9 + sequences.NEARBY_FRAMES
    assert whole[9].any()
    np.testing.assert_array_equal(merged(store, comet, exact_flow, config, tmp_path / "cut"), whole)


@pytest.mark.long
def test_masks_do_not_depend_on_the_cores(short, flow_of_short, tmp_path, monkeypatch):
    def masks(cores):
        monkeypatch.setattr(threads, "torch", Mock(get_num_threads=lambda: cores))
        path, weights = tmp_path / f"{cores}.zarr", SHIPPED / "proposals/seed0/weights.safetensors"
        write_components(weights, short.folder, path, flow=flow_of_short)
        config = merge_config(affinity="proposals", proposals=path, steady=2, outlines="learned")
        return merged(
            ComponentStore.open(path), short, flow_of_short, config, tmp_path / f"{cores}"
        )

    alone = masks(1)
    assert alone.any()
    np.testing.assert_array_equal(masks(3), alone)


@pytest.mark.long
def test_a_fixed_camera_is_merged_in_windows(tmp_path, monkeypatch):
    """The walker rests for longer than a window, so only a survey of all frames finds him there."""
    places = 40 + 6 * np.r_[:20, [20] * 30, 20:40]
    frames, truth = record(len(places), lambda t: [(int(places[t]), 130, WALKER, DARK)])
    named = [(f"{t:05d}", encode_jpeg(frame)) for t, frame in enumerate(frames)]
    write_sequence(tmp_path / "video", "own", "video", named, [], {})
    video, flow = Sequence.open(tmp_path / "video"), tmp_path / "flow.zarr"
    estimate_flow(video.folder, flow, FlowConfig("dis_fast", (48, 80), (-1, 1), 1, "float32"))
    moving = truth[:, ::4, ::4] * (places != 160)[:, None, None]
    store = write_labels(tmp_path / "labels.zarr", video.frames, moving)
    config = merge_config(affinity="proposals", proposals=store.path, fixed_camera="detect")
    monkeypatch.setattr(sequences, "WINDOW_FRAMES", 10)
    unread = sequences.read_window(store, video, FlowStore.open(flow), 1, config)
    assert max(map(len, sequences.split_window(unread, config))) == 10 + sequences.NEARBY_FRAMES
    masks = merged(store, video, flow, config, tmp_path / "masks") > 0
    assert min(map(jaccard, masks, truth > 0)) > 0.8


@pytest.mark.long
@pytest.mark.parametrize("outlines", ["components", "appearance", "learned"])
def test_a_merge_that_reads_no_flow_needs_none(
    components, short, flow_of_short, tmp_path, outlines
):
    config = merge_config(affinity="colour", outlines=outlines)
    given = merged(components, short, flow_of_short, config, tmp_path / "given")
    np.testing.assert_array_equal(merged(components, short, None, config, tmp_path / "no"), given)


@pytest.mark.parametrize("settings", [{"affinity": "motion"}, {"steady": 2}])
def test_missing_flow_is_named(tmp_path, settings):
    config = merge_config(**{"affinity": "colour"} | settings)
    with pytest.raises(ValueError, match="--flow"):
        write_foreground(tmp_path, tmp_path, out=tmp_path, config=config)


@pytest.mark.parametrize(("table", "name"), [(AFFINITIES, "colour"), (OUTLINES, "components")])
def test_the_code_of_users_gets_flow(monkeypatch, table, name):
    config = merge_config(affinity="colour", outlines="components")
    assert not flow_readers(config)
    monkeypatch.setitem(table, name, Method("mine:own"))
    assert flow_readers(config)
