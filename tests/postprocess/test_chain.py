"""The chain runs its steps in order, and keeps their state."""

from dataclasses import replace

import numpy as np
import pytest

from lrtl.postprocess.chain import Chain
from lrtl.postprocess.doubts import find_doubts
from lrtl.postprocess.scene import Scene
from lrtl.postprocess.step import Step
from lrtl.postprocess.window import Stretch, Window
from lrtl.settings.methods import REFINEMENTS, Method
from lrtl.settings.steps import STEPS, Entry
from tests.conftest import merge_config

STANDING = Stretch(0, 3, list)


class Invert(Step):
    def __init__(self, config):
        self.calls = 0

    def __call__(self, window, runner):
        self.calls += 1
        return replace(window, foreground=1 - window.foreground)

    def state(self):
        return {"calls": self.calls}

    def restore(self, state):
        self.calls = state["calls"]


@pytest.fixture
def config(monkeypatch):
    monkeypatch.setitem(REFINEMENTS, "probe", Method(f"{__name__}:Invert"))
    return merge_config(refinement="probe", outlines="components", steady=0)


def test_a_mask_that_the_refinement_has_replaced_is_not_doubtful_for_that_reason(config):
    soft, scene = np.zeros((3, 4, 6), np.float32), Scene()
    soft[..., 2:] = 1
    window = Window(np.zeros((3, 8, 12, 3), np.uint8), soft, [], [])
    for mask in Chain(config, None).postprocess(window).frames:
        scene.add(mask)
    assert scene.summary()["agreement"] == 1 and not find_doubts(1, scene.summary(), 3, 0.3)


def test_a_state_waits_for_its_step_to_be_built(config):
    window = Window(np.zeros((3, 8, 12, 3), np.uint8), np.zeros((3, 4, 6), np.float32), [], [])
    first, second, third = (Chain(config, None, keep_unrefined=True) for _ in range(3))
    first.postprocess(window)
    second.restore(first.state())
    assert not second.steps.built
    third.restore(second.state())
    third.postprocess(window)
    assert third.steps["refinement"].calls == 2
    third.restore(first.state())
    assert third.steps["refinement"].calls == 1


def test_an_arena_needs_no_flow_for_a_refinement(config):
    chain = Chain(replace(config, fixed_camera="detect"), None)
    assert chain.needs_flow(STANDING)
    assert not chain.needs_flow(STANDING._replace(method="arena"))


@pytest.mark.parametrize(("camera", "needs_flow"), [("detect", False), ("ignore", True)])
def test_only_a_background_model_can_do_without_flow(camera, needs_flow):
    assert Chain(merge_config(fixed_camera=camera), None).needs_flow(STANDING) == needs_flow


def test_only_enabled_steps_are_built():
    assert [*Chain(merge_config(steady=0), None).steps] == ["boundaries"]


class Counted(Step):
    calls = 0

    def __call__(self, window, runner):
        self.calls += 1
        return window


@pytest.mark.parametrize("view", ["whole", "detect"])
@pytest.mark.parametrize("stage", ["inside", "motion", "draw", "masks"])
def test_a_new_first_step_of_any_stage_gets_flow_and_runs_once(stage, view, monkeypatch):
    steps = {"new": Entry(stage, f"{__name__}:Counted", lambda _: True)} | STEPS
    for module in ("settings.steps", "postprocess.steps"):
        monkeypatch.setattr(f"lrtl.{module}.STEPS", steps)
    chain = Chain(merge_config(fixed_camera="detect", field_of_view=view, steady=0), None)
    window = Window(np.zeros((2, 32, 48, 3), np.uint8), np.ones((2, 4, 6), np.float32), [], [])
    assert [mask.soft.shape for mask in chain.postprocess(window).frames] == [(32, 48)] * 2
    assert chain.needs_flow(STANDING) and chain.steps["new"].calls == 1
