"""What the layers of the config come to: settings, runs, stores, seeds and sequences."""

import pytest

from lrtl.settings.config import check
from lrtl.settings.methods import SHIPPED, network_entry
from lrtl.settings.resolve import (
    as_paper,
    components_of,
    merged_as_papers,
    resolve,
    run_of,
    run_seeds,
    sequence_names,
    shipped_run,
    stores_of,
    tracks_follow,
)
from lrtl.settings.stages import SECTIONS


def test_layers_overlay_each_other(config):
    paper = resolve(config, "davis", "lrtl")
    assert paper["flow"]["estimator"] == "raft_large"
    assert paper["network"]["width"] == 64
    config["preset"] = "cpu"
    cpu = resolve(config, "davis", "flow_only")
    assert cpu["flow"]["estimator"] == "raft_refined"
    assert cpu["flow"]["updates"] == 12 and cpu["flow"]["precision"] == config["flow"]["precision"]
    assert cpu["losses"]["trajectory_weight"] == 0
    assert resolve(config, "demo")["flow"]["estimator"] == "dis_fast"
    assert config["losses"]["trajectory_weight"] == 5e-5  # untouched


@pytest.mark.parametrize(
    ("preset", "dataset", "experiment", "message"),
    [
        ("tpu", "davis", "lrtl", "unknown preset 'tpu'.*one of paper, gpu, cpu"),
        ("cpu", "davs", "lrtl", "unknown dataset 'davs'.*davis"),
        ("cpu", "davis", "ours", "unknown experiment 'ours'.*lrtl"),
    ],
)
def test_unknown_names_are_answered_with_the_known(config, preset, dataset, experiment, message):
    with pytest.raises(ValueError, match=message):
        resolve(config | {"preset": preset}, dataset, experiment)


def test_seeds_come_from_the_nearest_layer(config):
    assert run_seeds(config, "davis") == [0, 1, 2]
    assert run_seeds(config | {"preset": "cpu"}, "davis") == [0]
    assert run_seeds(config, "demo") == [0]
    for stated, seeds in (([3, 4], [3, 4]), ("0,1,2,1", [0, 1, 2]), (5, [5])):
        config["seeds"] = stated
        check(config)
        assert run_seeds(config | {"preset": "cpu"}, "demo") == seeds


def test_sequences_are_restricted_by_list_or_commas():
    available = ("dog", "goat", "camel")
    assert sequence_names({"sequences": None}, available) == list(available)
    assert sequence_names({"sequences": "camel,dog"}, available) == ["dog", "camel"]
    assert sequence_names({"sequences": ["goat"]}, available) == ["goat"]
    with pytest.raises(ValueError, match=r"unknown sequence 'cat'.*one of dog, goat, camel"):
        sequence_names({"sequences": "dog,cat"}, available)


def test_a_restriction_may_name_sequences_of_several_data_sets():
    available = ("dog", "goat")
    assert sequence_names({"sequences": "birdfall,dog"}, available) == ["dog"]
    with pytest.raises(ValueError, match=r"'birdfall', 'cars1' leave none.*one of dog, goat"):
        sequence_names({"sequences": "birdfall,cars1"}, available)


def test_a_name_of_two_datasets_can_be_restricted_to_one():
    config, available = {"sequences": "davis/tennis,dog,cars1"}, ("tennis", "dog", "cars1")
    assert sequence_names(config, available[:2], "davis") == ["tennis", "dog"]
    assert sequence_names(config, available[::2], "fbms59") == ["cars1"]
    with pytest.raises(ValueError, match="unknown sequence 'davis/cars1'"):
        sequence_names({"sequences": "davis/cars1"}, available, "davis")


def test_the_demo_is_the_same_at_any_preset(config):
    first, *rest = (resolve(config | {"preset": p}, "demo", "lrtl") for p in config["presets"])
    assert rest == [first] * len(rest)


def test_an_experiment_merged_otherwise_is_the_same_but_for_that(config):
    usual, other = (resolve(config, "davis", name) for name in ("lrtl", "lrtl_published"))
    assert usual.pop("merge")["decision"] == "video"
    merge = {"affinity": "dino_vitb8", "grouping": "normalised_cut", "decision": "frame"}
    assert other.pop("merge").items() >= merge.items()
    assert usual == other
    assert run_of(config, "davis", "lrtl_published") == ("davis", "lrtl")
    assert components_of(config, "davis", "lrtl_published") == "lrtl"


@pytest.mark.parametrize("preset", ["paper", "cpu"])
def test_ways_to_merge_are_those_that_their_rows_name(config, preset):
    config["preset"] = preset
    for row, name in config["paper_tables"]["merging"]["rows"].items():
        affinity = resolve(config, "davis", name)["merge"]["affinity"]
        assert affinity.split("_")[0] in row.replace("DINO", "dino"), row


def test_a_network_may_come_from_another_data_set(config):
    """Its components are of its own; what it was trained on is the other's."""
    assert run_of(config, "segtrackv2", "from_davis") == ("davis", "lrtl")
    assert components_of(config, "segtrackv2", "from_davis") == "from_davis"
    config["experiments"]["by_dis"] = {"of": "proposals", "flow": "dis"}
    assert components_of(config, "davis", "by_dis") == "by_dis"  # so are those of other flow
    assert run_of(config, "segtrackv2", "lrtl") == ("segtrackv2", "lrtl")


def test_a_training_has_the_network_whose_weights_it_begins_with(config):
    """Not its number of steps, nor how it is merged; and it makes components of its own."""
    config["preset"] = "cpu"
    refined, adapted = (resolve(config, "davis", name) for name in ("refined", "ar_corrector"))
    assert adapted["network"] == refined["network"]
    assert adapted["training"]["steps"] != refined["training"]["steps"]
    assert run_of(config, "davis", "ar_flow") == ("davis", "ar_corrector")
    assert components_of(config, "davis", "ar_flow") == "ar_flow"  # it refines something else
    assert components_of(config, "davis", "ar_crf") == "ar_sequence"


def test_rows_of_papers_are_merged_as_papers_do(config):
    merged = merged_as_papers(config)
    assert merged["rank_3_as_paper"] == {"of": "rank_3", "merge": config["paper_merge"]}
    assert as_paper(config, "lrtl_published") == "lrtl_published"  # says itself how it is merged
    assert as_paper(config, "refined_adapted") == "refined_adapted"  # as what it is of does
    assert as_paper(config, "lrtl") == "lrtl_as_paper"
    config["experiments"] |= merged
    assert run_of(config, "davis", "rank_3_as_paper") == ("davis", "rank_3")
    assert merged_as_papers(config | {"paper_merge": None}) == {}
    table = {"datasets": ["davis"], "rows": {"GWM with a CRF": "gwm_crf"}}
    merged = merged_as_papers(config | {"paper_tables": {"own": table}})
    assert merged["gwm_crf_as_paper"]["merge"] == config["paper_merge"] | {"outlines": "crf"}


def test_experiments_name_the_stores_that_are_unlike_their_data_sets(config):
    names = {name: stores_of(config, "davis", name) for name in config["experiments"]}
    assert names["lrtl"] == {"flow": "raft_large", "tracks": "cotracker2"}
    unlike = {name: s["tracks"] for name, s in names.items() if s["tracks"] != "cotracker2"}
    by_flow = {name for name, tracks in unlike.items() if tracks == "chained_flow"}
    as_command = dict.fromkeys(("segment", "segment_refined", "segment_sam2"), "instant")
    assert by_flow | as_command.keys() == {  # they learn from no tracks
        name
        for name in names
        if network_entry(resolve(config, "davis", name)["network"]["network"]).is_pretrained
    }
    unlike = {name: tracks for name, tracks in unlike.items() if name not in by_flow}
    assert unlike == {
        **as_command,
        "context_30": "longer",
        **{name: f"{name}-20" for name in ("tapir", "pips2", "bootstapir")},
        **{"shared_tracks": "shared", "released": "released"},
        "lrtl_on_excerpts": "laptop",
        **{name: "rendered" for name in config["paper_tables"]["control"]["rows"].values()},
        **{name: "instant" for name in names if name.startswith(("lrtl_self", "self_trained_"))},
    }
    assert resolve(config, "davis", "context_30")["tracks"]["radius"] == 36
    assert resolve(config, "davis", "released")["tracks"]["auxiliary"] == "released"
    config["preset"] = "cpu"
    assert stores_of(config, "davis", "lrtl") == {"flow": "raft_refined", "tracks": "joint_flow"}
    assert tracks_follow(config, "davis", "longer") == "raft_refined"


def test_the_experiment_released_has_every_released_value(config):
    """Every key with such a value has it."""
    settings = resolve(config, "davis", "released")
    for section, stage in SECTIONS.items():
        for field in stage.__dataclass_fields__.values():
            if "released" in getattr(field.type, "__args__", ()):
                assert settings[section][field.name] == "released", f"{section}.{field.name}"
    assert settings["merge"]["affinity"] == "dino_vits8"


def test_a_shipped_run_serves_its_own_settings_alone(config):
    for preset in config["presets"]:
        run = shipped_run(config | {"preset": preset}, "proposals", "0")
        assert run == SHIPPED / "proposals/seed0"
    assert shipped_run(config, "proposals", "1") is None
    training = {"training": {"steps": 100}}
    wider = {"proposals": config["experiments"]["proposals"] | training}
    assert shipped_run(config | {"experiments": wider}, "proposals", "0") is None


@pytest.mark.parametrize("preset", ["paper", "cpu", "fast"])
def test_rows_of_ablations_have_networks_of_their_own(config, preset):
    config["preset"] = preset
    for table in ("ar_table5", "ar_table6", "ar_table7", "ar_table8", "ar_table9"):
        rows = config["paper_tables"][table]["rows"].values()
        networks = [resolve(config, "davis17m", name)["network"] for name in rows]
        assert all(networks.count(network) == 1 for network in networks)


@pytest.mark.parametrize("preset", ["paper", "cpu"])
def test_refined_masks_keep_the_outlines_of_those_refined(config, preset):
    """To find them by colours once more takes off what is thin."""
    config["preset"] = preset
    for refining in ("refined", "ar", "ar_sequence", "lrtl_refined"):
        assert resolve(config, "davis", refining)["merge"]["outlines"] == "components"


def test_the_gpu_preset_has_the_networks_of_the_papers(config):
    for experiment in config["experiments"]:
        paper, gpu = (
            resolve(config | {"preset": p}, "davis", experiment) for p in ("paper", "gpu")
        )
        assert gpu["network"] == paper["network"] and gpu["flow"] == paper["flow"]
        assert gpu["training"]["steps"] == paper["training"]["steps"]


@pytest.mark.parametrize("experiment", ["gap_proposals", "boundaries"])
def test_the_networks_of_lrtl_segment_were_trained_as_their_experiments_state(config, experiment):
    assert shipped_run(config, experiment, "0").name == "seed0"
