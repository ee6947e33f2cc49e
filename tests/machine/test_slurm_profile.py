"""Jobs that ask Slurm for a GPU get the partition and model of the site, and no others do."""

import re
import shutil

import pytest
import yaml

from tests.conftest import ROOT
from tests.dry_runs import dry_run
from tests.workflow.helpers import resources

TARGETS = (
    "results/davis_table.csv",
    "results/flow/davis/dog/dis.zarr",
    "results/tracks/davis/dog/joint_flow.zarr",
    "results/movi/movi/lrtl/0.npz",
    "results/movi/movi_mini/lrtl/0.npz",
)


def test_the_profile_lists_every_rule_that_may_ask_for_a_gpu():
    text = "\n".join(path.read_text() for path in (ROOT / "workflow/rules").glob("*.smk"))
    rules = re.findall(r"^ *rule (\w+):\n((?:(?: .*)?\n)*)", text, re.MULTILINE)
    asking = {name for name, body in rules if re.search(r"^ +gpu=", body, re.MULTILINE)}
    asking |= {new for old, new in re.findall(r"use rule (\w+) as (\w+)", text) if old in asking}
    listed = yaml.safe_load((ROOT / "slurm/config.yaml").read_text())["set-resources"]
    assert "merge" in asking and asking <= listed.keys()


@pytest.mark.long
def test_the_comments_of_the_profile_reach_exactly_the_jobs_with_a_gpu(tmp_path):
    profile = shutil.copytree(ROOT / "slurm", tmp_path / "site") / "config.yaml"
    profile.write_text(re.sub(r"# (\w+: .+,)\n", r"\1\n", profile.read_text()))
    config = "--config", "sequences=dog", "seeds=0", f"movi_source={tmp_path}"
    run = dry_run(tmp_path, *TARGETS, *config, "--profile", profile.parent)
    assert run.jobs["merge"]
    kinds = set()
    for rule, job in resources(run.text):
        has_gpu = job.get("gpu") == "1"
        expected = ("a100", "gpu") if has_gpu else (None, None)
        assert (job.get("gpu_model"), job.get("slurm_partition")) == expected, rule
        assert rule not in ("tracks", "train") or job["runtime"] == "240"
        kinds.add((rule, has_gpu))
    both = ("flow", "tracks", "merge", "exact_segment")
    assert {(rule, has_gpu) for rule in both for has_gpu in (True, False)} <= kinds
