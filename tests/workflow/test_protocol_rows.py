"""Which rows of a table get the paper's protocol, and which sequences the table checks."""

import shutil
from pathlib import Path

import pytest
from snakemake.iocontainers import Wildcards

from lrtl.settings.config import check
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import merged_as_papers
from lrtl.workflow.paths import Paths
from lrtl.workflow.records import Record, write_record
from lrtl.workflow.submission import SUBMISSION
from lrtl.workflow.tables import Tables
from tests.workflow.projects import add_sequence

STORES = {"components": "results/components.zarr", "features": "results/features.zarr"}
RUN, SCORES = "results/runs/fbms59/lrtl/seed0", "results/scores/fbms59/lrtl_as_paper/seed0.csv"


@pytest.fixture(autouse=True)
def empty(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(SUBMISSION, raising=False)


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
@pytest.mark.parametrize("preset", ["paper", "laptop", "cpu", "fast", "lrtl", "dino"])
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


@pytest.mark.long
@pytest.mark.parametrize("deleted", [*STORES.values(), f"{RUN}/weights.safetensors"])
def test_deleted_data_is_computed_again_only_on_request(deleted, caplog, monkeypatch):
    def has_protocol():
        return "lrtl" in rows("fbms59", preset="laptop", sequences="cars1")

    masks = Path("results/masks/fbms59/lrtl/seed0/cars1")
    for path in (*STORES.values(), f"{RUN}/weights.safetensors", masks / "0.png"):
        touch(path)
    touch(SCORES.replace("_as_paper", ""))
    write_record(masks, Record(STORES, {}, {}, {}))
    assert has_protocol()
    Path(deleted).unlink()
    assert not has_protocol() and deleted in caplog.text and SCORES in caplog.text
    touch(deleted)  # as another job of the same call may do before a node starts the table
    monkeypatch.setenv(SUBMISSION, "settings.json")
    assert not has_protocol()
    touch(SCORES)
    assert has_protocol()


def test_a_table_checks_the_videos_that_its_rows_read():
    def names(wildcards, **settings):
        found = tables(sequences="bear,dog,comet", **settings).prepared(
            Wildcards(fromdict=wildcards)
        )
        return [Path(path).name for path in found]

    assert names({"dataset": "davis"}) == names({"table": "lrtl_table4"}) == ["bear", "dog"]
    assert names({"dataset": "davis"}, tables={"davis": ["proposals"]}) == ["dog"]
    assert names({"dataset": "demo"}) == []
