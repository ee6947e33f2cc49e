"""Which rows of a table get the paper's protocol, and which sequences the table checks."""

import shlex
import shutil
from pathlib import Path

import pytest
from snakemake.iocontainers import Wildcards

from lrtl.settings.config import check
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import merged_as_papers
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.inputs.tables import Tables
from tests.workflow.projects import add_sequence


@pytest.fixture(autouse=True)
def empty(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def tables(**settings):
    config = layered(ROOT, overrides=settings)
    if "datasets" in settings:
        check(config)
    config["experiments"] |= merged_as_papers(config)
    return Tables(Paths(config))


def rows(dataset, **settings):
    return tables(**settings).rows_under_protocol(Wildcards(fromdict={"dataset": dataset}))


def touch(path):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).touch()


@pytest.mark.long
@pytest.mark.parametrize("preset", ["paper", "laptop", "cpu", "fast"])
def test_benchmarks_get_the_protocol_where_it_needs_no_other_backbone(preset):
    expected = ["flow_only", "lrtl"] if preset in ("paper", "laptop") else []
    assert rows("fbms59", preset=preset) == rows("segtrackv2", preset=preset) == expected
    assert rows("demo", preset=preset) == rows("sprites", preset=preset) == []


@pytest.mark.long
@pytest.mark.parametrize("is_annotated", [False, True])
def test_a_folder_gets_the_protocol_if_it_is_annotated(tmp_path, is_annotated):
    frames = add_sequence(tmp_path, "a")
    folder = frames.parent.parent
    shutil.rmtree(folder / "Annotations", ignore_errors=True)
    if is_annotated:
        touch(folder / "Annotations/a" / min(frames.iterdir()).with_suffix(".png").name)
    found = rows("mine", preset="laptop", datasets={"mine": {"folder": str(folder)}})
    assert found == ["lrtl"] * is_annotated


def test_a_variant_that_changes_only_settings_gets_the_protocol():
    variants = {
        "smooth": {"losses": {"smoothness_weight": 1.0}},
        "unet_of_mine": {"network": {"network": "unet"}},
        "own_affinity": {"merge": {"affinity": "motion"}},
    }
    for names in (["smooth"], ["proposals", *variants, "lrtl"]):
        found = rows("davis", preset="laptop", experiments=variants, tables={"davis": names})
        assert found == [name for name in names if name not in ("proposals", "own_affinity")]


def test_only_the_row_with_fewer_tracks_has_a_note():
    def notes(**settings):
        made = tables(**settings)
        flags = made.origins(Wildcards(fromdict={"dataset": "davis"}))
        flags += " " + made.labels(Wildcards(fromdict={"table": "lrtl_table4"}))
        return [word for word in shlex.split(flags) if word.startswith("--notes=")]

    main, of_paper = notes(preset="laptop")
    assert main == of_paper and main.startswith("--notes=tracks_only=") and "1,024" in main
    all_tracks = {"tracks_only": {"samples": {"track_count": 1024}}}
    assert notes(preset="paper") == notes(preset="laptop", experiments=all_tracks) == []


def test_a_table_checks_the_videos_that_its_rows_read():
    def names(wildcards, **settings):
        found = tables(sequences="bear,dog,comet", **settings).prepared(
            Wildcards(fromdict=wildcards)
        )
        return [Path(path).name for path in found]

    assert names({"dataset": "davis"}) == names({"table": "lrtl_table4"}) == ["bear", "dog"]
    assert names({"dataset": "davis"}, tables={"davis": ["proposals"]}) == ["dog"]
    assert names({"dataset": "demo"}) == []
