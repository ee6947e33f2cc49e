"""Whatever users did before, a call gives the results of a fresh folder. See `model`."""

import re
import shutil
import subprocess
import sys
from contextlib import chdir
from pathlib import Path

import pytest

from lrtl.settings.layers import ROOT
from lrtl.workflow.slurm.submission import SUBMISSION
from tests.workflow.helpers import ON_SLURM
from tests.workflow.model.actions import FLOW, MASKS, NAMES, TABLE
from tests.workflow.model.calls import call
from tests.workflow.model.project import FIRST, PLAIN, lay_out, write_config

pytestmark = pytest.mark.long
SCORES = "results/scores/davis/proposals/seed0.csv"
OWN_FLOW = f"""
include: "{ROOT}/Snakefile"

rule mine:
    output: directory("results/flow/davis/{NAMES[0]}")
    params: other="than before"
    input: "config.yaml"
    shell: "lrtl table --scores {SCORES} --table {{output}}/a --sequences {{output}}/b "
        "--differences {{output}}/c"
"""


def test_known_and_drawn_histories():
    command = [sys.executable, "-m", "tests.workflow.model", "0", "--each=8", "--examples"]
    run = subprocess.run([*command, "--no-shrinking"], cwd=ROOT, capture_output=True, text=True)
    assert run.returncode == 0, run.stdout + run.stderr
    assert "8 histories passed" in run.stdout


@pytest.fixture(scope="module")
def finished(tmp_path_factory):
    with chdir(folder := lay_out(tmp_path_factory.mktemp("model") / "project")):
        assert call(PLAIN).status == 0
    return folder


@pytest.fixture
def work(finished, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(finished, tmp_path / "work/project"))


def test_a_new_sequence_needs_only_its_own_flow(work):
    shutil.rmtree("results/flow")
    write_config(FIRST | {"sequences": NAMES})
    assert call([SCORES, "--cores=1"]).status == 0
    assert [Path(store).exists() for store in FLOW] == [False, False, True]
    assert len(Path(SCORES).read_text().splitlines()) == len(NAMES)


def test_a_clusters_node_needs_only_the_inputs_of_its_sequences(work, project, monkeypatch):
    shutil.copytree(project / "slurm", "slurm")
    for path in (FLOW[0], MASKS[1]):
        shutil.rmtree(path)
    Path(SCORES).unlink()
    assert call([SCORES, *ON_SLURM]).status and "merge:" in Path("job").read_text()
    monkeypatch.setenv(SUBMISSION, str(Path("submitted/settings.json").absolute()))
    job = "merge:dataset=davis,experiment=proposals,seed=0,sequence=@scored"
    node = ["--allowed-rules", "merge", "--mode=remote", "--force", "--cores=1"]
    outcome = call(["--target-jobs", job, *node])
    assert outcome.status == 0, outcome.text
    assert Path(MASKS[1], ".record.json").exists() and not Path(FLOW[0]).exists()


@pytest.mark.parametrize(
    ("limit", "threads", "megabytes"),
    [
        ([], 3, 6000),
        (["--resources", "mem_mb=5000"], 2, 4000),
        (["--set-resources", "merge:mem_mb=9000"], 1, 9000),
    ],
)
def test_a_joint_job_declares_the_memory_of_its_processes(work, limit, threads, megabytes):
    write_config(FIRST | {"sequences": NAMES})
    plan = call([SCORES, "--cores=8", "--dry-run", "--forcerun", "merge", *limit]).text
    job = plan.partition("rule merge:")[2].partition("\n\n")[0]
    assert (re.findall(r"threads: (\d+)", job) or ["1"]) == [str(threads)]
    assert f"mem_mb={megabytes}," in job


def test_a_failed_sequence_leaves_the_others_their_masks_and_no_stale_score(work):
    shutil.rmtree("results/components")
    write_config(FIRST | {"steady": 2})
    before = [Path(masks, "00000.png").read_text() for masks in MASKS[:2]]
    (folder := Path("results/components/davis/proposals/seed0")).mkdir(parents=True)
    (folder / f"{NAMES[0]}.zarr.partial").touch()  # it is in the way
    outcome = call([SCORES, "--cores=1", "--keep-going"])
    assert outcome.status and "rule score" not in outcome.text
    after = [Path(masks, "00000.png").read_text() for masks in MASKS[:2]]
    assert after[0] == before[0] and after[1] != before[1]


def test_a_rule_whose_output_holds_a_store_stops_or_keeps_it(work):
    Path("Snakefile").write_text(OWN_FLOW)
    Path("config.yaml").touch()
    words = [str(Path(FLOW[0]).parent), "--cores=1"]
    refused = call(words)
    assert refused.status and FLOW[0] in refused.text and Path(FLOW[0]).exists()
    assert call([*words, "--forcerun", "mine"]).status == 0
    assert Path(FLOW[0].replace("results", "results/replaced"), "SHA256SUMS").exists()


def test_a_store_that_becomes_temporary_is_kept(work):
    for folder in ("workflow", "envs"):
        shutil.copytree(ROOT / folder, folder)
    shutil.copy(ROOT / "Snakefile", ".")
    rules, output = Path("workflow/rules/motion.smk"), r'directory\("results/flow/.*\.zarr"\)'
    rules.write_text(re.sub(output, r"temp(\g<0>)", rules.read_text()))
    outcome = call([TABLE, "--cores=1", "--forcerun", "components", "train"])
    assert outcome.status == 0, outcome.text
    assert not Path(FLOW[0]).exists()
    assert Path(FLOW[0].replace("results", "results/replaced"), "SHA256SUMS").exists()
