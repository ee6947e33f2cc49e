"""A user's loss, network and tracker get their options, and fail early or not at all."""

import sys
from dataclasses import replace
from itertools import count
from textwrap import dedent

import numpy as np
import pytest
import torch
from safetensors.torch import load_file
from torch import nn

from lrtl.files.user_code import code_digest
from lrtl.models.building import build_network, copy_network, start_training
from lrtl.motion.own_tracker import OwnTracker
from lrtl.settings.custom import pinned, upgraded, why_missing
from lrtl.settings.resolve import resolve
from lrtl.train.learner import learning_rate
from lrtl.train.metrics import read_metrics
from lrtl.train.own_code import custom_term, rehearse
from lrtl.train.segmenter import train
from tests.conftest import assert_same_bytes, tracks_config
from tests.small import LOSSES, NETWORK, SAMPLES, TRAINING, read_config
from tests.train.helpers import count_steps, kill

NUMBERS = count()


@pytest.fixture
def own(tmp_path, monkeypatch):
    """Write a module, and name its definition `it`."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])

    def write(code):
        name = f"own_code_{next(NUMBERS)}"
        (tmp_path / f"{name}.py").write_text("import torch\nfrom torch import nn\n" + dedent(code))
        return f"{name}:it"

    return write


def term(name, **options):
    losses = replace(LOSSES, custom_loss=name, custom_weight=1.0, loss_options=options)
    return custom_term(torch.zeros(1, 2, 4, 4, requires_grad=True).softmax(1), {}, losses)


SCALED = """
    class it(nn.Module):
        def __init__(self, scale, learns=False):
            super().__init__()
            self.scale = nn.Parameter(torch.tensor(scale), learns)
        def forward(self, masks, batch, config):
            return self.scale * masks.mean()
"""


def test_a_function_and_a_class_get_their_options(own):
    assert term(own("def it(masks, batch, config, k): return k * masks.mean()"), k="1e1") == 5
    assert term(own(SCALED), scale=4.0) == 2


OUTSIDE = """
    scale = nn.Parameter(torch.tensor(4.0))
    def it(masks, batch, config, **_):
        return scale * masks.mean()
"""


@pytest.mark.parametrize(("code", "warnings"), [(SCALED, 0), (OUTSIDE, 1)])
def test_parameters_outside_a_module_are_named_once(own, capsys, code, warnings):
    name = own(code)
    assert [term(name, scale=4.0, learns=True) for _ in range(2)] == [2, 2]
    assert capsys.readouterr().err.count(f"parameters of {name} stay fixed") == warnings


LEARNED = """
    class it(nn.Module):
        def __init__(self):
            super().__init__()
            self.head = nn.Sequential(nn.BatchNorm2d(1), nn.Dropout(0.5), nn.Conv2d(1, 1, 1))
            self.level = nn.Parameter(torch.tensor(0.0))
            self.fixed = nn.Parameter(torch.tensor(2.0), requires_grad=False)
        def forward(self, masks, batch, config):
            return self.head(masks[:, :1]).square().mean() + (self.level - self.fixed) ** 2
"""


@pytest.mark.long
def test_a_module_is_trained_and_resumes_bit_for_bit(own, motions, tmp_path, monkeypatch):
    losses = replace(LOSSES, custom_loss=own(LEARNED), custom_weight=1.0)
    stages = motions, SAMPLES, NETWORK, losses, TRAINING, 0
    train(*stages, tmp_path / "whole")
    steps = count_steps(monkeypatch, kill)
    with pytest.raises(KeyboardInterrupt):
        train(*stages, tmp_path / "killed")
    train(*stages, tmp_path / "killed")
    assert len(steps) == 8 + TRAINING.steps - TRAINING.checkpoint_every
    assert_same_bytes(tmp_path / "whole", tmp_path / "killed")

    state = load_file(tmp_path / "whole/loss.safetensors")
    # While a gradient hardly changes, each step of Adam is as long as its learning rate.
    rates = [learning_rate(step, TRAINING) for step in range(TRAINING.steps)]
    assert state["level"].item() == pytest.approx(sum(rates), rel=0.05)
    assert state["fixed"] == 2 and state["head.0.num_batches_tracked"] == TRAINING.steps


def test_options_belong_to_the_code_that_they_were_stated_for():
    config = read_config()
    config["tracks"] = config["tracks"] | {"tracker": "a:B", "tracker_options": '{"k":1}'}
    assert resolve(config, "davis", "lrtl")["tracks"]["tracker_options"] == '{"k":1}'
    assert resolve(config, "davis", "proposals")["tracks"]["tracker_options"] == "{}"
    with pytest.raises(ValueError, match="network_options"):
        replace(NETWORK, network_options={"k": 1})


@pytest.mark.parametrize("is_loaded", [False, True])
def test_frozen_parts_keep_their_mode(own, is_loaded):
    name = own("""
        def it(config, is_loaded):
            frozen = nn.Sequential(nn.BatchNorm2d(3), nn.Dropout()).requires_grad_(False).eval()
            model = nn.Sequential(frozen, nn.Conv2d(3, config.components, 1), nn.Dropout())
            return model.eval() if is_loaded else model
    """)
    model = build_network(replace(NETWORK, network=name, network_options={"is_loaded": is_loaded}))
    modes = [part.training for part in start_training(model).modules()]
    assert modes == [True, False, False, False, True, True]
    assert start_training(nn.Dropout().eval()).training


def test_the_copy_of_a_network_has_hooks_of_its_own(own):
    name = own("""
        class it(nn.Module):
            def __init__(self, config):
                super().__init__()
                self.body, self.found = nn.Conv2d(3, config.components, 1), {}
                self.body.register_forward_hook(lambda _, __, out: self.found.update(x=out))
            def forward(self, frames):
                self.body(frames)
                return self.found["x"]
    """)
    model, frames = build_network(replace(NETWORK, network=name)), torch.ones(1, 3, 4, 4)
    assert torch.equal(copy_network(model)(frames), model(frames))


def test_a_network_that_would_fail_at_inference_fails_first(own):
    name = own("""
        class it(nn.Conv2d):
            def __init__(self, config):
                super().__init__(3, config.components, 1)
            def forward(self, frames):
                return super().forward(frames) if self.training else self.missing
    """)
    network = replace(NETWORK, network=name)
    with pytest.raises(AttributeError, match="after its training"):
        rehearse(build_network(network), network)


@pytest.mark.parametrize(
    ("custom", "flow", "named"), [("nan", 1, "custom_loss"), (1, "inf", "flow")]
)
def test_a_nan_names_its_term(tmp_path, custom, flow, named):
    row = {"loss": "nan", "gradient_norm": "nan", "custom": custom, "flow": flow}
    with pytest.raises(FloatingPointError, match=named):
        read_metrics([{"step": 3} | {k: torch.tensor(float(v)) for k, v in row.items()}], tmp_path)


@pytest.mark.parametrize(
    ("result", "problem"),
    [
        ("p, v", None),
        ("p[:, ::-1], v", "miss their queries"),
        ("p, v / 2", "booleans"),
        ("p[0], v", "return"),
    ],
)
def test_the_output_of_a_tracker_is_checked(own, tmp_path, result, problem):
    name = own(f"""
        class it:
            def __init__(self, source, config, speed):
                self.frames, self.size, self.speed = 3, (40, 90), speed
            def track(self, points, frame, first, last):
                p = (torch.tensor(points) + self.speed * torch.arange(3)[:, None, None]).numpy()
                v = p[:, 0] > -1
                return {result}
    """)
    config = replace(tracks_config(1, 8), tracker=name, tracker_options={"speed": 2})
    tracker, points = OwnTracker(tmp_path, config), np.float32([[80, 50, 9], [1, 2, 30]])
    if problem:
        with pytest.raises(ValueError, match=problem):
            tracker.track(points, 0, 0, 2)
    else:
        np.testing.assert_array_equal(tracker.track(points, 0, 0, 2)[0][2], points + 4)


def test_a_digest_is_that_of_any_python_and_an_earlier_one_stays_valid(own):
    name = own("""def it(b): return f"{b['x']!r:>{9}} and " f'{b}' 'more'""")
    module = name.partition(":")[0]
    assert code_digest(module, "it") == "1162d165a996"  # as Python 3.11 and 3.13 give it
    earlier = f"{name}@{code_digest(module, 'it', as_unparsed=True)}"
    assert upgraded(earlier) == pinned(name) != earlier and upgraded(f"{name}@0") == f"{name}@0"


def test_a_file_name_in_place_of_a_module_is_explained(own):
    assert "my_loss:entropy" in why_missing("my_loss.py:entropy")[1]
