"""Training on a rendered sequence: resumed runs, diverging ones, schedules and averages."""

import os
import re
import signal
import subprocess
import sys
import time
from copy import deepcopy
from dataclasses import asdict, replace
from threading import Event

import numpy as np
import pytest
import torch
import yaml
from safetensors.torch import load_file
from torch import nn

from lrtl.inference.runs import load_run
from lrtl.machine import precision
from lrtl.settings.flags import to_flags
from lrtl.settings.methods import NETWORKS
from lrtl.settings.stages import NetworkConfig
from lrtl.train import learner, segmenter
from lrtl.train import loop as module
from lrtl.train.learner import (
    ema_decay,
    learning_rate,
    parameter_groups,
    take_step,
    update_average,
)
from lrtl.train.runs import network_settings, save_run, settings_text
from lrtl.train.samples import Motion
from lrtl.train.segmenter import train
from lrtl.train.task import TrainingTask
from tests.conftest import repeatable_bytes
from tests.small import LOSSES, NETWORK, SAMPLES, TRAINING
from tests.train.helpers import count_steps, kill

PRODUCTS = ("weights.safetensors", "metrics.csv", "config.yaml")


@pytest.fixture(scope="module")
def undisturbed(motions, tmp_path_factory):
    out = tmp_path_factory.mktemp("run") / "seed0"
    train(motions, SAMPLES, NETWORK, LOSSES, TRAINING, 0, out)
    return out


def test_what_is_loaded_learns_as_what_is_new(tmp_path):
    """A published backbone comes in evaluation mode, in which dropout does nothing."""
    model, seen = nn.Sequential(nn.Linear(4, 400), nn.Dropout(0.5)).eval(), []

    def objective(forward, batch, _step):
        seen.append(forward(batch["x"]).detach())
        return {"loss": forward(batch["x"]).square().mean()}

    def given(_seed, _step):
        return {"x": np.ones((1, 4), np.float32)}

    once = replace(TRAINING, steps=1)
    for seed in (0, 1):
        module.fit(
            deepcopy(model),
            TrainingTask(given, objective),
            once,
            seed,
            "a: 1\n",
            tmp_path / str(seed),
        )
    dropped = [values == 0 for values in seen]
    assert all(100 < part.sum() < 300 for part in dropped)
    assert (dropped[0] != dropped[1]).any()  # seeds differ in that, too


@pytest.mark.long
def test_a_run_told_to_stop_loses_no_step(motions, undisturbed, tmp_path, monkeypatch):
    stop, out = Event(), tmp_path / "seed0"
    calls = count_steps(monkeypatch, stop.set)
    with pytest.raises(InterruptedError, match="goes on from step 8"):
        train(motions, SAMPLES, NETWORK, LOSSES, TRAINING, 0, out, stop)
    train(motions, SAMPLES, NETWORK, LOSSES, TRAINING, 0, out)
    assert len(calls) == 12
    for name in PRODUCTS:
        assert repeatable_bytes(out / name) == repeatable_bytes(undisturbed / name), name


@pytest.mark.long
@pytest.mark.fresh_processes
def test_sigterm_to_every_process_of_a_job(motions, comet, tmp_path):
    """As a scheduler sends it, to bash, `tee` and the process that reads batches, too."""
    training = replace(TRAINING, steps=20, checkpoint_every=2, workers=1)
    train(motions, SAMPLES, NETWORK, LOSSES, training, 0, tmp_path / "whole")
    out, checkpoint = tmp_path / "seed0", tmp_path / "seed0.checkpoint"
    motion = f"--flow {motions[0].flow.path} --tracks {motions[0].tracks.path}"
    configs = (NETWORK, SAMPLES, LOSSES, training)
    stages = [yaml.safe_load(settings_text(asdict(config))) for config in configs]
    del stages[0]["backbone_weights"]  # of a U-Net there are none
    settings = " ".join(map(to_flags, stages))
    command = f"""set -o pipefail; trap '' TERM
        {sys.executable} -m lrtl train --sequences {comet.folder} {motion} --out {out} --seed 0 \
        --threads {torch.get_num_threads()} {settings} 2>&1 | tee {tmp_path / "log"}"""
    job = subprocess.Popen(["bash", "-c", command], start_new_session=True)
    while not checkpoint.exists():
        assert job.poll() is None
        time.sleep(0.01)
    os.killpg(job.pid, signal.SIGTERM)
    assert job.wait(timeout=30) == 1
    assert re.search("lrtl train: stopped; .* step [0-9]+$", (tmp_path / "log").read_text())
    train(motions, SAMPLES, NETWORK, LOSSES, training, 0, out)
    for name in PRODUCTS:
        assert repeatable_bytes(out / name) == repeatable_bytes(tmp_path / "whole" / name), name


@pytest.mark.long
def test_a_killed_run_resumes_to_the_same_bytes(motions, undisturbed, tmp_path, monkeypatch):
    """Two worker processes, killed and resumed with one, against none."""
    calls, out = count_steps(monkeypatch, kill), tmp_path / "seed0"
    with pytest.raises(KeyboardInterrupt):
        train(motions, SAMPLES, NETWORK, LOSSES, replace(TRAINING, workers=2), 0, out)
    assert not out.exists() and (tmp_path / "seed0.checkpoint").exists()
    train(motions, SAMPLES, NETWORK, LOSSES, replace(TRAINING, workers=1), 0, out)
    assert len(calls) == 8 + 12 - 5  # from the checkpoint after five steps
    assert not (tmp_path / "seed0.checkpoint").exists()
    for name in PRODUCTS:
        assert repeatable_bytes(out / name) == repeatable_bytes(undisturbed / name), name


@pytest.mark.long
def test_a_checkpoint_of_other_settings_is_not_resumed(motions, tmp_path, monkeypatch, capsys):
    out = tmp_path / "seed0"

    def stop(*arguments):
        raise KeyboardInterrupt

    saved = learner.update_average
    monkeypatch.setattr(learner, "update_average", lambda *a: saved(*a) if a[2] == 0 else stop())
    with pytest.raises(KeyboardInterrupt):
        train(motions, SAMPLES, NETWORK, LOSSES, TRAINING, 0, out)
    monkeypatch.undo()
    train(motions, SAMPLES, NETWORK, LOSSES, replace(TRAINING, learning_rate=2e-3), 0, out)
    assert "other settings" in capsys.readouterr().out


@pytest.mark.long
def test_a_damaged_checkpoint_costs_only_its_progress(motions, undisturbed, tmp_path, capsys):
    (tmp_path / "seed0.checkpoint").write_bytes(b"damaged")
    train(motions, SAMPLES, NETWORK, LOSSES, TRAINING, 0, tmp_path / "seed0")
    assert "seed0.checkpoint is damaged; starting again" in capsys.readouterr().out
    for name in PRODUCTS:
        assert repeatable_bytes(tmp_path / "seed0" / name) == repeatable_bytes(undisturbed / name)


@pytest.mark.long
def test_seeds_differ_and_products_open(motions, undisturbed, tmp_path):
    train(motions, SAMPLES, NETWORK, LOSSES, TRAINING, 1, tmp_path / "seed1")
    first, second = (load_file(f / PRODUCTS[0]) for f in (undisturbed, tmp_path / "seed1"))
    assert any(not torch.equal(first[name], second[name]) for name in first)
    rows = np.genfromtxt(undisturbed / "metrics.csv", delimiter=",", names=True)
    assert rows["step"].tolist() == list(range(12))
    weighted = 0.03 * rows["flow"] + 5e-5 * rows["trajectory"] + 0.1 * rows["smoothness"]
    np.testing.assert_allclose(rows["loss"], weighted, rtol=1e-5)


@pytest.mark.long
def test_a_run_by_auto_goes_on_on_another_kind_of_machine(motions, tmp_path, monkeypatch):
    """What was asked, `auto`, is compared with the checkpoint's; what was used is recorded."""
    training, out, original = (
        replace(TRAINING, precision="auto"),
        tmp_path / "seed0",
        segmenter.loss_terms,
    )

    def killed(masks, batch, losses, step):
        if step == 8:
            raise KeyboardInterrupt
        return original(masks, batch, losses, step)

    monkeypatch.setattr(segmenter, "loss_terms", killed)
    monkeypatch.setattr("lrtl.machine.compute.resolve_precision", lambda *asked: "bfloat16")
    with pytest.raises(KeyboardInterrupt):
        train(motions, SAMPLES, NETWORK, LOSSES, training, 0, out)
    steps = []
    monkeypatch.setattr(segmenter, "loss_terms", lambda *a: steps.append(a[3]) or original(*a))
    monkeypatch.setattr("lrtl.machine.compute.resolve_precision", lambda *asked: "float32")
    monkeypatch.setattr(precision, "has_fast_bfloat16", lambda: False)
    train(motions, SAMPLES, NETWORK, LOSSES, training, 0, out)
    assert steps == list(range(5, 12))
    settings = yaml.safe_load((out / "config.yaml").read_text())
    assert settings["training"]["precision"] == "auto"
    assert settings["computed_in"] == ["bfloat16", "float32"]
    load_run(out / "weights.safetensors")


@pytest.mark.long
def test_what_auto_was_is_printed_and_recorded(motions, undisturbed, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(precision, "has_fast_bfloat16", lambda: False)
    training = replace(TRAINING, precision="auto")
    train(motions, SAMPLES, NETWORK, LOSSES, training, 0, tmp_path / "seed0")
    assert "Training in float32" in capsys.readouterr().out
    assert yaml.safe_load((tmp_path / "seed0/config.yaml").read_text())["computed_in"] == [
        "float32"
    ]
    weights = [(run / PRODUCTS[0]).read_bytes() for run in (tmp_path / "seed0", undisturbed)]
    assert weights[0] == weights[1]


@pytest.mark.long
def test_a_loss_that_is_not_finite_stops_the_run(motions, tmp_path, monkeypatch):
    def diverged(masks, *arguments):
        return {"loss": masks.sum() * float("nan")}

    monkeypatch.setattr(segmenter, "loss_terms", diverged)
    with pytest.raises(FloatingPointError, match="step 0: loss nan"):
        train(motions, SAMPLES, NETWORK, LOSSES, TRAINING, 0, tmp_path / "seed0")
    assert not (tmp_path / "seed0").exists()


@pytest.mark.long
def test_a_run_that_diverges_names_the_step_and_keeps_the_checkpoint_before(
    motions, undisturbed, tmp_path, monkeypatch
):
    """It diverges at step 7, is read before it would be saved at 10, and goes on from 5."""
    original = segmenter.loss_terms

    def diverged(masks, batch, losses, step):
        terms = original(masks, batch, losses, step)
        return terms | {"loss": terms["loss"] * (float("nan") if step == 7 else 1)}

    monkeypatch.setattr(segmenter, "loss_terms", diverged)
    out = tmp_path / "seed0"
    with pytest.raises(FloatingPointError, match="step 7: loss nan, gradient norm nan"):
        train(motions, SAMPLES, NETWORK, LOSSES, TRAINING, 0, out)
    monkeypatch.undo()
    train(motions, SAMPLES, NETWORK, LOSSES, TRAINING, 0, out)
    for name in PRODUCTS:
        assert repeatable_bytes(out / name) == repeatable_bytes(undisturbed / name), name


@pytest.mark.long
@pytest.mark.parametrize("diverges", [True, False])
def test_a_loss_that_stumbles_names_where_a_network_diverged(
    motions, tmp_path, monkeypatch, diverges
):
    original = segmenter.loss_terms

    def stumbling(masks, batch, losses, step):
        if step == 3:
            raise RuntimeError("masks are not between 0 and 1")
        terms = original(masks, batch, losses, step)
        return terms | {"loss": terms["loss"] * (float("nan") if diverges and step == 2 else 1)}

    monkeypatch.setattr(segmenter, "loss_terms", stumbling)
    error, said = (FloatingPointError, "step 2") if diverges else (RuntimeError, "between 0 and 1")
    with pytest.raises(error, match=said):
        train(motions, SAMPLES, NETWORK, LOSSES, TRAINING, 0, tmp_path / "seed0")


@pytest.mark.long
def test_when_losses_are_read_changes_nothing(motions, undisturbed, tmp_path, monkeypatch):
    monkeypatch.setattr(module, "READ_EVERY", 1)
    train(motions, SAMPLES, NETWORK, LOSSES, TRAINING, 0, tmp_path / "seed0")
    for name in PRODUCTS:
        assert repeatable_bytes(tmp_path / "seed0" / name) == repeatable_bytes(
            undisturbed / name
        ), name


@pytest.mark.long
def test_without_averaging_the_last_weights_are_saved(motions, tmp_path):
    """As an average that is copied at every step, also from a checkpoint on."""
    copied = replace(TRAINING, ema_every=1, ema_warmup=100, steps=6)
    for name, training in (("off", replace(copied, ema_every=0)), ("copied", copied)):
        train(motions, SAMPLES, NETWORK, LOSSES, training, 0, tmp_path / name)
    off, last = ((tmp_path / n / PRODUCTS[0]).read_bytes() for n in ("off", "copied"))
    assert off == last


def test_no_steps_save_a_network_as_it_began(motions, tmp_path):
    train(motions, SAMPLES, NETWORK, LOSSES, replace(TRAINING, steps=0), 0, tmp_path / "run")
    torch.manual_seed(0)
    began = NETWORKS[NETWORK.network](NETWORK).state_dict()
    saved = load_run(tmp_path / "run" / PRODUCTS[0])[0].state_dict()
    assert all(torch.equal(began[name], value) for name, value in saved.items())


def on_backbone(network, motions, comet, backbones):
    """Settings of a network, and the motion at its input size."""
    config = NetworkConfig(network, 16, 3, (64, 64), "area", "released", backbones[network])
    return [Motion.load(comet, motions[0].flow, motions[0].tracks, config)], config


@pytest.mark.long
@pytest.mark.parametrize(
    "network", ["maskformer_dino", "maskformer_swin", "maskformer_resnet", "unet_dino"]
)
def test_a_network_is_loaded_with_its_backbone(network, motions, comet, tiny_backbones, tmp_path):
    motion, config = on_backbone(network, motions, comet, tiny_backbones)
    train(motion, SAMPLES, config, LOSSES, replace(TRAINING, steps=1), 0, tmp_path / "run")
    model, loaded = load_run(tmp_path / "run/weights.safetensors", config.backbone_weights)
    weights = load_file(tmp_path / "run/weights.safetensors")
    assert loaded == config
    assert all(torch.equal(weights[name], value) for name, value in model.state_dict().items())
    frozen = network.endswith("dino")
    assert frozen != any(name.startswith("backbone") for name in weights)
    with pytest.raises(ValueError, match=r"sha256 .*backbone_weights"):
        load_run(tmp_path / "run/weights.safetensors")
    others = [path for name, path in tiny_backbones.items() if name != network]
    with pytest.raises(ValueError, match=r"sha256 \w+, .*\.\w+ has"):
        load_run(tmp_path / "run/weights.safetensors", others[0])


@pytest.mark.long
@pytest.mark.parametrize("network", ["maskformer_dino", "unet_dino"])
def test_dropout_and_kept_tokens_resume_too(
    network, motions, comet, tiny_backbones, tmp_path, monkeypatch
):
    motion, config = on_backbone(network, motions, comet, tiny_backbones)
    training = replace(TRAINING, steps=2, checkpoint_every=1)
    train(motion, SAMPLES, config, LOSSES, training, 0, tmp_path / "whole")
    original, calls = segmenter.loss_terms, []

    def killed(*arguments):
        calls.append(1)
        if len(calls) == 2:
            raise KeyboardInterrupt
        return original(*arguments)

    monkeypatch.setattr(segmenter, "loss_terms", killed)
    with pytest.raises(KeyboardInterrupt):
        train(motion, SAMPLES, config, LOSSES, training, 0, tmp_path / "killed")
    train(motion, SAMPLES, config, LOSSES, training, 0, tmp_path / "killed")
    for name in PRODUCTS:
        whole, resumed = (tmp_path / run / name for run in ("whole", "killed"))
        assert repeatable_bytes(whole) == repeatable_bytes(resumed)


@pytest.mark.long
def test_weights_decay_and_the_rest_does_not(tiny_backbones):
    def names(model, index):
        of = {id(p): name for name, p in model.named_parameters()}
        return {of[id(p)] for p in parameter_groups(model, 0.01)[index]["params"]}

    unet = NETWORKS["unet"](NETWORK)
    assert [group["weight_decay"] for group in parameter_groups(unet, 0.01)] == [0.01, 0.0]
    assert names(unet, 0) == {n for n, p in unet.named_parameters() if p.ndim > 1}
    assert names(unet, 1) == {n for n, p in unet.named_parameters() if p.ndim <= 1}
    for network in ("maskformer_swin", "maskformer_resnet"):
        path = tiny_backbones[network]
        model = NETWORKS[network](NetworkConfig(network, 64, 3, (32, 64), "area", "released", path))
        groups = names(model, 0), names(model, 1)
        assert groups[0] | groups[1] == {n for n, p in model.named_parameters() if p.requires_grad}
        assert "transformer.layers.3.self_attn.in_proj_weight" in groups[0]
        assert "transformer.queries.weight" in groups[1]
        assert not any("norm" in n or "bias" in n for n in groups[0])


def test_a_step_is_of_its_rate_and_clipped():
    model = nn.Linear(1, 1, bias=False)
    before, descent = model.weight.item(), torch.optim.SGD(model.parameters(), 1.0)
    taken = take_step(model, descent, 30 * model.weight.sum(), 0.1, TRAINING)  # clipped to 5
    assert taken["gradient_norm"].item() == pytest.approx(30)
    assert before - model.weight.item() == pytest.approx(0.5, abs=1e-4)


@pytest.mark.parametrize(
    ("name", "used"), [("bfloat16", torch.bfloat16), ("float32", torch.float32)]
)
def test_passes_are_in_the_precision_asked_for(tmp_path, name, used):
    seen = []

    def draw(_seed, _step):
        return {"x": np.ones((1, 4), np.float32)}

    def objective(forward, batch, _step):
        found = forward(batch["x"])
        seen.append(found.dtype)
        return {"loss": found.float().square().mean()}

    once = replace(TRAINING, steps=1, precision=name)
    module.fit(nn.Linear(4, 4), TrainingTask(draw, objective), once, 0, "a: 1\n", tmp_path / name)
    assert seen == [used]


def test_schedules():
    training = replace(TRAINING, warmup_steps=10, decay_steps=100, decay_power=1.0, ema_warmup=10)
    assert learning_rate(0, training) == pytest.approx(1e-3 * 1e-6)
    assert learning_rate(5, training) == pytest.approx(1e-3 * (0.5 + 0.5e-6) * 0.95)
    assert learning_rate(50, training) == pytest.approx(5e-4)
    assert learning_rate(0, replace(training, warmup_steps=0)) == 1e-3


def released_average(values, power, warmup, every):
    """An average by the released rule: its own count of steps, and a first copy behind the warm-up.

    `values` are those after each step. Returns the average after each.
    """
    average, begun, averages = None, False, []
    for step, value in enumerate(values):
        count = step + 1
        if step % every == 0:
            if step <= warmup:
                average = value
            else:
                if not begun:
                    average, begun = value, True
                epoch = max(count - warmup - 1, 0)
                decay = min(1 - (1 + epoch) ** -power, 0.9999) if epoch > 0 else 0.0
                average = average + (1 - decay) * (value - average)
        averages.append(average)
    return averages


@pytest.mark.parametrize(("warmup", "every"), [(4, 2), (5, 2), (10, 10), (0, 3), (7, 1), (40, 1)])
def test_weights_are_averaged_as_released(warmup, every):
    training = replace(TRAINING, steps=33, ema_warmup=warmup, ema_every=every)
    averages, values, value = [], [], torch.zeros(1, dtype=torch.float64)
    model, average = torch.nn.Module(), torch.nn.Module()
    model.register_buffer("weight", value)
    average.register_buffer("weight", value.clone())
    for step in range(training.steps):
        model.weight.copy_(torch.tensor(np.sin(step * 1.3)))
        values.append(model.weight.item())
        if step % every == 0:
            update_average(average, model, ema_decay(step, training))
        averages.append(average.weight.item())
    expected = released_average(values, training.ema_power, warmup, every)
    np.testing.assert_allclose(averages, expected, rtol=1e-12)


@pytest.mark.long
def test_a_training_averages_after_its_first_step_and_every_so_many(motions, tmp_path, monkeypatch):
    decays = []
    monkeypatch.setattr("lrtl.train.learner.update_average", lambda *a: decays.append(a[2]))
    training = replace(TRAINING, steps=12, ema_warmup=4, ema_every=2)
    train(motions, SAMPLES, NETWORK, LOSSES, training, 0, tmp_path / "run")
    expected = [1 - (1 + n - 4) ** -0.6667 if n > 6 else 0 for n in range(0, 12, 2)]
    np.testing.assert_allclose(decays, expected)
    torch.manual_seed(0)
    began = NETWORKS[NETWORK.network](NETWORK).state_dict()
    saved = load_file(tmp_path / "run" / PRODUCTS[0])  # the average, which stayed where it was
    assert all(torch.equal(began[name], value) for name, value in saved.items())


@pytest.mark.long
@pytest.mark.parametrize("network", ["maskformer_dino", "maskformer_resnet"])
def test_maskformer_gives_half_precision_only_to_a_frozen_backbone(network, tiny_backbones):
    config = NetworkConfig(network, 16, 3, (32, 32), "area", "released", tiny_backbones[network])
    model, trained, frozen = NETWORKS[network](config), set(), set()
    for kinds, whole in ((trained, [model]), (frozen, getattr(model.backbone, "keys", []))):
        for part in (part for one in whole for part in one.modules()):
            if isinstance(part, nn.Linear | nn.Conv2d):
                part.register_forward_hook(lambda *call, kinds=kinds: kinds.add(call[2].dtype))
    with torch.no_grad(), torch.autocast("cpu", torch.bfloat16):
        assert model(torch.zeros(1, 3, 32, 32)).dtype == torch.float32
    assert trained == {torch.float32}
    assert frozen == ({torch.bfloat16} if network == "maskformer_dino" else set())


@pytest.mark.long
@pytest.mark.parametrize("name", ["float32", "bfloat16"])
def test_a_backbone_is_loaded_in_the_precision_of_its_training(name, tiny_backbones, tmp_path):
    network = "maskformer_dino"
    config = NetworkConfig(network, 16, 3, (32, 32), "area", "released", tiny_backbones[network])
    settings = {"network": network_settings(config), "computed_in": [name]}
    save_run(tmp_path, NETWORKS[network](config), settings_text(settings))
    model, _ = load_run(tmp_path / PRODUCTS[0], config.backbone_weights)
    assert model.backbone.is_half == (name == "bfloat16")
