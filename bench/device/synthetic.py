"""The networks that learn from synthetic videos, and the best row, which needs one."""

from dataclasses import replace
from functools import partial
from pathlib import Path

import torch

from bench.device.comparing import CPU, full_float32, relative
from bench.device.speed import seconds
from bench.device.training import choose, load, mirror, prepare, score, stopped_in_time

NETWORKS_AT = {"proposals": "paper", "layered": "paper", "refined": "cpu"}  # these need no download


def proposers(call):
    """The loss of a batch against the CPU's, and the seconds of both passes."""
    from lrtl.settings.methods import NETWORKS
    from lrtl.train.synthetic import task_of

    for name, preset in NETWORKS_AT.items():
        network = stages(call, name, preset)[0]
        torch.manual_seed(0)
        model, task = NETWORKS[network.network](network).eval(), task_of(network.network)
        loss = partial(_loss, model, task.objective, task.draw(0, 0, network))
        with full_float32(), torch.no_grad():
            error = relative(loss(call.device), loss(CPU))
        yield f"{name}_loss", error, "relative", "float32 on the CPU", 1e-3
        (step,) = seconds(call, lambda loss=loss: loss(call.device).backward())
        yield f"{name}_step", step, "s", f"width {network.width} at {network.input_size}"


def best_row(call):
    """J by the shipped proposer, with a segmenter of full width, and by a proposer trained here.

    The second is `with_proposals_probed`. The probe refines all where LRTL_MIRROR has
    DINOv2's weights.
    """
    from lrtl.settings.methods import NETWORKS, REFINEMENTS, SHIPPED
    from lrtl.train.loop import fit
    from lrtl.train.runs import network_settings, settings_text
    from lrtl.train.segmenter import train
    from lrtl.train.synthetic import task_of
    from lrtl.train.task import TrainingTask

    shipped = SHIPPED / "proposals/seed0"
    network, training, merge = stages(call, "proposals", "cpu")
    dino = Path(mirror(), str(REFINEMENTS["probe"].weights))
    if dino.is_file() and not call.short:
        merge = replace(merge, refinement="probe", refinement_weights=dino)
    settings = choose(call, "flow_only")._replace(merge=merge)
    folders, case = prepare(call, settings), f"refinement: {merge.refinement}"
    yield "J_shipped", score(shipped, folders, settings), "0 to 100", case

    run, share = call.work / "flow_only", stages(call, "with_proposals_probed", "cpu")[2].proposed
    if not run.exists():
        given = settings.samples, settings.network, settings.losses, settings.training
        with stopped_in_time(call) as stop:
            train([load(folder, settings) for folder in folders], *given, 0, run, stop)
    both = settings._replace(merge=replace(merge, proposed=share))
    yield "J_with_segmenter", score(run, folders, both, shipped), "0 to 100", case

    task, run = task_of(network.network), call.work / "proposer"
    if not run.exists():
        torch.manual_seed(0)
        model, draw = NETWORKS[network.network](network), partial(task.draw, network=network)
        about = settings_text({"network": network_settings(network)})
        with stopped_in_time(call) as stop:
            fit(model, TrainingTask(draw, task.objective), training, 0, about, run, stop)
    yield "J_trained", score(run, folders, settings), "0 to 100", f"{training.steps} steps, {case}"


def stages(call, experiment: str, preset: str) -> list:
    """Network, training and merging of an experiment; small ones for a short call."""
    from bench.shared.small import read_config
    from lrtl.settings.resolve import resolve
    from lrtl.settings.stages import SECTIONS

    settings = resolve(read_config(preset=preset), "davis", experiment)
    if call.short:
        settings["network"] |= {"width": 8, "input_size": (32, 48)}
        settings["training"] |= {"steps": 2}
    return [SECTIONS[name](**settings[name]) for name in ("network", "training", "merge")]


def _loss(model, objective, batch: dict, device: torch.device) -> torch.Tensor:
    tensors = {name: torch.from_numpy(part).to(device) for name, part in batch.items()}
    return objective(model.to(device), tensors, 0)["loss"]
