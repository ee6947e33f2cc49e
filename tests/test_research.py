"""The tutorial for researchers in miniature, and at its full size the conclusions that it draws."""

import doctest
import re
import shutil

import numpy as np
import pytest
import yaml

from bench.testbed import OTHER_SEEDS, PAPERS_LOSS, gain
from lrtl.datasets import testbed
from lrtl.files.images import read_mask
from lrtl.files.tables import read_csv
from lrtl.models.components import ComponentStore
from tests.conftest import ROOT
from tests.dry_runs import dry_run
from tests.extending import BLOCK, change, follow, run
from tests.files.helpers import compile_latex
from tests.records import ALL_TRACKS, coarse, metrics_of

pytestmark = pytest.mark.long

PAGE = "research.md"
TITLES = re.findall("^## (.*)", (ROOT / "docs" / PAGE).read_text(), re.MULTILINE)
LATER = TITLES.index("Try another value")
BRIEF = {"seeds": [0], "samples": ALL_TRACKS, "training": {"steps": 5, "warmup_steps": 1}}
MINIATURE = yaml.safe_dump({"sequences": "pair00,pair02", "datasets": {"testbed": BRIEF}})
MAX_SEED_INTERVAL = 10  # points of J
MAX_TIE = 4  # points of J between rows that are as good, on any processor


def begin(parent, more_config=""):
    """Follow the tutorial up to the diagnosis of its first comparison."""
    run(parent, "lrtl init study", ROOT)
    project = parent / "study"
    for title in TITLES[:LATER]:
        follow(project, title, ROOT, PAGE)
        if title == "Write the loss":
            change(project / "config.yaml", "preset: cpu\n", f"preset: cpu\n{more_config}")
    return project


@pytest.fixture(scope="module")
def compared(tmp_path_factory):
    """A project after the first comparison and its diagnosis, at full size."""
    return begin(tmp_path_factory.mktemp("research"))


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """A miniature after the whole tutorial. `before` is a copy of its first comparison's runs."""
    project = begin(tmp_path_factory.mktemp("miniature"), MINIATURE)
    shutil.copytree(project / "results/runs", project / "before")
    for title in TITLES[LATER:]:
        follow(project, title, ROOT, PAGE)
    return project


def first_step(project, experiment):
    return read_csv(project / f"results/runs/testbed/{experiment}/seed0/metrics.csv").iloc[0]


def difference(project, experiment, other="tracks_only"):
    pairs = read_csv(project / "results/testbed_differences.csv")
    return pairs.set_index(["experiment", "compared_with"]).loc[experiment, other]


def diagnosis(project, name):
    return read_csv(project / "results/diagnosis/testbed/velocity" / name).set_index("sequence")


@pytest.mark.full_training
def test_the_papers_loss_learns_the_objects_and_the_broken_one_does_not(compared):
    assert PAPERS_LOSS.read(compared).mean(axis=1).min() > 75
    assert difference(compared, "shuffled")["high"] < -50
    assert "has collapsed" in (compared / "logs/train/testbed/shuffled/seed0.log").read_text()


@pytest.mark.full_training
def test_other_seeds_make_no_difference(compared):
    run(compared, f"snakemake --cores 1 {' '.join(OTHER_SEEDS.targets)}", ROOT)
    _, low, high = gain(compared, OTHER_SEEDS)
    assert low < 0 < high and high - low < MAX_SEED_INTERVAL


@pytest.mark.full_training
def test_flow_alone_is_as_good_and_the_variant_is_worse(compared):
    assert abs(difference(compared, "flow_only")["J_difference"]) < MAX_TIE
    assert difference(compared, "velocity")["high"] < 0


@pytest.mark.full_training
def test_the_variant_shows_the_objects_before_training(compared):
    losses = diagnosis(compared, "motion.csv")
    assert len(losses) == len(testbed.SCORED) and {*losses["shown_by"]} == {"custom"}
    assert (losses["custom_true"] < 0.8 * losses["custom_single"]).all()


@pytest.mark.full_training
def test_the_diagnosis_blames_the_loss(compared):
    before, after = (diagnosis(compared, name) for name in ("motion.csv", "seed0.csv"))
    assert after["custom_true"].to_dict() == before["custom_true"].to_dict()
    assert after["J"].is_monotonic_increasing and {*after["failure"]} <= {"motion", "none"}
    assert (after["J_union"] - after["J"] < 1).all()
    assert (after["custom_network"] < after["custom_true"]).all()
    picture = compared / "results/diagnosis/testbed/velocity/seed0/pair02.png"
    assert picture.stat().st_size > 10_000


@pytest.mark.full_training
def test_the_variants_masks_cover_the_shapes_and_a_rim(compared):
    true, found = (
        np.stack([read_mask(path) > 0 for path in sorted((compared / folder).rglob("*.png"))])
        for folder in (
            "results/datasets/testbed/pair02",
            "results/masks/testbed/velocity/seed0/pair02",
        )
    )
    assert found[true].mean() > 0.95 and found.sum() > 1.2 * true.sum()


@pytest.mark.parametrize("experiment", ["tracks_only", "flow_only", "shuffled", "velocity"])
def test_each_row_begins_as_recorded(project, assert_as_recorded, experiment):
    metrics = metrics_of(project / f"results/runs/testbed/{experiment}/seed0")
    store = ComponentStore.open(
        project / f"results/components/testbed/{experiment}/seed0/pair02.zarr"
    )
    assert_as_recorded(f"testbed_{experiment}", metrics | {"masks": coarse(store.read(0))})


def test_the_diagnosis_evaluates_the_loss_before_and_after_training(project):
    before, after = (diagnosis(project, name) for name in ("motion.csv", "seed0.csv"))
    assert {*before["shown_by"]} == {"custom"}
    assert (before["custom_true"] < 0.8 * before["custom_single"]).all()
    assert after["custom_true"].to_dict() == before["custom_true"].to_dict()
    assert after["J"].is_monotonic_increasing and (after["custom_network"] > 0).all()
    picture = project / "results/diagnosis/testbed/velocity/seed0/pair02.png"
    assert picture.stat().st_size > 10_000


def test_the_loss_takes_the_place_of_the_papers(project):
    own = first_step(project, "velocity")
    assert own["custom"] > first_step(project, "rank_five")["custom"] > 0
    assert own["loss"] == pytest.approx(0.01 * own["custom"], rel=1e-3)
    assert not {"flow", "trajectory", "smoothness"} & {*own.index}


def test_its_tracks_are_read(project, monkeypatch):
    monkeypatch.chdir(project)
    code, names = dict(BLOCK.findall((ROOT / "docs" / PAGE).read_text()))["pycon"], {}
    for example in doctest.DocTestParser().get_examples(code):
        exec(example.source, names)
    assert names["start"].shape == names["positions"].shape[1:] and abs(names["moved"]).max() > 1


def test_the_table_has_every_row_and_compiles(project, tmp_path):
    table = project / "results/testbed_table.tex"
    rows = r"tracks\_only", r"flow\_only", "shuffled", "velocity", r"rank\_five"
    assert all(name in table.read_text() for name in rows)
    assert compile_latex([table], tmp_path).exists()


def test_another_value_trains_only_its_row(project):
    earlier = [*(project / "before").rglob("seed?/weights.safetensors")]
    assert len(earlier) == 4
    for copy in earlier:
        weights = project / "results/runs" / copy.relative_to(project / "before")
        assert weights.stat().st_mtime_ns == copy.stat().st_mtime_ns


@pytest.mark.parametrize(
    ("old", "new", "stale"),
    [
        ("rank=3", "rank=4", {"velocity", "rank_five"}),
        ("def velocity", "def other():\n    pass\n# A comment\ndef velocity", set()),
    ],
)
def test_an_edit_of_the_loss_makes_only_its_rows_stale(project, old, new, stale):
    change(project / "my_loss.py", old, new)
    plan = dry_run(project, "results/testbed_table.csv")
    change(project / "my_loss.py", new, old)
    assert {*re.findall(r"wildcards: .*experiment=(\w+)", plan.text)} == stale
    assert not {"flow", "tracks"} & plan.jobs.keys()
