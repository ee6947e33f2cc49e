"""The names of a user's files are neither patterns of Snakemake nor markup in its report."""

import json
import re
from urllib.parse import urlsplit

import pytest

from tests.conftest import edit, snakemake
from tests.dry_runs import dry_run
from tests.workflow.projects import NAME, add_sequence, lay_out_project

pytestmark = pytest.mark.long


def plan(project, target):
    return dry_run(project, target, snakefile=project / "Snakefile")


def test_a_sequence_like_a_placeholder_stops_only_its_dataset(tmp_path):
    add_sequence(project := lay_out_project(tmp_path), "<script>")
    assert plan(project, "demo").jobs
    refused = plan(project, "mine")
    assert refused.status and re.search("<script>.*rename", refused.text)


@pytest.mark.parametrize("name", ["{dataset}", "<results>"])
def test_a_folder_like_a_placeholder_is_refused(tmp_path, name):
    project = lay_out_project(tmp_path)
    (project / "bob's $HOME").rename(project / f"my {name}")
    edit(project, "bob's $HOME", f"my {name}")
    refused = plan(project, f"results/datasets/mine/{NAME}")
    assert refused.status and re.search(f"my {name}.*rename", refused.text)


def test_the_report_keeps_names_as_text(tmp_path):
    project, names = lay_out_project(tmp_path), ["_cam#1: *a_", "<!--<script x"]
    edit(project, "experiments:", "tables: {mine: [b_]}\nexperiments:\n  b_: {}")
    for name in names:
        add_sequence(project, name)
    targets = [f"results/pictures/mine/motion/{name}.png" for name in names]
    config = ["preset=instant", f"sequences={','.join(names)}"]
    for flags in ([], ["--report=report.html"]):
        run = snakemake(project, *flags, *targets, config=config)
        assert run.returncode == 0, run.stderr
    page = (project / "report.html").read_text()
    results, about = (
        json.loads(re.search(rf"(?m)^ {{4}}var {name} = (.*);$", page)[1])
        for name in ("results", "workflow_desc")
    )
    assert {result["labels"]["sequence"] for result in results.values()} == {*names}
    assert not any(urlsplit(result["data_uri"]).fragment for result in results.values())
    assert names[0] in about and names[1] not in page
    assert "system-message" not in json.dumps([about, results])
