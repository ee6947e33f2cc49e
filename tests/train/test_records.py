"""A few steps of each way to train give the recorded losses and masks.

Flow and tracks are exact. Estimated ones differ between processors, and so would the drawn tracks.
"""

from dataclasses import replace
from threading import Event

import numpy as np
import pytest
import torch
from safetensors.torch import load_file

from bench.shared.small import tracks_config
from lrtl.datasets import testbed
from lrtl.datasets.layout import Sequence
from lrtl.datasets.rendered import write_scene
from lrtl.files.images import write_mask
from lrtl.files.runs import WEIGHTS
from lrtl.inference.components import soft_masks
from lrtl.inference.runs import load_run
from lrtl.models.building import build_network
from lrtl.models.feature_store import write_features
from lrtl.motion.store import FlowStore
from lrtl.motion.tracks import track_sequence
from lrtl.settings.resolve import resolve
from lrtl.settings.stages import SECTIONS
from lrtl.synthetic import render
from lrtl.train import fixed_camera
from lrtl.train.segmenter import train_segmenter
from lrtl.train.self_training import self_train
from lrtl.train.synthetic import task_of, train_synthetic
from tests.records import ALL_TRACKS, coarse, metrics_of
from tests.small import NETWORK, TRAINING
from tests.train.helpers import (
    STAGES,
    blind,
    footage,
    load,
    small_stages,
    traffic,
    two_squares,
    with_corrections,
)

pytestmark = pytest.mark.long

VIDEO = testbed.SEQUENCES[0]
FRAMES, STEPS, SIZE = 8, 6, (48, 80)
BRIEF = {"steps": STEPS, "warmup_steps": 2, "ema_warmup": 2, "precision": "float32", "workers": 0}


@pytest.fixture(scope="module")
def stores(tmp_path_factory):
    """A folder with the first frames of a video of the test bed, their flow and their tracks."""
    folder, scene = tmp_path_factory.mktemp("exact"), testbed.scene(0)
    write_scene(scene, FRAMES, testbed.NAME, VIDEO, folder / VIDEO)
    about = {"gaps": [-1, 1], "estimator": "exact", "weights_sha256": None, "updates": 1}
    flow = FlowStore.build(folder / "flow.zarr", FRAMES, render.SIZE, about)
    for t in range(FRAMES - 1):
        flow.write(0, t + 1, scene.flow(t + 1, -1))
        flow.write(1, t, scene.flow(t, 1))
    flow.finish()
    config = tracks_config(radius=FRAMES - 1, stride=8, tracker="rendered", windows="shifted")
    track_sequence(folder / VIDEO, folder / "tracks.zarr", config)
    return folder


def brief_stages(preset, experiment):
    """Give an experiment's own losses and optimiser, with few steps on small batches."""
    settings = resolve(load(preset=preset), "davis", experiment)
    smaller = {
        "samples": {"quads": 1, "quad_gaps": [1], "flow_size": SIZE, "context": 3, "excerpts": 0}
        | ALL_TRACKS,
        "network": {"width": 8, "input_size": SIZE},
        "losses": {"smoothness_ramp": STEPS},
        "training": BRIEF | {"ema_every": min(settings["training"]["ema_every"], 2)},
    }
    return {name: SECTIONS[name](**settings[name] | smaller[name]) for name in STAGES}


def run_results(run, video, backbone=None):
    """Give a run's metrics and a frame's masks. These are still faint, so their means are apart."""
    model, network = load_run(run / WEIGHTS, backbone)
    masks = coarse(soft_masks(model, [video.frame(3)], network))
    means = masks.mean((1, 2), keepdim=True)
    return metrics_of(run) | {"areas": means, "masks": masks - means}


def segmenter_results(stores, out, stages, features=None):
    video, backbone = stores / VIDEO, stages["network"].backbone_weights
    flow, tracks = [stores / "flow.zarr"], [stores / "tracks.zarr"]
    train_segmenter([video], flow, out / "run", 0, **stages, tracks=tracks, features=features)
    return run_results(out / "run", Sequence.open(video), backbone)


@pytest.mark.parametrize("experiment", ["flow_only", "tracks_only", "lrtl"])
def test_a_unet(stores, tmp_path, assert_as_recorded, experiment):
    results = segmenter_results(stores, tmp_path, brief_stages("cpu", experiment))
    assert_as_recorded(f"unet_{experiment}", results)


@pytest.mark.parametrize(
    "experiment", ["lrtl", "tracks_only", "lrtl_rescaled", "maskformer_dinov2"]
)
def test_a_network_on_dinov2(stores, dinov2_weights, tmp_path, assert_as_recorded, experiment):
    stages, features = brief_stages("laptop", experiment), None
    network = stages["network"] = replace(stages["network"], backbone_weights=dinov2_weights)
    if "features" in network.reads:
        features = [tmp_path / "features.zarr"]
        write_features(stores / VIDEO, features[0], dinov2_weights, network.frame_size)
    results = segmenter_results(stores, tmp_path, stages, features)
    assert_as_recorded(f"laptop_{experiment}", results)


def test_self_training_with_corrections(tmp_path, assert_as_recorded):
    video, teacher, _, blue = two_squares(tmp_path)
    write_mask(correction := tmp_path / "corrected/001.png", blue[1])
    given = {"targets": [teacher], "corrections": [correction], "videos": [video.folder]}
    self_train([video.folder], tmp_path / "run", 0, **small_stages(steps=4), **given)
    assert_as_recorded("self_training", run_results(tmp_path / "run", video))


def test_the_network_for_fixed_cameras_with_corrections(tmp_path, monkeypatch, assert_as_recorded):
    losses, masks, loss = [], [], fixed_camera._loss

    def noted(logits, *rest):
        masks.append(coarse(logits.sigmoid()))
        losses.append(loss(logits, *rest))
        return losses[-1]

    monkeypatch.setattr(fixed_camera, "_loss", noted)
    frames, truth = traffic(12)
    one = with_corrections(footage(tmp_path, frames, truth == 1), tmp_path, frames, {4: truth[4]})
    fixed_camera.train_fixed_camera([one], blind, STEPS, 0, Event())
    assert_as_recorded("fixed_camera", {"loss": torch.stack(losses).detach(), "masks": masks[-1]})


@pytest.mark.parametrize(
    ("name", "optimizer"),
    [
        ("flow_unet", "muon"),
        ("gaps_net", "muon"),
        ("boundary_net", "muon"),
        ("layered", "adamw"),
        ("refiner_descriptors", "adamw"),
        ("refiner_correspondence", "adamw"),
    ],
)
def test_a_network_on_synthetic_videos(tmp_path, assert_as_recorded, name, optimizer):
    task = task_of(name)
    small = {"width": 8, "input_size": (32, 64), "window": 3, "exemplars": 3}
    network = replace(NETWORK, network=name, components=task.components, **small)
    training = replace(TRAINING, optimizer=optimizer, **BRIEF | {"steps": 4})
    train_synthetic(tmp_path / "run", 0, network, training)
    model = build_network(network).eval()
    model.load_state_dict(load_file(tmp_path / "run" / WEIGHTS))
    drawn = {key: torch.from_numpy(np.array(x)) for key, x in task.draw(0, 0, network).items()}
    saved = task.objective(model, drawn, 0)["loss"].detach()
    assert_as_recorded(name, metrics_of(tmp_path / "run") | {"loss_of_saved_weights": saved})
