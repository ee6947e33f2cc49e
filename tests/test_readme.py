"""The manual: its commands are valid, and its generated parts and tables are current."""

import re
import shlex
import subprocess
import tomllib

import pytest
import yaml

from docs.generate import WITH_FIGURES, pages, results
from lrtl.commands.command_line import parse
from lrtl.settings.loading import load_config
from tests.conftest import ROOT
from tests.dry_runs import dry_run

GUIDE_NAMES = "install", "clips", "datasets", "export", "tracks", "reproduce", "diagnosis"
GUIDE_NAMES += "downloads", "reference/papers"
GUIDES = (
    "README.md",
    *(f"docs/{name}.md" for name in GUIDE_NAMES),
)
TEXT = "\n".join((ROOT / name).read_text() for name in GUIDES).replace("\\\n", "")
TEXT += (ROOT / "docs/cluster.md").read_text().partition("## One machine")[0]
BLOCKS = re.findall(r"^```(\w*)\n(.*?)^```$", TEXT, re.MULTILINE | re.DOTALL)
LINES = [line.split("  #")[0].strip() for _, block in BLOCKS for line in block.splitlines()]
MAIN = "main", "additions"  # tables of results
HEADER = "table,row,column,value,seeds,hardware,commit,command\n"


def arguments(command):
    """The words after a command's name, with braces expanded as by bash."""
    if "{" in command:
        command = subprocess.check_output(["bash", "-c", f"printf '%q ' {command}"], text=True)
    return shlex.split(command)[1:]


@pytest.mark.parametrize("command", [line for line in LINES if line.startswith("lrtl ")])
def test_lrtl_takes_these_flags(command):
    parse(arguments(command))


# A report needs a run; tests/test_report.py makes one.
@pytest.mark.long
@pytest.mark.parametrize(
    "command", [line for line in LINES if line.startswith("snakemake ") and "--report" not in line]
)
def test_snakemake_plans_these_targets(tmp_path, command):
    # Two sequences have the same rules as fifty, and take less time to plan.
    (tmp_path / "config.yaml").write_text("sequences: [dog, goat, birdfall, cars1]\n")
    (tmp_path / "slurm").symlink_to(ROOT / "slurm")
    run = dry_run(tmp_path, *arguments(command))
    assert run.jobs, run.text


@pytest.mark.parametrize("text", [block for kind, block in BLOCKS if kind == "yaml"])
def test_these_configs_are_valid(tmp_path, text):
    (tmp_path / "config.yaml").write_text(text)
    assert yaml.safe_load(text).keys() <= load_config(tmp_path).keys()


@pytest.mark.long
def test_the_reference_and_the_figures_are_current():
    stale = [name for name, text in pages().items() if (ROOT / name).read_text() != text]
    assert not stale, "run `python -m docs.generate`"


def test_the_pages_show_every_figure():
    figures = results.read_figures(ROOT / "docs/results.csv")
    text = "".join((ROOT / name).read_text() for name in WITH_FIGURES if name != "README.md")
    shown = [place[1] for place in results.PLACE.findall(text)]
    assert sorted(shown) == sorted({figure["table"] for figure in figures})


def test_the_readme_has_only_generated_scores():
    figures = results.headline(results.read_figures(ROOT / "docs/results.csv"))
    scores = re.findall(r"\b\d\d\.\d\b", (ROOT / "README.md").read_text())
    assert scores == [one["value"].split()[0] for one in figures if one["column"].startswith("J")]


def test_the_readme_is_short_and_current():
    figures = results.headline(results.read_figures(ROOT / "docs/results.csv"))
    readme = (ROOT / "README.md").read_text()
    assert results.fill(readme, figures) == readme and len(readme.split()) <= 900


def test_each_row_of_the_readme_and_of_our_additions_has_the_first_three_seeds():
    figures = results.read_figures(ROOT / "docs/results.csv")
    rows = [one for one in figures if one["table"] in MAIN and " minus " not in one["row"]]
    trained = [one for one in rows if one["column"] != "J in the paper"]
    assert {one["row"] for one in trained} >= {row for *_, row in results.HEADLINE.values()}
    fewer = {one["row"] for one in trained if not one["seeds"].startswith("0, 1, 2")}
    assert not fewer


def test_each_trained_row_of_the_main_results_is_the_mean_of_all_its_seeds():
    for one in results.read_figures(ROOT / "docs/results.csv"):
        if one["table"] in MAIN and " minus " not in one["row"] and "," in one["seeds"]:
            mean, *scores = map(float, re.findall(r"[\d.]+", one["value"]))
            assert one["seeds"] == ", ".join(map(str, range(len(scores)))), one
            assert mean == pytest.approx(sum(scores) / len(scores), abs=0.1), one


def test_a_table_from_different_processors_names_that_of_each_row(tmp_path):
    lines = (
        "t,a,J,2,0,a shared Intel Xeon,abc,run",
        "t,b,J,3,0,an AMD EPYC with bfloat16; seed 0 on an Intel Xeon,abc,run",
        "t,c,J,4,none,the authors' GPU,abc,run",
        "same,a,J,2,0,a shared Intel Xeon,abc,run",
        "same,b,J,2,0,1 core of an Intel Xeon without bfloat16,abc,run",
    )
    (path := tmp_path / "results.csv").write_text(HEADER + "\n".join(lines))
    mixed, same = (
        results.fill(f"<!-- figures: {name} -->\n<!-- end -->", results.read_figures(path))
        for name in ("t", "same")
    )
    assert "| aᵃ | 2 |\n| bᵃᵇ | 3 |\n| c | 4 |" in mixed and "| a | 2 |\n| b | 2 |" in same
    assert f"{results.MIXED} ᵃIntel Xeon, ᵇAMD EPYC with bfloat16." in mixed
    assert results.MIXED not in same


def test_the_pages_say_where_rows_come_from_a_xeon_and_from_an_epyc():
    figures = results.read_figures(ROOT / "docs/results.csv")
    text = "".join((ROOT / name).read_text() for name in WITH_FIGURES)
    for place in results.PLACE.finditer(text):
        hardware = " ".join(one["hardware"] for one in figures if one["table"] == place[2])
        is_marked = results.MIXED in place[0] or "| Processor |" in place[0]
        assert is_marked or not ("Xeon" in hardware and "EPYC" in hardware), place[2]


def test_a_measured_figure_has_a_command_or_says_that_it_has_none():
    method = re.compile(r"`(?:(?:time )?snakemake |lrtl |python -m |make |cpu_seconds|difference_)")
    for figure in results.read_figures(ROOT / "docs/results.csv"):
        command = figure["command"]
        if not re.match(rf"{results.NO_COMMAND}|(LRTL|GWM|AR)'s Table", command):
            assert method.search(command) and "outside the repository" not in command, figure


@pytest.mark.parametrize("name", ["README.md", "docs/results.md", "docs/studies.md"])
def test_only_the_reference_has_figures_without_a_command(name):
    assert results.FOOTNOTE not in (ROOT / name).read_text()


def test_the_scores_of_a_rows_seeds_cannot_be_a_copy(tmp_path):
    lines = [f't,{row},J,"76.5 (76.3, 76.7, 76.6)","0, 1, 2",CPU,abc,run' for row in "ab"]
    (path := tmp_path / "results.csv").write_text(HEADER + "\n".join(lines))
    with pytest.raises(ValueError, match=r"line 3: .* line 2"):
        results.read_figures(path)


def test_a_figure_without_a_command_gets_a_footnote(tmp_path):
    path = tmp_path / "results.csv"
    path.write_text(HEADER + "t,a,J,2,0,CPU,abc,run\nt,b,J,3,0,CPU,abc,No command: a script\n")
    page = results.fill("<!-- figures: t -->\n<!-- end -->", results.read_figures(path))
    assert f"| a | 2 |\n| b | 3† |\n\n{results.FOOTNOTE}" in page


def test_a_changed_figure_replaces_the_old_one(tmp_path):
    path = tmp_path / "results.csv"
    path.write_text(HEADER + "t,a,J,2.5,0,CPU,abc,run\nother,b,J,9,0,CPU,abc,run\n")
    page = "before\n<!-- figures: t -->\n| a | 1.5 |\n<!-- end -->\nafter"
    table = "|  | J |\n| --- | --- |\n| a | 2.5 |"
    expected = f"before\n<!-- figures: t -->\n\n{table}\n\n<!-- end -->\nafter"
    assert results.fill(page, results.read_figures(path)) == expected


@pytest.mark.parametrize(
    "line", ["t,a,J,3,0,CPU,abc,run", "t,b,J,3,0,CPU,,run", "t,b,J,3,0,1,CPU,abc,run"]
)
def test_a_doubled_or_malformed_figure_is_refused(tmp_path, line):
    path = tmp_path / "results.csv"
    path.write_text(f"{HEADER}t,a,J,2,0,CPU,abc,run\n{line}\n")
    with pytest.raises(ValueError, match=r"results\.csv, line 3"):
        results.read_figures(path)


def test_contributing_lists_the_subpackages_in_their_order():
    text = (ROOT / "CONTRIBUTING.md").read_text().partition("\n## Structure\n")[2]
    listed = re.findall(r"^\| `(\w+)` \|", text.partition("\n## ")[0], re.MULTILINE)
    linter = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["importlinter"]
    assert ["__main__", *listed] == linter["contracts"][0]["layers"]
