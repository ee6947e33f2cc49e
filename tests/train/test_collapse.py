"""The warning about a collapsed run."""

from dataclasses import replace
from threading import Event

import numpy as np
import pytest
import torch
import yaml

from lrtl.train.collapse import find_collapse, mask_statistics
from lrtl.train.loop import fit
from lrtl.train.segmenter import train
from lrtl.train.task import TrainingTask
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.planning.notices import warn_of_collapses
from tests.small import LOSSES, NETWORK, SAMPLES, TRAINING
from tests.train.helpers import warn_below_the_table

SCHEDULE = replace(TRAINING, steps=100, warmup_steps=40)


def history(background, foreground, side, steps):
    masks = torch.tensor(background)[None, :, None, None].repeat(2, 1, 80, 144)
    masks[:, :, :side, :side] = torch.tensor(foreground)[:, None, None]
    row = {name: float(value) for name, value in mask_statistics(masks).items()}
    return [row | {"step": step} for step in range(steps)]


@pytest.mark.parametrize(("level", "kind"), [(0.5, "uniform"), (0.99, "one component")])
def test_a_collapse_is_named_once_the_warm_up_is_over(level, kind):
    rows = history([level, 1 - level], [level - 0.01, 1.01 - level], 30, 60)
    assert find_collapse(rows[:-1], SCHEDULE) is None
    assert kind in find_collapse(rows, SCHEDULE)


@pytest.mark.parametrize("masks", [([1.0, 0.0], [0.0, 1.0], 3), ([0.55, 0.45], [0.45, 0.55], 30)])
def test_a_tiny_or_faint_object_is_no_collapse(masks):
    assert find_collapse(history(*masks, 100), SCHEDULE) is None


def test_very_faint_masks_may_recover_until_the_run_ends():
    rows = history([0.515, 0.485], [0.485, 0.515], 30, 100)
    assert find_collapse(rows[:-1], SCHEDULE) is None
    assert "uniform" in find_collapse(rows, SCHEDULE)


def warnings_of(results, capsys, **outcomes):
    """Give the warnings of a call that has runs with these settings, by their experiment."""
    jobs = []
    for name, outcome in outcomes.items():
        (run := results / f"runs/mine/{name}/seed0").mkdir(parents=True, exist_ok=True)
        (run / "config.yaml").write_text(yaml.safe_dump(outcome))
        verb = "self-train" if "teachers" in outcome else "train"
        jobs.append(Job("train", {}, {}, Command(verb, {}), (), (f"{run}/weights",)))
    warn_of_collapses(jobs)
    return capsys.readouterr().out


def test_a_call_is_not_advised_to_ask_for_what_it_has_made(tmp_path, capsys):
    poor, student = {"failure": "poor"}, {"teachers": {"a": {"weights": [1, 0], "agreement": 0.1}}}
    assert "ask for mine_network" in warnings_of(tmp_path, capsys, lrtl_rescaled=poor)
    text = warnings_of(tmp_path, capsys, lrtl_rescaled=poor, lrtl_self_trained=student)
    assert text.count("may have failed") == 1 and "ask for" not in text


@pytest.mark.parametrize(("torn", "warns"), [(2, False), (10, True)])
def test_an_earlier_self_trained_run_is_judged_by_its_teachers(tmp_path, capsys, torn, warns):
    videos = {
        f"v{n}": {"weights": [1, 1], "agreement": 0.2 if n < torn else 0.8} for n in range(20)
    }
    stored = {"teachers": videos, "failure": "its teachers disagree widely on v0, v1"}
    assert warnings_of(tmp_path, capsys, lrtl_self_trained=stored).count("may have failed") == warns


def test_the_first_collapse_is_named_once_in_each_log_and_below_the_table(tmp_path, capsys):
    run, stop = tmp_path / "seed0", Event()
    training = replace(SCHEDULE, steps=200, decay_steps=200, checkpoint_every=200)
    warning = f"{run} has collapsed: its masks are uniform at step 75;"

    def batch(_seed, _step):
        return {"x": np.ones((1, 2), np.float32)}

    def objective(forward, batch, step):
        if step == 160:
            stop.set()
        is_uniform = step < 75 or 100 <= step < 125
        return {
            "loss": forward(batch["x"]).square().mean(),
            "contrast": torch.tensor(0.002 if is_uniform else 0.1),
            "largest": torch.tensor(0.5),
        }

    arguments = torch.nn.Linear(2, 2), TrainingTask(batch, objective), training, 0, "a: 1\n", run
    with pytest.raises(InterruptedError):
        fit(*arguments, stop)
    log = capsys.readouterr().err
    assert warning in log and log.count("has collapsed") == 1
    fit(*arguments)
    assert capsys.readouterr().err.count(warning) == 1
    warn_below_the_table(run)
    assert warning in capsys.readouterr().out


@pytest.mark.long
@pytest.mark.parametrize("collapses", [False, True])
def test_the_log_and_the_workflow_name_a_collapsed_run(motions, tmp_path, capsys, collapses):
    losses = replace(LOSSES, smoothness_weight=1e6) if collapses else LOSSES
    training = replace(TRAINING, steps=30, learning_rate=1.0 if collapses else 1e-3)
    train(motions, SAMPLES, NETWORK, losses, training, 0, run := tmp_path / "seed0")
    assert capsys.readouterr().err.count(f"{run} has collapsed") == collapses
    warn_below_the_table(run)
    assert (f"{run} has collapsed" in capsys.readouterr().out) == collapses
