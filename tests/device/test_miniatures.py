"""The miniatures of the presets `paper` and `gpu`, on simulated CUDA devices.

Only the first runs CoTracker2. In the others, chained flow takes its place.
"""

import shutil
import subprocess
import sys
import time
from contextlib import suppress
from itertools import pairwise

import pandas as pd
import psutil
import pytest
import yaml
from PIL import Image

from lrtl.datasets import davis
from lrtl.files.images import write_mask
from lrtl.settings.layers import overlay
from tests.conftest import command_line
from tests.miniature import (
    HAS_COTRACKER,
    MINIATURE,
    PAPERS_TRACKER,
    TABLE,
    assert_the_flow_is_reduced_from_the_large_frames,
    lay_out_miniature,
)
from tests.recordings import walk
from tests.simulated_cuda import log, waves

pytestmark = pytest.mark.long

FREEST_CARD, STEPS = "cuda:1", 3
ROWS = ["proposals", "probed", "lrtl", "lrtl_averaged"]
RUN, CURVE = "results/runs/davis/lrtl/seed0", "results/learning/davis/lrtl/seed0.csv"
BACKBONE = ("gelu", "bfloat16")  # a kernel of the frozen DINO
# Eight simulated CoTrackers would take half an hour of a core.
QUICK_TRACKER = """
import numpy as np
import torch
from lrtl.machine.device import device

class Drift:
    def __init__(self, source, config):
        self.frames, self.size = 5, tuple(config.size)

    def track(self, points, frame, first, last):
        start = torch.as_tensor(np.float32(points), device=device())
        steps = range(first - frame, last + 1 - frame)
        positions = torch.stack([start + 0.1 * step for step in steps]).cpu().numpy()
        return positions, np.isfinite(positions[:, 0])
"""


@pytest.fixture
def project(checkout, comet):
    """The miniature with one training run, which has time to be killed."""
    lay_out_miniature(checkout, comet)
    config = MINIATURE | {"tables": {"davis": ROWS}}
    for section, changes in {
        "flow": {"updates": 2},
        "network": {"input_size": [32, 32]},
        "training": {"steps": STEPS, "workers": 2},
    }.items():
        config[section] = config[section] | changes
    config["presets"] = {"gpu": {"tracks": {"radius": 4}, "samples": {"track_count": 100}}}
    (checkout / "config.yaml").write_text(yaml.safe_dump(config))
    return checkout


def run_workflow(folder, environment, target, preset, kill_training=False):
    """Run Snakemake, and return its status and output."""
    command = command_line(target, "--resources=gpu=1", config=[f"preset={preset}"])
    with (folder / "output.txt").open("w") as output:
        process = subprocess.Popen(
            command, cwd=folder, env=environment, stdout=output, stderr=subprocess.STDOUT
        )
        if kill_training:
            kill_training_at_checkpoint(process, folder / f"{RUN}.checkpoint")
        status = process.wait()
    return status, (folder / "output.txt").read_text()


def kill_training_at_checkpoint(workflow, checkpoint):
    while not checkpoint.exists():
        if workflow.poll() is not None:
            return
        time.sleep(0.02)
    for child in psutil.Process(workflow.pid).children(recursive=True):
        with suppress(psutil.NoSuchProcess):
            if "train" in child.cmdline():
                child.kill()


def assert_healthy_training(folder, said, precision):
    assert "a loader worker" not in said  # training outlives a worker that touches a device
    metrics = pd.read_csv(folder / RUN / "metrics.csv")
    assert metrics["step"].tolist() == [*range(STEPS)]
    assert metrics[["flow", "trajectory", "gradient_norm"]].gt(0).any().all()
    assert yaml.safe_load((folder / RUN / "config.yaml").read_text())["computed_in"] == [precision]
    curve = pd.read_csv(folder / CURVE)
    assert curve["step"].max() == STEPS and curve["J_oracle"].between(0, 100).all()


def assert_jobs_used_the_card(environment, expected):
    """Each job's network ran on the freest card. Merely opening a card runs other kernels."""
    uses = log.read(environment[log.FILE])
    assert {use.device for use in uses if use.subcommand in expected} == {FREEST_CARD}
    for subcommand, (operation, dtype) in expected.items():
        assert log.Use(subcommand, FREEST_CARD, operation, f"torch.{dtype}") in uses


def kernels_of_a_curve():
    """Name a kernel and its type for each subcommand that a learning curve runs on a GPU."""
    return {
        "flow": ("convolution", "float16"),
        "train": ("convolution_backward", "float32"),
        "score-snapshots": ("native_group_norm", "float32"),
    }


def test_the_preset_paper_reaches_its_table(small_networks, project, simulated):
    config = overlay(yaml.safe_load((project / "config.yaml").read_text()), PAPERS_TRACKER)
    (project / "config.yaml").write_text(yaml.safe_dump(config))
    status, said = run_workflow(project, simulated, TABLE, "paper")
    assert status == 0, said
    assert_healthy_training(project, said, "bfloat16")
    assert_the_flow_is_reduced_from_the_large_frames(project)
    table = pd.read_csv(project / TABLE).query("source == 'measured'").set_index("experiment")
    assert table.index.tolist() == ROWS and table["J"].between(0, 100).all()
    assert table["J"]["proposals"] > 90 and table["J"]["lrtl_averaged"] > 50, table["J"]
    masks = {"components": ("native_group_norm", "float32"), "merge": ("gelu", "float32")}
    tracks = {"tracks": ("addmm", "float16")} if HAS_COTRACKER else {}
    assert_jobs_used_the_card(simulated, kernels_of_a_curve() | masks | tracks)
    assert_jobs_used_the_card(simulated, dict.fromkeys(["train", "components"], BACKBONE))


@pytest.mark.fresh_processes
def test_the_preset_gpu_reaches_its_curve_after_a_kill(project, simulated):
    """Its jobs start as a user's do, and its networks have their full size."""
    status, before = run_workflow(project, simulated, CURVE, "gpu", kill_training=True)
    assert status != 0 and (project / f"{RUN}.checkpoint").exists(), before
    status, said = run_workflow(project, simulated, CURVE, "gpu")
    assert status == 0, said
    assert "resuming from step" in said and "rule tracks:" not in said
    assert_healthy_training(project, before + said, "bfloat16")
    assert_the_flow_is_reduced_from_the_large_frames(project)
    assert_jobs_used_the_card(simulated, kernels_of_a_curve())
    assert_jobs_used_the_card(simulated, {"train": BACKBONE})


def test_the_plain_command_keeps_eight_cards_busy_with_one_job_each(
    small_networks, checkout, comet, simulated, tmp_path_factory
):
    cards = [f"cuda:{index}" for index in range(8)]
    names = davis.SCORED[: len(cards)]
    lay_out_miniature(checkout, comet, names)
    config = MINIATURE | {"sequences": ",".join(names), "preset": "paper"}
    config["flow"] = config["flow"] | {"updates": 1, "gaps": [-1, 1], "precision": "float32"}
    config["tracks"] = config["tracks"] | {"tracker": "own:Drift", "size": [32, 56]}
    (checkout / "own.py").write_text(QUICK_TRACKER)
    config["samples"] = config["samples"] | {"quad_gaps": [1]}
    config["training"] = config["training"] | {"workers": 0}
    config["experiments"] = {"tiny": {"network": {"network": "unet", "width": 4}}}
    config |= {"tables": {"davis": ["tiny"]}, "paper_tables": {}}
    (checkout / "config.yaml").write_text(yaml.safe_dump(config))
    notes = tmp_path_factory.mktemp("waves")
    simulated |= {"SIMULATED_CUDA_FREE_MIB": ",".join(["20000"] * 8), waves.FOLDER: str(notes)}
    runs = [f"results/runs/davis/tiny/seed{seed}/weights.safetensors" for seed in range(8)]
    command = [sys.executable, "-m", "snakemake", "--cores", "8", *runs]
    call = subprocess.run(command, cwd=checkout, env=simulated, capture_output=True, text=True)
    assert call.returncode == 0 and "Using 8 x Simulated GPU" in call.stderr, call.stderr
    spans = sorted(waves.read(notes), key=lambda span: span.start)
    stages = ["flow", "tracks", "train"]
    assert sorted(span.subcommand for span in spans) == sorted(stages * len(cards))
    for first in range(0, len(spans), len(cards)):
        wave = spans[first : first + len(cards)]
        assert sorted(span.device for span in wave) == cards
        assert max(span.start for span in wave) < min(span.end for span in wave)
    for card in cards:
        own = [span for span in spans if span.device == card]
        assert all(one.end < later.start for one, later in pairwise(own))


def test_self_training_segments_a_folder_at_the_preset_gpu(
    small_networks, project, simulated, comet
):
    config = yaml.safe_load((project / "config.yaml").read_text())
    config |= {"sequences": None, "datasets": {"mine": {"folder": "data"}}}
    small = {"network": {"input_size": [32, 48]}, "training": {"steps": STEPS}}
    small["self_training"] = {"fixed_camera_steps": STEPS}
    config["experiments"]["lrtl_self_trained"] = {"presets": {"paper": small}}
    teacher = {"network": {"input_size": [32, 48]}, "training": {"steps": STEPS}}
    config["experiments"]["lrtl_on_excerpts"] = teacher | {"samples": {"track_count": 100}}
    flow = {"estimator": "raft_large", "size": [128, 224], "updates": 2}  # the mirror has that
    config["stores"] = {"flow": {"laptop": flow}, "tracks": {"laptop": {"size": [128, 224]}}}
    (project / "config.yaml").write_text(yaml.safe_dump(config))
    (frames := project / "data/JPEGImages/comet").mkdir(parents=True)
    for name in comet.frames[:5]:
        shutil.copy(comet.folder / f"frames/{name}.jpg", frames)
    write_mask(project / f"data/Corrections/comet/{comet.frames[2]}.png", comet.mask(2))
    (fixed := frames.with_name("walk")).mkdir()
    for t, (frame, truth) in enumerate(zip(*walk(4, speed=20), strict=True)):
        Image.fromarray(frame).save(fixed / f"{t}.jpg")
        write_mask(project / f"data/Corrections/walk/{t}.png", truth)
    status, said = run_workflow(project, simulated, "mine_self_trained", "gpu")
    assert status == 0, said
    assert len([*project.glob("results/masks/mine/lrtl_self_trained/seed0/comet/*.png")]) == 5
    log_of_student = project / "logs/self_train/mine/lrtl_self_trained/seed0.log"
    assert f"Device: {FREEST_CARD}" in log_of_student.read_text()
    assert "4 corrections" in log_of_student.read_text()
    assert len([*project.glob("results/masks/mine/lrtl_self_trained/seed0/walk/*.png")]) == 4
    status, said = run_workflow(project, simulated, "mine_predicted", "gpu")
    assert status == 0, said
    assert f"Device: {FREEST_CARD}" in (project / "logs/predict/mine/walk.log").read_text()
    assert len([*project.glob("results/predicted/mine/videos/*/*_objects/*.png")]) == 9
