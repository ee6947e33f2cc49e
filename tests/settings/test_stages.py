"""Settings of stages: ranges, what they say of themselves, and the code behind their names."""

from dataclasses import fields, replace
from typing import get_args

import pytest
from pydantic import TypeAdapter, ValidationError

from lrtl.exact.clustering import METHODS as CLUSTERINGS
from lrtl.exact.segmentation import SEGMENTERS
from lrtl.losses.flow import MODELS
from lrtl.masks.merge import DECISIONS, GROUPINGS
from lrtl.models.maskformer import UPSAMPLING
from lrtl.motion.grids import AUXILIARY
from lrtl.motion.windows import BOUNDARIES
from lrtl.settings.config import Config
from lrtl.settings.stages import SECTIONS, MergeConfig, NetworkConfig
from lrtl.settings.types import explain
from tests.conftest import merge_config
from tests.losses.helpers import CONVENTIONS
from tests.small import LOSSES, SAMPLES, TRAINING


def test_every_setting_says_what_it_is():
    for name, stage in SECTIONS.items():
        schema = TypeAdapter(stage).json_schema()
        assert schema["description"], name
        for field in fields(stage):
            assert schema["properties"][field.name].get("description"), f"{name}.{field.name}"


def test_the_code_knows_every_name_that_settings_have():
    known = {
        ("tracks", "auxiliary"): AUXILIARY,
        ("samples", "boundary"): [*BOUNDARIES, "auto"],
        ("network", "decoder"): [*UPSAMPLING, "auto"],
        ("losses", "flow_loss"): CONVENTIONS,
        ("losses", "flow_model"): MODELS,
        ("merge", "grouping"): GROUPINGS,
        ("merge", "decision"): DECISIONS,
    }
    for (section, key), names in known.items():
        types = {field.name: field.type for field in fields(SECTIONS[section])}
        assert set(get_args(types[key])) == set(names), f"{section}.{key}"
    methods = get_args(Config.model_fields["movi_methods"].annotation)[0]
    assert set(get_args(methods)) == set(SEGMENTERS) > set(CLUSTERINGS)


@pytest.mark.parametrize(
    ("settings", "changes", "message"),
    [
        (SAMPLES, {"track_filter": 10}, "track_filter is 10, expected an odd number"),
        (SAMPLES, {"track_floor": 0.8}, "track_floor is 0.8, expected at most track_visib"),
        (SAMPLES, {"flow_clip": 0}, "flow_clip is 0, expected greater than 0"),
        (LOSSES, {"flow_loss": "gwm"}, "flow_loss is 'gwm', expected 'released', 'paper' or"),
        (LOSSES, {"rank": 0}, "rank is 0, expected greater than 0"),
        (
            LOSSES,
            dict.fromkeys(("flow_weight", "trajectory_weight", "smoothness_weight"), 0.0),
            "loss weights is {.*}, expected one above 0",
        ),
        (TRAINING, {"decay_steps": 3}, "decay_steps is 3, expected at least steps"),
        (TRAINING, {"gradient_clip": 0}, "gradient_clip is 0, expected greater than 0"),
        (TRAINING, {"warmup_steps": -1}, "warmup_steps is -1, expected greater than or equal"),
        (merge_config(), {"affinity_floor": 0.0}, "affinity_floor is 0.0, expected greater"),
        (merge_config(), {"affinity": "sound"}, "affinity is 'sound', expected 'motion', 'p"),
    ],
)
def test_what_is_out_of_range_is_named_in_a_line(settings, changes, message):
    with pytest.raises(ValidationError) as error:
        replace(settings, **changes)
    said = explain(error.value)
    assert "\n" not in said
    with pytest.raises(ValueError, match=message):
        raise ValueError(said)


def test_numbers_may_come_as_text():
    """From flags, and from YAML, which reads 1e-4 as text."""
    assert replace(TRAINING, learning_rate="7e-4", steps="9").learning_rate == 7e-4
    assert NetworkConfig("unet", "4", 3, ["48", "80"], "area", "paper").input_size == (48, 80)


def test_settings_that_are_none_and_that_lack_are_named():
    whole = vars(merge_config())
    for given, message in ((whole | {"pace": 1}, "pace is unknown"), ({}, "affinity is missing")):
        with pytest.raises(ValidationError) as error:
            MergeConfig(**given)
        assert explain(error.value) == message


@pytest.mark.parametrize(
    ("changes", "reach"),
    [
        ({}, 7),
        ({"neighbours": 1}, 8),
        ({"track_filter": 11}, 11),
        ({"context": 20, "neighbours": 1, "track_filter": 11}, 26),
    ],
)
def test_tracks_are_looked_at_as_far_as_windows_and_averages_go(changes, reach):
    samples = replace(SAMPLES, **changes)
    assert samples.reach("exact") == reach
    assert samples.reach("released") == 50


def test_a_shifted_window_looks_twice_as_far():
    assert SAMPLES.shifted_reach == 13  # the first frame's window is shifted to 0 to 12


def test_flow_alone_reads_no_tracks():
    flow = replace(LOSSES, trajectory_weight=0.0, smoothness_weight=0.0)
    assert not flow.reads_tracks
    for name in ("trajectory", "smoothness", "reconstruction", "perspective", "track_flow"):
        assert replace(flow, **{f"{name}_weight": 0.1}).reads_tracks
