"""The tutorial for researchers, followed with two videos, two seeds and two steps."""

import doctest
import re
import shutil

import pytest

from lrtl.files.tables import read_csv
from tests.conftest import ROOT
from tests.dry_runs import dry_run
from tests.extending import BLOCK, change, follow, run

pytestmark = pytest.mark.long

PAGE = "research.md"
SMALLER = {
    "[comet, duet, pause]": "[comet, duet]",
    "seeds: [0, 1, 2]": "seeds: [0, 1]",
    "steps: 200, decay_steps: 200": "steps: 2, decay_steps: 2",
    "  demo:\n": "  demo:\n    flow: {size: [135, 240]}\n    tracks: {stride: 9}\n",
}


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """A project after the whole tutorial. `before` is a copy of its runs before the third row."""
    run(parent := tmp_path_factory.mktemp("research"), "lrtl init study", ROOT)
    project = parent / "study"
    first, *others = re.findall("^## (.*)", (ROOT / "docs" / PAGE).read_text(), re.MULTILINE)
    follow(project, first, ROOT, PAGE)
    for old, new in SMALLER.items():
        change(project / "config.yaml", old, new)
    for title in others:
        if title == "Try another value":
            shutil.copytree(project / "results/runs", project / "before")
        follow(project, title, ROOT, PAGE)
    return project


def first_step(project, experiment):
    return read_csv(project / f"results/runs/demo/{experiment}/seed0/metrics.csv").iloc[0]


def test_the_loss_takes_the_place_of_the_papers(project):
    plain, own = first_step(project, "lrtl"), first_step(project, "velocity")
    assert own["custom"] > first_step(project, "rank_five")["custom"] > 0
    expected = plain["loss"] - 5e-5 * plain["trajectory"] + 0.01 * own["custom"]
    assert own["loss"] == pytest.approx(expected, rel=1e-3) and "trajectory" not in own


def test_it_is_judged_before_and_after_training(project):
    folder = project / "results/diagnosis/demo/velocity"
    before, after = (
        read_csv(folder / name).set_index("sequence") for name in ("motion.csv", "seed0.csv")
    )
    assert len(before) == 2 and (before["custom_true"] < before["custom_shifted"]).all()
    assert after["custom_true"].to_dict() == before["custom_true"].to_dict()
    assert after["J"].is_monotonic_increasing and {*after["failure"]} <= {"network", "motion"}
    assert (folder / f"seed0/{after.index[0]}.png").stat().st_size > 10_000


def test_its_tracks_are_read(project, monkeypatch):
    monkeypatch.chdir(project)
    code, names = dict(BLOCK.findall((ROOT / "docs" / PAGE).read_text()))["pycon"], {}
    for example in doctest.DocTestParser().get_examples(code):
        exec(example.source, names)
    assert names["start"].shape == names["positions"].shape[1:] and abs(names["moved"]).max() > 1


def test_the_table_has_every_row_and_an_interval(project):
    latex = (project / "results/demo_table.tex").read_text()
    assert all(name in latex for name in (r"\toprule", "lrtl", "velocity", r"rank\_five"))
    summary = (project / "results/demo_table.md").read_text()
    assert re.search("J of velocity minus lrtl.*95 % interval", summary)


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
    plan = dry_run(project, "results/demo_table.csv")
    change(project / "my_loss.py", new, old)
    assert {*re.findall(r"wildcards: .*experiment=(\w+)", plan.text)} == stale
    assert not {"flow", "tracks"} & plan.jobs.keys()
