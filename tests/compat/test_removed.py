"""A config that names a removed part loads, and says once what became of it."""

import pytest
import yaml

from lrtl.clips.records import Record
from lrtl.settings.layers import read_yaml
from lrtl.settings.loading import load_config
from lrtl.settings.resolve import resolve
from tests.compat.fixtures import unpack


@pytest.fixture
def load(tmp_path):
    def of(**stated):
        (tmp_path / "config.yaml").write_text(yaml.safe_dump(stated))
        return load_config(tmp_path)

    return of


def test_removed_keys_without_effect_load_in_silence(load, caplog):
    assert load(losses={"robust_flow_weight": 0, "trust_interior": 1}) == load()
    assert not caplog.messages


def test_an_experiment_with_a_removed_loss_leaves_with_its_rows_and_dependants(load, caplog):
    config = load(
        experiments={"mine": {"losses": {"robust_track_weight": 1}}, "cut": {"of": "mine"}},
        tables={"davis": ["mine", "flow_only", "distilled", "cut"], "demo": ["robust_flow"]},
        paper_tables={"own": {"datasets": ["davis"], "rows": {"a": "cut"}}},
    )
    assert (config["tables"]["davis"], config["tables"]["demo"]) == (["flow_only"], ["lrtl"])
    assert not {"mine", "cut"} & config["experiments"].keys()
    assert "own" not in config["paper_tables"]
    (said,) = caplog.messages
    assert [said.count(f" {name} ") for name in ("mine", "cut", "distilled")] == [1, 1, 1]


def test_a_removed_tracker_store_or_key_is_replaced(load, caplog):
    own = {"tracks": "far", "targets": "proposals", "consensus": [0, 1]}
    own["losses"] = {"target_weight": 1, "target_fade": 9}
    config = load(tracks={"tracker": "multi_flow"}, experiments={"mine": own})
    assert resolve(config, "davis", "mine")["tracks"]["tracker"] == "chained_flow"
    (said,) = caplog.messages
    assert all(name in said for name in ("multi_flow", "far", "consensus", "target_fade"))


@pytest.mark.parametrize("section", ["merge", "paper_merge"])
def test_the_static_scene_check_is_named_only_where_it_had_an_effect(load, caplog, section):
    clips = {"clips": {"merge": {"still": 0.3}}}
    assert load(datasets=clips, **{section: {"still": 0.0}}) == load() and not caplog.messages
    assert load(**{section: {"still": 0.3}}) == load()
    (said,) = caplog.messages
    assert "merge.still" in said


def test_a_clip_that_was_segmented_with_a_stated_static_scene_check_stays_current():
    earlier = Record({"merge.still": 0.0, "every": 1}, ["merge.still", "every"])
    assert earlier.difference(Record({"every": 1}, ["every"])) is None
    assert "every" in earlier.difference(Record({"every": 2}, ["every"]))


def test_the_options_of_a_users_code_keep_such_names(load):
    losses = {"custom_loss": "math:fsum", "custom_weight": 1, "loss_options": {"target_fade": 9}}
    assert "target_fade" in str(load(losses=losses)["losses"]["loss_options"])


def test_only_a_config_of_format_1_has_aliases_of_experiments(load, tmp_path):
    assert not any("." in name for name in load()["experiments"])
    assert "lrtl.frame" in load(tables={"davis": ["lrtl.frame"]})["experiments"]
    first = read_yaml(unpack(1, tmp_path / "first") / "config.yaml")
    assert "lrtl.published" in load(**first)["experiments"]


def test_a_removed_preset_is_replaced_unless_it_is_the_users_own(load, caplog):
    config = load(preset="lrtl", presets={"lrtl": {"training": {"steps": 9}}})
    assert config == load(preset="laptop") and len(caplog.messages) == 1
    own = load(preset="dino", presets={"dino": {"seeds": [0]}})
    assert own["preset"] == "dino" and own["paper_merge"] == load()["paper_merge"]
