"""The source code that a job runs."""

from typing import Any

from lrtl.files.code import code_of
from lrtl.settings.methods import ESTIMATORS, MERGING, NETWORKS, TRACKERS
from lrtl.workflow.jobs import Job

MODULES = {  # by subcommand; a job also runs what they import
    "flow": "lrtl.motion.flow",
    "tracks": "lrtl.motion.tracks",
    "features": "lrtl.models.feature_store",
    "train": "lrtl.train.segmenter",
    "train-synthetic": "lrtl.train.synthetic",
    "adapt": "lrtl.train.adaptation",
    "components": "lrtl.inference.components",
    "merge": "lrtl.inference.sequences",
    "objects": "lrtl.postprocess.linking",
    "score": "lrtl.evaluate.score",
    "score-objects": "lrtl.evaluate.objects",
    "stills": "lrtl.evaluate.stills",
    "table": "lrtl.evaluate.tables",
    "exact-segment": "lrtl.exact.segmentation",
}
METHODS = {"estimator": ESTIMATORS, "tracker": TRACKERS, "network": NETWORKS, **MERGING}


def modules_of(job: Job) -> tuple[str, ...]:
    """Name the module of a job's subcommand, and those of the methods that its flags choose."""
    command = job.command
    if command.verb not in MODULES:
        return ()
    flags = () if command.verb == "score" else METHODS  # it only writes down the network's name
    methods = [METHODS[flag].get(command.value(flag)) for flag in flags]
    return MODULES[command.verb], *(method.code.partition(":")[0] for method in methods if method)


def code_of_job(job: Job) -> dict[str, Any]:
    """Hash the code that a job would run now."""
    return code_of(modules_of(job))
