"""With a file of partitions, the Slurm plugin sends GPU jobs to one that has their GPU."""

import logging
from types import SimpleNamespace

import pytest
from snakemake.iocontainers import ResourceList
from snakemake_executor_plugin_slurm import Executor
from snakemake_executor_plugin_slurm.partitions import read_partition_file

from lrtl.workflow.adapter.cluster import PARTITION_FILE, SlurmCall
from lrtl.workflow.planning.costs import time_limit
from lrtl.workflow.slurm import site_limits

PARTITIONS = """partitions:
  cpu: {max_runtime: 2880, max_mem_mb: 64000}
  volta: {max_runtime: 240, max_gpu: 4, available_gpu_models: [v100-32]}
  hopper: {max_runtime: 1440, max_gpu: 8, available_gpu_models: [h200]}
"""
SINFO = "cpu*|2-00:00:00\nvolta|4:00:00\nhopper|1-00:00:00\n"


class Node:
    name, threads, rules = "train", 1, ("train",)
    rule = SimpleNamespace(resources={"runtime": SimpleNamespace(_evaluator=time_limit("train"))})

    def __init__(self, **resources):
        self.resources = ResourceList(fromdict={"runtime": 60, "mem_mb": 8000} | resources)

    def is_group(self):
        return False


@pytest.fixture(params=["option", "variable"])
def submit(request, tmp_path, monkeypatch):
    """Give the partition that the plugin passes to sbatch, and the time limit."""
    (path := tmp_path / "partitions.yaml").write_text(PARTITIONS)
    monkeypatch.setattr(site_limits, "slurm", lambda *_: SINFO)
    monkeypatch.delenv("SBATCH_CLUSTERS", raising=False)
    monkeypatch.setenv(PARTITION_FILE, str(path) if request.param == "variable" else "")
    settings = SimpleNamespace(partition_config=path if request.param == "option" else None)
    executor = SimpleNamespace(_partitions=read_partition_file(path), logger=logging.getLogger())

    def of(**resources):
        node = Node(**resources)
        adapter = SimpleNamespace(described=[node])
        call = SlurmCall(SimpleNamespace(executor_settings=settings, lrtl_adapter=adapter))
        job = call._as_site_asks(node)
        return Executor.get_partition_arg(executor, job).split()[1], job.resources["runtime"]

    return of


@pytest.mark.parametrize(
    ("resources", "partition", "minutes"),
    [
        ({"gpu": 1, "gpu_model": "h200"}, "hopper", 60),
        ({"gpu": 1, "gpu_model": "v100-32", "gpu_option": "gres"}, "volta", 60),
        ({"gpu": 1, "gpu_option": "gres"}, "volta", 60),
        ({"gpu": 1, "gpu_option": "gres", "runtime": 600}, "hopper", 600),
        ({"gpu": 1, "gpu_model": "v100-32", "runtime": 600}, "volta", 240),
        ({"gpu": 1, "gres": "gpu:h200:1"}, "hopper", 60),
        ({"gpu": 1}, "volta", 60),
        ({"gpu": 1, "gpu_model": "h200", "gpu_partition": "own"}, "own", 60),
        ({"gpu": 0, "gpu_model": "h200", "gpu_option": "gres"}, "cpu", 60),
    ],
)
def test_a_job_gets_a_partition_with_its_gpu(submit, resources, partition, minutes):
    assert submit(**resources) == (partition, minutes)


def test_a_model_that_no_partition_has_is_named(submit):
    with pytest.raises(ValueError, match=r"a100.*gpu_partition"):
        submit(gpu=1, gpu_model="a100")
