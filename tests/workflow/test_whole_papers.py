"""The targets of whole papers: their parts, their prices, and the rows that cannot be had."""

import re

import pandas as pd
import pytest

from lrtl.commands import plan
from lrtl.datasets.registry import ARCHIVES
from lrtl.files.sources import Source
from lrtl.machine.packages import Package
from lrtl.published.contents import read_paper
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import merged_as_papers, resolve
from lrtl.settings.stages import SamplesConfig
from lrtl.settings.types import TargetError
from lrtl.workflow.inputs.papers import Papers
from lrtl.workflow.inputs.params import Wildcards
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.inputs.tables import Tables
from lrtl.workflow.invocation import Call
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.planning.estimates import describe_total
from lrtl.workflow.planning.graph import JobGraph
from lrtl.workflow.planning.prices import price_tables
from lrtl.workflow.planning.sources import missing_files
from tests.dry_runs import dry_run
from tests.files.server import serve

pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def bare_machine(tmp_path, monkeypatch):
    """An empty folder and cache, on a machine without optional packages."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("LRTL_CACHE", str(tmp_path / "cache"))
    monkeypatch.delenv("LRTL_FETCH_MIRROR", raising=False)
    monkeypatch.setattr(Package, "is_installed", lambda _: False)


def papers_of(dry_run=True, conda=False, **stated):
    config = layered(ROOT, [], stated)
    config["experiments"] |= merged_as_papers(config)
    return Papers(Tables(Paths(config), lambda: Call(dry_run, False, conda, config, {})))


def reasons(papers, table):
    rows = papers.requirements.left_out_of(table)
    return {(row.dataset, row.experiment): row.reason for row in rows}


@pytest.mark.parametrize("paper", ["lrtl", "gwm", "ar"])
def test_a_paper_has_all_its_tables_in_their_order(paper):
    papers = papers_of(preset="paper")
    stated = {name for name in papers.config["paper_tables"] if name.startswith(f"{paper}_table")}
    listed = re.findall(rf"tables/({paper}_table\d+)\.tex", " ".join(papers.files(paper)))
    assert {*listed} - {"lrtl_table1"} == stated
    assert listed == sorted(listed, key=lambda name: int(name.partition("table")[2]))
    for part in read_paper(paper).parts:
        assert not part.table or part.sheet or part.label == f"Table {part.table.split('table')[1]}"


def test_a_gpu_preset_leaves_nothing_out_and_only_paper_differs_in_nothing():
    assert not re.search("--missing|settings", papers_of(preset="paper").flags("lrtl"))
    flags = papers_of(preset="gpu", training={"steps": 7}).flags("lrtl")
    assert (
        "--settings=training.steps=7" in flags and "--paper-settings=training.steps=5000" in flags
    )
    assert "--missing" not in flags


def test_a_cpu_preset_leaves_out_what_it_lacks_until_that_is_there(tmp_path):
    papers = papers_of(preset="laptop")
    assert "tapnet" in reasons(papers, "lrtl_table8")["davis", "tapir"]
    assert papers.requirements.made("lrtl_table9") == [("davis", "unet")]
    assert "login" in reasons(papers, "ar_table1")["ytvos18m", "layered"]
    assert not any("movi_" in path for path in papers.files("lrtl"))
    (tmp_path / "dino_vitbase8_pretrain.pth").touch()
    (tmp_path / "results/scores/davis/tapir").mkdir(parents=True)
    (tmp_path / "results/scores/davis/tapir/seed0.csv").touch()
    papers = papers_of(preset="laptop", mirror=str(tmp_path))
    assert [*reasons(papers, "lrtl_table9")] == [("davis", "maskformer_swin")]
    assert papers.requirements.made("lrtl_table8") == [("davis", "tapir")]
    with_conda = reasons(papers_of(preset="laptop", conda=True), "lrtl_table8")
    assert "resources/weights/cotracker2.pth" in with_conda["davis", "cotracker"]


def test_a_benchmark_that_no_server_delivers_is_left_out_or_stops_the_call(monkeypatch):
    with serve() as server:
        for name in ARCHIVES:
            path = "missing.bin" if name.startswith("SegTrack") else "data.bin"
            monkeypatch.setitem(ARCHIVES, name, Source(f"{server.url}/{path}"))
        assert not reasons(papers_of(preset="laptop"), "lrtl_table2") and not server.requests
        left_out = reasons(papers_of(preset="laptop", dry_run=False), "lrtl_table2")
        assert [*left_out] == [("segtrackv2", "lrtl")]
        fetch = job("fetch --name SegTrackv2.zip", [], "archive")
        graph = JobGraph([fetch, job("paper-table", ["archive"], "results/tables/two.csv")])
        ((problem, fix),) = missing_files(graph, asks_servers=True)
    assert "SegTrackv2.zip" in problem and "for two" in problem and "mirror" in fix


def test_an_archive_without_any_chosen_video_is_not_needed(monkeypatch):
    def left_out(sequences):
        papers = papers_of(preset="laptop", dry_run=False, sequences=sequences)
        return reasons(papers, "lrtl_table2")

    with serve() as server:
        for name in ARCHIVES:
            path = "missing.bin" if name == "FBMS_Trainingset.zip" else "data.bin"
            monkeypatch.setitem(ARCHIVES, name, Source(f"{server.url}/{path}"))
        assert not left_out("dog,bmx,cars1")
        assert "FBMS_Trainingset.zip" in left_out("dog,bmx,cars1,cars2")["fbms59", "lrtl"]


def test_sequences_leave_out_a_benchmark_but_a_typo_is_refused():
    papers = papers_of(preset="paper", sequences="dog,cars1")
    assert [*reasons(papers, "lrtl_table2")] == [("segtrackv2", "lrtl")]
    assert not any("gwm_table11" in path for path in papers.files("gwm"))
    with pytest.raises(TargetError, match="segtrackv2"):
        papers.tables.rows("{dataset}")(Wildcards(table="gwm_table11"))
    with pytest.raises(ValueError, match="'dgo'"):
        papers_of(preset="paper", sequences="dgo").files("lrtl")


def test_the_stores_of_table_8_are_as_long_as_their_windows():
    config = papers_of(preset="paper").config
    for name in ("tapir", "pips2", "bootstapir"):
        settings = resolve(config, "davis", name)
        reach = SamplesConfig(**settings["samples"]).reach(settings["losses"]["track_use"])
        assert settings["tracks"]["radius"] == reach


def job(command, inputs, output):
    words = command.split()
    return Job(words[0], {}, {}, Command.from_words(words), tuple(inputs), (output,))


def test_a_shared_job_counts_for_each_table_and_is_not_added_to_the_main_one():
    jobs = [
        job("tracks", [], "tracks"),
        job("train", ["tracks"], "a"),
        job("train", ["tracks"], "b"),
        job("other", [], "c"),
        job("paper-table", ["a"], "results/tables/t2.csv"),
        job("paper-table", ["a", "b", "c"], "results/tables/t10.csv"),
    ]
    estimates = pd.DataFrame(
        {
            "rule": [one.rule for one in jobs],
            "device": ["GPU"] * 4 + ["CPU"] * 2,
            "hours": [100, 3, 5, None, 1, 1],
            "disk_gb": [10, 1, 1, None, 0, 0],
        }
    )
    prices = price_tables(JobGraph(jobs), estimates, {"tracks", "a"})
    columns = ["table", "gpu_hours", "added_gpu_hours", "added_disk_gb", "unknown"]
    assert prices[columns].values.tolist() == [["t2", 103, 0, 0, ""], ["t10", 108, 5, 1, "other"]]
    assert describe_total(estimates).startswith("an unknown time for the rule other. Apart from")
    assert "minute" not in describe_total(estimates[3:4])


def test_a_plan_prices_a_table_against_the_davis_table(checkout, monkeypatch, capsys):
    monkeypatch.chdir(checkout)
    plan.plan(["results/tables/lrtl_table5.csv"], config=("sequences=dog", "seeds=0"))
    header, row = re.search(r"(.*added_gpu_hours.*)\n(.*)", capsys.readouterr().out).groups()
    price = dict(zip(header.split(), row.split(), strict=True))
    assert price["table"] == "lrtl_table5"
    assert 9 < float(price["added_gpu_hours"]) < 10  # three further runs of three hours
    assert float(price["gpu_hours"]) > float(price["added_gpu_hours"]) + 3


def test_the_preflight_check_names_the_tables_of_whatever_is_missing(tmp_path):
    config = "--config", "sequences=dog,birdfall", "seeds=0"
    run = dry_run(tmp_path, "lrtl_paper", *config, really=True)
    assert run.status and "Nothing was started" in run.text
    for missing, table in (
        ("MOVi-F", "lrtl_table1"),
        ("tapnet", "lrtl_table8"),
        ("transformers", "lrtl_table9"),
        ("SegTrackv2.zip", "lrtl_table2"),
        ("swin_tiny", "lrtl_table9"),
    ):
        assert re.search(rf"{missing}.*\b{table}\b", run.text), missing
