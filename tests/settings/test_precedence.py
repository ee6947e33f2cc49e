"""A user's setting wins over a preset."""

import pytest
import yaml

from lrtl.clips.qualities import Options
from lrtl.settings.layers import ROOT
from lrtl.settings.loading import load_config
from lrtl.settings.resolve import resolve
from lrtl.settings.user import read_user_config

DEFAULTS = yaml.safe_load((ROOT / "workflow/defaults.yaml").read_text())


def settings(folder, stated, experiment="lrtl"):
    (folder / "config.yaml").write_text(yaml.safe_dump(stated | {"preset": "laptop"}))
    return resolve(load_config(folder), "davis", experiment)


@pytest.mark.parametrize(("steps", "decay"), [(9, 600), (3000, 3000), (5000, 5000)])
def test_stated_steps_are_trained_to_their_end(tmp_path, steps, decay):
    training = settings(tmp_path, {"training": {"steps": steps}})["training"]
    assert (training["steps"], training["decay_steps"]) == (steps, decay)
    assert training["optimizer"] == "muon"  # the rest of the preset applies


@pytest.mark.parametrize("preset", ["laptop", "cpu", "gpu", "paper"])
def test_stated_steps_reach_self_training_at_every_preset_but_no_pretraining(tmp_path, preset):
    (tmp_path / "config.yaml").write_text(f"preset: {preset}\ntraining: {{steps: 3000}}")
    config = load_config(tmp_path)
    training = resolve(config, "davis", "lrtl_self_trained")["training"]
    assert (training["steps"], training["decay_steps"]) == (3000, 3000)
    assert resolve(config, "synthetic", "proposals")["training"]["steps"] == 2500


def test_an_experiment_keeps_what_it_varies(tmp_path):
    ranks = [settings(tmp_path, {"losses": {"rank": 2}}, name) for name in ("lrtl", "rank_3")]
    assert [one["losses"]["rank"] for one in ranks] == [2, 3]


def test_a_setting_of_an_experiment_wins_over_its_value_for_a_preset(tmp_path):
    stated = {"experiments": {"tracks_only": {"samples": {"track_count": 50}}}}
    assert settings(tmp_path, stated, "tracks_only")["samples"]["track_count"] == 50


def test_a_setting_for_all_datasets_wins_over_the_presets_for_one(tmp_path):
    flow = settings(tmp_path, {"flow": {"updates": 2}})["flow"]
    assert (flow["updates"], [*flow["size"]]) == (2, [480, 856])


def test_only_davis_has_the_finer_flow(tmp_path):
    (tmp_path / "config.yaml").write_text("preset: laptop\ndatasets: {mine: {folder: videos}}")
    (tmp_path / "videos").mkdir()
    config = load_config(tmp_path)
    assert resolve(config, "davis", "lrtl")["flow"]["updates"] == 12
    assert resolve(config, "mine", "lrtl")["flow"]["updates"] == 5


def test_a_users_own_preset_wins_over_their_sections(tmp_path):
    stated = {"flow": {"updates": 2}, "presets": {"laptop": {"flow": {"updates": 3}}}}
    assert settings(tmp_path, stated)["flow"]["updates"] == 3


def test_of_a_copy_of_the_defaults_only_the_edits_count(tmp_path):
    flow = settings(tmp_path, DEFAULTS | {"flow": DEFAULTS["flow"] | {"updates": 7}})["flow"]
    assert (flow["estimator"], flow["updates"]) == ("raft_small", 7)


@pytest.mark.parametrize(
    ("quality", "section", "own"),
    [("instant", "merge", {"fixed_camera": "ignore"}), ("sam2", "flow", {"size": [96, 160]})],
)
def test_it_wins_over_a_quality_too(tmp_path, quality, section, own):
    (tmp_path / "config.yaml").write_text(yaml.safe_dump({section: own}))
    options = Options(quality, user_config=read_user_config(tmp_path)[0])
    assert own.items() <= options.settings[section].items()
