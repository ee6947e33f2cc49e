"""Going on to learn from the masks of videos: what learns, from what, and what does not."""

import numpy as np
import pandas as pd
import pytest
import torch
from PIL import Image
from safetensors.torch import load_file

from lrtl.commands.components import write_components
from lrtl.evaluate.refinement import write_refinement_sheet
from lrtl.evaluate.speed import measure_speed
from lrtl.files.images import write_mask
from lrtl.files.whole import whole_folder
from lrtl.inference.runs import load_run
from lrtl.models.components import ComponentStore
from lrtl.models.inputs import input_size
from lrtl.models.interface import Inputs
from lrtl.motion.reading import flow_around
from lrtl.motion.store import FlowStore
from lrtl.refinement.adaptation import adapt_network, clip_sampler, predict
from lrtl.refinement.inference import read_objects
from lrtl.refinement.layered import Layered
from lrtl.refinement.layered_inference import CLIP_FRAMES, predict_layers
from lrtl.settings.methods import NETWORKS
from lrtl.settings.stages import NetworkConfig, TrainConfig
from lrtl.train.runs import save_run, settings_text
from tests.small import NETWORK, TRAINING

pytestmark = pytest.mark.long

CONSTANT = {"warmup_steps": 0, "decay_power": 0.0, "learning_rate": 1e-3, "ema_every": 0}


def training(steps: int, **changes) -> TrainConfig:
    changes |= {"steps": steps, "decay_steps": steps}
    return TrainConfig(**vars(TRAINING) | CONSTANT | changes)


@pytest.fixture
def run(tmp_path):
    """Weights of an untrained network by its name."""

    def save(name: str, **changes):
        network = NetworkConfig(**vars(NETWORK) | {"network": name, "width": 8} | changes)
        torch.manual_seed(0)
        save_run(
            tmp_path / name, NETWORKS[name](network), settings_text({"network": vars(network)})
        )
        return tmp_path / name / "weights.safetensors"

    return save


@pytest.fixture
def objects(comet, tmp_path):
    """The objects of the first frames of `comet`, as something found them; in the others none."""

    def save(frames: int):
        with whole_folder(tmp_path / "objects") as folder:
            for t, name in enumerate(comet.frames):
                write_mask(folder / f"{name}.png", comet.mask(t) * np.uint8(t < frames))
        return tmp_path / "objects"

    return save


@pytest.mark.parametrize("composes", [True, False])
def test_a_corrector_alone_learns_from_videos(comet, objects, run, tmp_path, composes):
    start, out = run("refiner_correspondence"), tmp_path / "adapted"
    adapt_network(start, [comet.folder], [objects(99)], out, 0, training(2), composes=composes)
    before, after = load_file(start), load_file(out / "weights.safetensors")
    changed = {name.split(".")[0] for name in before if not torch.equal(before[name], after[name])}
    assert changed == {"corrector"}
    made_up = "corrector.feature.weight"  # nothing but composition needs it
    assert torch.equal(before[made_up], after[made_up]) != composes
    assert load_run(out / "weights.safetensors")[0].corrector.composes == composes


def test_layers_are_learnt_from_what_is_in_sight(comet, objects, run, exact_flow, tmp_path):
    start, out = run("layered"), tmp_path / "adapted"
    inputs = (
        start,
        [comet.folder],
        [objects(99)],
        out,
        0,
        training(8),
        [exact_flow],
    )
    adapt_network(*inputs)
    rows = np.genfromtxt(out / "metrics.csv", delimiter=",", names=True)
    assert rows["modal"][-1] < 0.8 * rows["modal"][0]


def test_clips_begin_anywhere_and_have_an_object(comet, objects, exact_flow, tmp_path):
    network = NetworkConfig(**vars(NETWORK) | {"network": "layered", "width": 8})
    model, flow, masks = Layered(2, 8), [FlowStore.open(exact_flow)], objects(99)
    draw, size = (
        clip_sampler(model, [comet], [masks], network, flow, 1),
        input_size(network, comet.size),
    )
    whole, starts = read_objects(comet, masks, size, 2) > 0.5, set()
    for step in range(5):
        batch = draw(0, step)
        clips = (whole[t : t + CLIP_FRAMES] for t in range(len(whole) - CLIP_FRAMES + 1))
        (first,) = [t for t, clip in enumerate(clips) if np.array_equal(clip, batch["masks"][0])]
        seen = model.see(flow_around(flow[0], first, 1, size))
        np.testing.assert_array_equal(batch["flow"][0, 0], seen)
        starts.add(first)
    assert len(starts) > 1
    draw = clip_sampler(model, [comet], [objects(5)], network, flow, 1)
    assert all(draw(0, step)["masks"].any() for step in range(5))


def test_components_are_those_of_refined_masks_and_of_layers(
    comet, objects, run, exact_flow, tmp_path
):
    weights, masks = run("refiner_correspondence"), objects(99)
    write_components(weights, comet.folder, tmp_path / "refined.zarr", masks=masks, adapt=2)
    model, network = load_run(weights)
    refining = torch.stack(
        [*predict(model, network, Inputs(comet, masks=masks, adapt=2), range(len(comet.frames)))]
    )
    weights, flow = run("layered"), FlowStore.open(exact_flow)
    write_components(weights, comet.folder, tmp_path / "layers.zarr", flow=exact_flow)
    model, network = load_run(weights)
    size = input_size(network, comet.size)
    found = predict_layers(model, lambda t: flow_around(flow, t, 1, size), len(comet.frames))
    for name, expected in (("refined", refining), ("layers", torch.stack([*found]))):
        stored = ComponentStore.open(tmp_path / f"{name}.zarr").read_frames(
            range(len(comet.frames))
        )
        np.testing.assert_allclose(stored, expected, atol=1e-3)


def test_a_sheet_has_a_row_for_all_that_a_refiner_says(comet, objects, run, tmp_path):
    masks, out, heights = objects(99), tmp_path / "sheet.png", []
    for changes in ({}, {"judges_by": "scores", "draws_by": "places"}):
        weights = run("refiner_descriptors", input_size=(32, 48), **changes)
        write_refinement_sheet(weights, comet.folder, masks, out)
        heights.append(len(np.array(Image.open(out))))
    assert heights[0] - heights[1] == 2 * (round(280 * comet.height / comet.width) + 4)
    with pytest.raises(ValueError, match="layered;"):
        write_refinement_sheet(run("layered"), comet.folder, masks, out)


def test_a_refiner_is_timed_on_masks(comet, objects, run, tmp_path):
    weights, out = run("refiner_descriptors", input_size=(32, 48)), tmp_path / "speed.csv"
    with pytest.raises(ValueError, match="--masks"):
        measure_speed(weights, comet.folder, out, "ar")
    measure_speed(weights, comet.folder, out, "ar", masks=objects(99))
    row = pd.read_csv(out).iloc[0]
    assert row["fps_paper"] == 10.2
    assert row["seconds_per_frame"] * row["fps"] == pytest.approx(1, abs=0.05)


def test_what_cannot_go_on_learning_is_named(comet, objects, run, untrained, tmp_path):
    given = [comet.folder], [objects(99)], tmp_path / "adapted", 0, training(2)
    with pytest.raises(ValueError, match=r"weights\.safetensors.*unet"):
        adapt_network(untrained, *given)
    with pytest.raises(ValueError, match=r"layered.*--flow"):
        adapt_network(run("layered"), *given)
    objects(0)
    with pytest.raises(ValueError, match="no video"):
        adapt_network(run("refiner_correspondence"), *given)
