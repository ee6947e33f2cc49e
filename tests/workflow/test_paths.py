"""Which files a training is given."""

from pathlib import Path

import pytest

from lrtl.datasets import davis
from lrtl.settings.resolve import resolve, run_of
from lrtl.settings.unseen import hold_out_teachers
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.inputs.tables import Tables
from tests.small import read_config

FRAMES = "results/datasets/{dataset}/{sequence}"
MASKS = "results/masks/{dataset}/{targets}/seed{seed}/{sequence}"


class Job(dict):
    """Wildcards, as Snakemake hands them over: names that are attributes, too."""

    __getattr__ = dict.__getitem__


@pytest.fixture
def config():
    return read_config()


def test_the_teachers_of_an_unseen_experiment_hold_the_scored_videos_out_too(config):
    own = config["experiments"]
    own["other"] = {"of": "lrtl_rescaled", "merge": {"steady": 3}}
    own["lrtl_self_trained"] |= {"unseen": True, "teachers": ["segment_refined", "other"]}
    hold_out_teachers(own)
    assert own["lrtl_self_trained"]["teachers"] == ["segment_refined", "other_unseen"]
    run = run_of(config, "davis", "other_unseen")[1]
    for name, count in (("lrtl_self_trained", 30), (run, 30), ("lrtl_rescaled", 50)):
        names = Paths(config).learnt(Job(dataset="davis", experiment=name))["davis"]
        assert len(names) == count and {*names} >= {*davis.SEQUENCES} - {*davis.SCORED}
    assert resolve(config, "davis", "other_unseen") == resolve(config, "davis", "other")


def test_what_is_scored_is_not_trained_on_where_it_is_to_be_unseen(config):
    """Neither its frames nor the masks that it would be taught by, which are of the first seed."""
    config |= {"preset": "paper"}
    config["experiments"]["both"] = {"unseen": True, "targets": "proposals"}
    paths, training = Paths(config), Job(dataset="davis", experiment="both", seed="2")
    names = [name for name in davis.SEQUENCES if name not in davis.SCORED]
    frames = paths.every(FRAMES, learnt=True)(training)
    assert frames == [f"results/datasets/davis/{name}" for name in names] and len(names) == 30
    masks = [f"results/masks/davis/proposals/seed0/{name}" for name in names]
    assert paths.targets(MASKS)(training) == masks
    lrtl = Job(dataset="davis", experiment="lrtl", seed="2")
    assert paths.targets(MASKS)(lrtl) == []
    assert len(paths.every(FRAMES, learnt=True)(lrtl)) == 50


def test_still_images_are_for_networks_that_see_frames(config):
    config["tables"]["davis"] = ["proposals", "flow_only", "layered_adapted", "ar_corrector"]
    runs = Tables(Paths(config)).stills("{experiment} {benchmark} {seed}")(Job(dataset="davis"))
    assert {run.split()[0] for run in runs} == {"flow_only"}


def test_refining_reads_the_objects_of_what_it_refines(config):
    paths = Paths(config | {"preset": "cpu"})
    objects = "results/objects/{dataset}/{refines}/seed{seed}/{sequence}"
    for experiment, refines in (("refined", "proposals"), ("lrtl_refined", "lrtl"), ("lrtl", None)):
        job = Job(dataset="davis", experiment=experiment, seed="1", sequence="dog")
        expected = [f"results/objects/davis/{refines}/seed1/dog"] if refines else []
        assert paths.refined(objects)(job) == expected


def test_selectors_of_all_seeds_judge_the_same_masks(config):
    paths = Paths(config | {"preset": "paper", "sequences": ["dog"]})
    objects = "results/objects/{dataset}/{refines}/seed{seed}/{sequence}"
    known = {"ar": "layered", "ar_crf": "layered_adapted"}  # this one merges another's components
    for experiment, refines in known.items():
        job = Job(dataset="davis", experiment=experiment, seed="2")
        assert paths.judged(objects)(job) == [f"results/objects/davis/{refines}/seed0/dog"]


def test_objects_are_those_of_a_network_that_knows_some(config):
    paths = Paths(config | {"preset": "cpu"})
    components = "results/components/{dataset}/{components}/seed{seed}/{sequence}.zarr"
    for experiment, known in (("layered_sam", "layered"), ("proposals", None), ("lrtl", None)):
        job = Job(dataset="davis", experiment=experiment, seed="1", sequence="dog")
        expected = [f"results/components/davis/{known}/seed1/dog.zarr"] if known else []
        read = paths.every(components, needed=paths.tells_apart)
        assert read(job) == expected


def test_a_motion_sheet_shows_the_tracks_that_a_table_needs(config):
    """Those of a tracker that takes days are not made for a picture."""
    for dataset, tracks in (("davis", "cotracker2"), ("davis17m", "chained_flow")):
        job = Job(dataset=dataset, sequence="dog")
        assert Tables(Paths(config)).motion("{dataset} {sequence} {tracks}")(job) == [
            f"{dataset} dog {tracks}"
        ]


def test_a_checkout_that_was_moved_has_the_same_inputs(config, monkeypatch):
    monkeypatch.chdir(Path(__file__).parents[2])
    job = Job(dataset="davis", experiment="proposals", seed="0")
    weights = Paths(config).network(job)["weights"]
    assert weights == "lrtl/models/shipped/proposals/seed0/weights.safetensors"


def test_what_others_learn_from_does_not_depend_on_the_seeds_of_a_call(config):
    config |= {"preset": "cpu", "sequences": ["dog"], "seeds": "1,2"}
    job = Job(dataset="davis", experiment="flow_only", seed="1")
    assert Paths(config).proposed("{run}")(job) == ["proposals/seed0"]


def test_networks_that_know_what_is_drawn_go_on_by_a_rule_of_their_own(config):
    paths = Paths(config | {"preset": "cpu", "sequences": ["dog"]})
    going_on, others = (paths.adapting(yes).split("|") for yes in (True, False))
    assert going_on == ["ar_corrector", "layered_adapted", "ar_corrector_alone"]
    composes = [paths.composes(Job(dataset="davis", experiment=name)) for name in going_on]
    assert composes == ["--composes=True", "--composes=True", "--composes=False"]
    self_trained = paths.self_training().split("|")
    assert sorted([*going_on, *others, *self_trained]) == sorted(config["experiments"])
    objects = "results/objects/{dataset}/{taught}/seed{seed}/{sequence}"
    for experiment, taught in (("ar_corrector", "layered"), ("layered_adapted", "ar")):
        job = Job(dataset="davis", experiment=experiment, seed="1")
        assert paths.taught(objects)(job) == [f"results/objects/davis/{taught}/seed1/dog"]
        start = {"ar_corrector": "refined", "layered_adapted": "layered"}[experiment]
        begun = paths.network(job, begin=True)["weights"]
        assert begun == f"results/runs/synthetic/{start}/seed1/weights.safetensors"


def test_what_goes_on_learning_sees_another_gap_than_it_is_used_at(config):
    paths = Paths(config)
    gaps = {"davis": (1, 2), "fbms59": (3, 6), "ytvos18m": (3, 1)}
    for dataset, (used, other) in gaps.items():
        job = Job(dataset=dataset, experiment="layered_adapted", seed="0")
        assert (paths.gap(job), paths.other_gap(job)) == (f"--gap={used}", f"--gap={other}")


def test_a_joint_training_sees_each_data_set_by_its_own_flow_and_gaps(config):
    config["datasets"]["fbms59"]["flow"] |= {"estimator": "dis"}
    config["sequences"] = ["dog", "tennis", "frog"]  # tennis is of two data sets
    paths, job = Paths(config), Job(dataset="davis", experiment="gwm_joint", seed="0")
    flow = paths.every("results/flow/{dataset}/{sequence}/{flow}.zarr", learnt=True)(job)
    assert flow == [
        "results/flow/davis/dog/raft_large.zarr",
        "results/flow/davis/tennis/raft_large.zarr",
        "results/flow/segtrackv2/frog/raft_large.zarr",
        "results/flow/fbms59/tennis/dis.zarr",
    ]
    assert paths.gaps(job) == "--gaps 1,2 1,2 1,2 3,6"
    assert paths.gaps(Job(dataset="fbms59", experiment="gwm", seed="0")) == ""


def test_what_a_trainings_result_does_not_depend_on_is_told_apart(config):
    """Snakemake heeds a change of `flags`, and so trains again, but none of `pace`."""
    paths, job = Paths(config), Job(dataset="davis", experiment="lrtl", seed="0")
    assert "--steps=5000" in paths.flags("training")(job)
    assert "checkpoint" not in paths.flags("training")(job)
    assert paths.pace(job, []) == "--checkpoint-every=250 --workers=4"


def test_a_small_preset_adapts_for_fewer_steps(config):
    job = Job(dataset="davis", experiment="ar_sequence", seed="0")
    flags = [Paths(config | {"preset": preset}).adapt(job) for preset in ("paper", "cpu")]
    assert flags == ["--adapt=200", "--adapt=40"]
