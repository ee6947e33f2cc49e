"""Jobs that ask Slurm for a GPU get the partition and model of the site, and no others do."""

import re
import shlex
import shutil
from types import SimpleNamespace

import pytest
from snakemake.iocontainers import ResourceList
from snakemake_executor_plugin_slurm.submit_string import get_submit_command
from snakemake_executor_plugin_slurm.utils import set_gres_string
from snakemake_executor_plugin_slurm.validation import validate_slurm_extra

from lrtl.workflow.slurm.requests import with_enough_memory, with_gpu_request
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
PARAMETERS = "run_uuid", "slurm_logfile", "comment_str", "account", "partition", "workdir"


def sbatch(stated, threads=1):
    """List the words with which the plugin submits a job that has some resources."""
    job = SimpleNamespace(resources=ResourceList(fromdict=stated), threads=threads)
    validate_slurm_extra(job)
    command = get_submit_command(job, dict.fromkeys(PARAMETERS, ""))
    return shlex.split(command + set_gres_string(job))


def gpu_options(stated):
    return [word for word in sbatch(with_gpu_request(stated)) if re.match("--g(pus|res)", word)]


@pytest.mark.parametrize(
    ("stated", "options"),
    [
        ({"gpu": 1}, ["--gpus=1"]),
        ({"gpu": 1, "gpu_model": "v100-32"}, ["--gpus=v100-32:1"]),
        ({"gpu": 2, "gpu_option": "gres"}, ["--gres=gpu:2"]),
        ({"gpu": 1, "gpu_option": "gres", "gpu_model": "1g.10gb"}, ["--gres=gpu:1g.10gb:1"]),
        ({"gpu": 1, "gres": "gpu:a100:1"}, ["--gres=gpu:a100:1"]),
        ({"gpu": 1, "gpu_model": "a b;c"}, ["--gpus=a b;c:1"]),
        ({"gpu": 0, "gpu_option": "gres", "gpu_model": "a100"}, []),
        ({"gpu_model": "a100"}, []),
    ],
)
def test_a_job_asks_for_its_gpu_once_and_as_the_site_does(stated, options):
    assert gpu_options(stated) == options


def test_a_request_keeps_the_other_options_and_an_unknown_one_is_named():
    stated = {"gpu": 1, "gpu_option": "gres", "slurm_extra": "--signal=TERM@120"}
    assert {"--signal=TERM@120", "--gres=gpu:1"} <= {*sbatch(with_gpu_request(stated))}
    with pytest.raises(ValueError, match="gpu_option"):
        with_gpu_request({"gpu": 1, "gpu_option": "--gres"})


@pytest.mark.parametrize(("threads", "per_core"), [(1, "16000"), (3, "5334"), (8, "4000")])
def test_memory_for_each_core_adds_up_to_that_of_the_job(threads, per_core):
    words = sbatch(with_enough_memory({"mem_mb": 16000, "mem_mb_per_cpu": 4000}, threads), threads)
    assert words[words.index("--mem-per-cpu") + 1] == per_core


@pytest.mark.long
def test_the_comments_of_the_profile_reach_exactly_the_jobs_with_a_gpu(tmp_path):
    profile = shutil.copytree(ROOT / "slurm", tmp_path / "site") / "config.yaml"
    profile.write_text(
        re.sub(r"# (- gpu_|- slurm_partition|runtime: )", r"\1", profile.read_text())
    )
    config = "--config", "sequences=dog", "seeds=0", f"movi_source={tmp_path}"
    run = dry_run(tmp_path, *TARGETS, *config, "--profile", profile.parent)
    assert run.jobs["merge"]
    kinds = set()
    for rule, job in resources(run.text):
        has_gpu = job.get("gpu") == "1"
        stated = {key: value for key, value in job.items() if key.startswith(("gpu_", "slurm_p"))}
        stated["gpu"] = int(has_gpu)
        assert gpu_options(stated) == has_gpu * ["--gres=gpu:v100-32:1"], rule
        assert with_gpu_request(stated)["slurm_partition"] == ("gpu" if has_gpu else "PARTITION")
        assert rule not in ("tracks", "train") or job["runtime"] == "240"
        kinds.add((rule, has_gpu))
    both = ("flow", "tracks", "merge", "exact_segment")
    assert {(rule, has_gpu) for rule in both for has_gpu in (True, False)} <= kinds
