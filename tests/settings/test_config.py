"""The config as a whole: what is not right is named where it stands, before anything runs."""

import pytest

from lrtl.settings.config import check, check_run
from lrtl.settings.resolve import merged_as_papers
from tests.small import read_config

CHAINED = "chained_flow"


@pytest.mark.parametrize("preset", list(read_config()["presets"]))
def test_the_config_is_right_at_every_preset(config, preset):
    check(config | {"preset": preset})


def test_every_row_of_a_paper_can_be_run(config):
    config["experiments"] |= merged_as_papers(config)
    for preset in ("paper", "gpu", "cpu", "fast", "short"):
        for experiment in config["experiments"]:
            check_run(config | {"preset": preset}, "davis", experiment)


@pytest.mark.parametrize(
    ("section", "key", "value", "message"),
    [
        ("losses", "ranks", 5, "config.losses.ranks is unknown"),
        ("flow", "gaps", [0], r"config of .*: gaps is \(0,\), expected frame gaps"),
        (
            *("datasets", "davis", {"flow": {"gaps": [-2, 2]}, "tracks": {"tracker": CHAINED}}),
            r"flow.gaps of davis is \(-2, 2\), expected \[-1, 1\] too",
        ),
        ("flow", "gaps", [-1, 1, 2], r"gaps of davis .* \[-2, -1, 1, 2\] too, for samples.quad"),
        ("objects", "gap", 27, "tracks.radius of davis is 26, expected at least 27 frames"),
        ("samples", "context", 30, "tracks.radius of davis is 26, expected at least 36 frames"),
        ("network", "components", 17, "components of davis is 17, expected at most 16 for corr"),
        ("samples", "quad_gaps", [-1], "config.samples.quad_gaps.0 is -1, expected greater"),
        ("flow", "estimator", "raft", "config.flow.estimator is 'raft', expected 'raft_large'"),
        ("flow", "weights", "a.pth", "config.flow is .*'weights'.*, which the workflow sets"),
        ("training", "precision", "half", "config.training.precision is 'half', expected 'auto'"),
        ("experiments", "longer", {"tracks": {"stride": 8}}, "experiments.longer.tracks is {"),
        ("experiments", "longer", {"tracks": "mine"}, "unknown store of tracks 'mine' .* of chai"),
        ("experiments", "wide", {"losses": {"rnk": 8}}, "experiments.wide.losses.rnk is unknown"),
        ("experiments", "wide", {"samples": {"flip": 2}}, "wide.samples.flip is 2, expected less"),
        ("experiments", "often", {"seeds": [1]}, "config.experiments.often.seeds is unknown"),
        ("experiments", "a.b", {}, "config.experiments.a.b"),
        ("experiments", "both", {"joint_with": ["movi"]}, "joint_with.0 is 'movi', expected"),
        ("presets", "mine", {}, "config.presets.mine.seeds is missing"),
        ("presets", "mine", {"seeds": [0], "flow": {"size": 9}}, "presets.mine.flow.size is 9"),
        (
            *("paper_tables", "mine", {"datasets": ["davis"], "rows": {"Ours": "ours"}}),
            "unknown experiment 'ours' in the config",
        ),
        (
            *(
                "paper_tables",
                "two",
                {"datasets": ["davis", "demo"], "rows": {}, "each": "sequence"},
            ),
            "two.datasets is .*, expected one, as `each` is given",
        ),
        ("tables", "davis", ["flow_onyl"], "unknown experiment 'flow_onyl' .* one of .*flow_only"),
        ("tables", "mine", ["lrtl"], "unknown dataset 'mine' in the config; one of davis, seg"),
    ],
)
def test_what_is_not_right_is_named(config, section, key, value, message):
    config[section][key] = value
    if key == "components":  # only this affinity compares all groupings
        config["merge"]["affinity"] = "motion"
    if key == "longer":
        config["tables"]["davis"] = ["longer"]
    with pytest.raises(ValueError, match=message):
        check(config)


def test_missing_settings_and_a_missing_mirror_are_named(config):
    with pytest.raises(ValueError, match=r"config\.mirror: .*/nowhere"):
        check(config | {"mirror": "/nowhere"})
    check(config | {"mirror": "https://example.org/mirror"})
    with pytest.raises(ValueError, match=r"config\.preste is unknown"):
        check(config | {"preste": "cpu"})
    del config["losses"]["rank"]
    with pytest.raises(ValueError, match=r"config.losses.rank is missing"):
        check(config)


@pytest.mark.long
@pytest.mark.parametrize("mirror", [2024, 1e5, {"a": "b"}, ["x"]])  # what Snakemake reads of names
def test_text_that_reads_as_something_else_is_to_be_quoted(config, mirror):
    quoted = r"""config.mirror is .*KEY='"TEXT"'"""
    with pytest.raises(ValueError, match=quoted):
        check(config | {"mirror": mirror})


def test_tracks_are_chained_from_the_flow_that_is_trained_on(config):
    """An experiment with another flow than its data set's names tracks that follow it."""
    config["preset"] = "cpu"
    config["experiments"]["other"] = {"flow": "dis"}
    config["tables"]["davis"] = ["other"]
    with pytest.raises(
        ValueError, match=r"experiments.other.flow is 'dis', expected raft_refined, "
    ):
        check(config)
    config["stores"]["tracks"]["chained_dis"] = {"tracker": CHAINED, "flow": "dis"}
    config["experiments"]["other"]["tracks"] = "chained_dis"
    check(config)
    config["experiments"]["other"] = {"flow": "dis", "losses": {"trajectory_weight": 0.0}}
    with pytest.raises(ValueError, match="expected raft_refined"):
        check(config)
    config["experiments"]["other"]["losses"]["smoothness_weight"] = 0.0  # which reads no tracks
    check(config)


def test_masks_are_followed_by_flow_from_frame_to_frame(config):
    config["preset"] = "cpu"
    config["experiments"]["slow"] = {"samples": {"quad_gaps": [2]}, "tracks": "cotracker2"}
    config["datasets"]["davis"] = {"flow": {"gaps": [-2, 2]}, "tracks": {"tracker": "cotracker2"}}
    with pytest.raises(ValueError, match=r"gaps of davis is .* \[-1, 1\] too, for merge.steady"):
        check_run(config, "davis", "slow")


def test_a_network_that_refines_masks_is_told_whose(config):
    config["preset"] = "cpu"
    for name, refines in (("refined", None), ("lrtl", "proposals")):
        stated = config["experiments"][name].pop("refines", None)
        config["experiments"][name] |= {"refines": refines} if refines else {}
        with pytest.raises(ValueError, match=rf"experiments.{name}.refines is .*refiner"):
            check_run(config, "davis", name)
        config["experiments"][name]["refines"] = stated
    check_run(config, "davis", "lrtl_refined")


def test_networks_for_flow_or_masks_go_on_from_what_is_drawn_by_masks(config):
    """Those that see flow are told by whose; others are trained on what is drawn or not at all."""
    config["preset"] = "cpu"
    for name in ("ar_corrector", "ar_flow", "layered_adapted"):
        check_run(config, "davis", name)
    narrow = {"start": "refined", "refines": "layered", "network": {"width": 8}}
    more = {"start": "flow_only", "network": {"components": 5}}
    alone = {"start": "proposals", "targets": "refined"}
    for name, stated, fault in (
        ("x", narrow, "x.network is "),
        ("y", alone, "y.start is 'prop"),
        ("z", more, "z.network is "),
    ):
        config["experiments"][name] = stated
        with pytest.raises(ValueError, match=fault):
            check_run(config, "davis", name)
    del config["experiments"]["layered_adapted"]["targets"]
    with pytest.raises(ValueError, match=r"experiments.layered_adapted.targets is None"):
        check_run(config, "davis", "layered_adapted")
    del config["experiments"]["ar_corrector"]["start"]
    config["experiments"]["ar_corrector"]["network"] = {"network": "refiner_correspondence"}
    expected = r"experiments.ar_corrector.trained_on is 'davis', expected synthetic"
    with pytest.raises(ValueError, match=expected):
        check_run(config, "davis", "ar_corrector")


def test_proposals_choose_among_more_components_than_motion_can(config):
    config["network"]["components"] = 17
    check_run(config, "davis", "with_proposals")


def test_names_and_settings_without_effect_are_refused(config):
    for where, stated, fault in (
        ("datasets", {"davis2016": {}}, r"config.datasets.davis2016 is 'davis2016', expected"),
        (
            "experiments",
            {"x": {"presets": {"cpuu": {}}}},
            r"x.presets is \['cpuu'\], .* paper, gpu, cpu",
        ),
        (
            "experiments",
            {"x": {"of": "lrtl", "training": {}}},
            r"x is \['training'\], .* `of`",
        ),
        (
            "experiments",
            {"x": {"of": "lrtl", "presets": {"cpu": {"training": {"steps": 9}}}}},
            r"x is \['training'\], .* `of`",
        ),
    ):
        with pytest.raises(ValueError, match=fault):
            check(config | {where: config[where] | stated})


def test_a_preset_alone_does_not_make_an_experiment_adapt(config):
    config["experiments"]["own"] = {"of": "lrtl", "presets": {"cpu": {"adapt": 5}}}
    with pytest.raises(ValueError, match=r"own\.adapt"):
        check(config)
