"""The layers of `workflow/releases/` give the settings that each release's own code gave."""

import json
import lzma

import pytest
import yaml

import lrtl
from lrtl.settings.comparing import DEFAULTS
from lrtl.settings.config import check
from lrtl.settings.layers import ROOT, layered, read_yaml
from lrtl.settings.releases import PRE_RELEASE, layer_files
from lrtl.settings.resolve import AS_PAPER, merged_as_papers, resolve, run_seeds
from tests.compat.defaults import describe_run
from tests.compat.fixtures import FIRST, RELEASES, VERSIONS, unpack

RECORDED = [commit for commit in VERSIONS if commit != FIRST]
GONE = "no such setting"
# Two releases wrongly left these steps of a preset in the paper's merging. No layer restores them.
NO_POST_PROCESSING = {
    "merge.field_of_view": "whole",
    "merge.fixed_camera": "ignore",
    "merge.tracking": "none",
}
# What the upgrade notes of 0.5.0 to 0.7.0 told users to write, and the release that it kept.
PASTED_LINES = {
    "0.6.0": """
network: {decoder: paper}
presets:
  paper: {tracks: {windows: reflected}}
  gpu: {tracks: {windows: reflected}}
  laptop: {tracks: {tracker: long_flow, windows: reflected}}
""",
    "0.5.0": """
network: {decoder: paper}
presets:
  paper: {tracks: {windows: reflected}, training: {ema_cap: 0.9999}}
  gpu: {tracks: {windows: reflected}, training: {ema_cap: 0.9999}}
  laptop:
    tracks: {tracker: long_flow, windows: reflected}
    network: {key_noise: 0.0, logit_range: 0.0}
    losses: {track_scale: 12000.0, flow_loss: gwm_paper, flow_scale: 16.0, smoothness_ramp: 600}
    training: {weight_decay: 0.05}
""",
}


def load(release, preset, **stated):
    config = layered(ROOT, overrides={"preset": preset} | stated, release=release)
    check(config)
    config["experiments"] |= merged_as_papers(config)
    return config


def differences(now, was):
    """Compare two runs. A setting that a release lacked has the default of its declaration."""
    now = json.loads(json.dumps(now))
    was = {key: DEFAULTS.get(key.partition(".")[2], value) for key, value in now.items()} | was
    now = dict.fromkeys(was, GONE) | now
    return {key: (value, now[key]) for key, value in was.items() if now[key] != value}


def test_a_setting_that_disappears_is_a_difference():
    assert differences({}, {"losses.rank": 5}) == {"losses.rank": (5, GONE)}


@pytest.mark.long
@pytest.mark.parametrize("commit", RECORDED)
def test_every_run_of_a_release_keeps_its_settings(commit):
    """After a change of a default, add its earlier value to workflow/releases/."""
    recorded = json.loads(lzma.decompress((RELEASES / commit / "defaults.json.xz").read_bytes()))
    changed = {}
    for preset, was in recorded.items():
        config = load(VERSIONS[commit], preset)
        assert {dataset: config["tables"][dataset] for dataset in was["tables"]} == was["tables"]
        assert {dataset: run_seeds(config, dataset) for dataset in was["seeds"]} == was["seeds"]
        for run, settings in was["runs"].items():
            if VERSIONS[commit] in ("0.2.0", "0.3.0") and run.endswith(AS_PAPER):
                settings |= NO_POST_PROCESSING
            for key, values in differences(describe_run(config, *run.split()), settings).items():
                changed.setdefault(f"{key}: {values}", f"{run} at {preset}")
    assert not changed


@pytest.mark.long
@pytest.mark.parametrize("preset", ["paper", "cpu", "fast"])
def test_the_pre_release_keeps_the_settings_of_its_own_config(preset, tmp_path):
    own = layered(ROOT, [unpack(FIRST, tmp_path) / "config.yaml"], {"preset": preset}, "0.1.0")
    check(own)
    config = load(PRE_RELEASE, preset)
    for dataset in ("davis", "segtrackv2", "fbms59"):
        assert config["tables"][dataset] == own["tables"][dataset]
        for experiment in (*own["tables"][dataset], "context_30"):
            assert resolve(config, dataset, experiment) == resolve(own, dataset, experiment)


@pytest.mark.parametrize("release", PASTED_LINES)
def test_the_lines_of_earlier_upgrade_notes_keep_their_effect(release):
    lines = yaml.safe_load(PASTED_LINES[release])
    for preset in ("paper", "laptop"):
        expected = describe_run(load(release, preset), "davis", "lrtl")
        for recorded in (release, "0.7.0"):
            config = load(recorded, preset, **lines)
            assert not differences(describe_run(config, "davis", "lrtl"), expected)


def test_settings_for_a_preset_cost_an_experiment_none_of_its_aliases():
    config = load(None, "laptop")
    assert config["experiments"]["tracks_only"]["presets"]
    aliased, own = (resolve(config, "davis", name) for name in ("tracks_only.frame", "tracks_only"))
    assert aliased["merge"]["decision"] == "frame" and aliased["samples"] == own["samples"]


def test_a_fault_names_a_setting_that_exists():
    settings = resolve(layered(ROOT), "davis")
    for path in layer_files(ROOT):
        layer = read_yaml(path)
        assert layer.keys() <= {"settings", "at_preset", "faults"}
        for fault in layer.get("faults", ()):
            if "flag" in fault:  # a top-level key
                assert layer["settings"][fault["setting"]] == fault["value"]
                assert layered(ROOT)[fault["setting"]] != fault["value"]
                assert fault.keys() == {"setting", "value", "text", "flag"}
                continue
            section, key = fault["setting"].split(".")
            assert key in settings[section] and fault.keys() == {"setting", "value", "text"}


@pytest.mark.parametrize("release", [0.7, "0.7", "latest", True, "99.0.0"])
def test_a_wrong_release_is_refused_with_the_file_and_the_remedy(release, tmp_path):
    (path := tmp_path / "config.yaml").write_text(yaml.safe_dump({"defaults": release}))
    with pytest.raises(ValueError, match=f"{path}: defaults is .*{lrtl.__version__}"):
        layered(ROOT, [path])
