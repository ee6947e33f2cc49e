"""The source code that a job runs."""

from dataclasses import fields
from types import SimpleNamespace
from typing import Any

from lrtl.datasets.registry import DATASETS
from lrtl.files.code import code_of
from lrtl.settings.methods import ESTIMATORS, MERGING, NETWORKS, RIGID, TRACKERS, network_entry
from lrtl.settings.stages import MergeConfig
from lrtl.settings.steps import enabled_steps
from lrtl.settings.subcommands import FUNCTIONS
from lrtl.workflow.jobs import Job

METHODS = {"estimator": ESTIMATORS, "tracker": TRACKERS, "network": NETWORKS, **MERGING}


def modules_of(job: Job) -> tuple[str, ...]:
    """Name the module of a job's subcommand, and those of its methods and its dataset."""
    command = job.command
    if command.verb not in FUNCTIONS:
        return ()
    # Scores only write down the network's name.
    flags = () if command.step.output == "scores" else METHODS
    methods = [METHODS[flag].get(command.value(flag)) for flag in flags]
    functions = [FUNCTIONS[command.verb], *(method.code for method in methods if method)]
    if command.step.output == "masks":
        flags = {key.name: _unless_zero(command.value(key.name)) for key in fields(MergeConfig)}
        functions += [step.code for step in enabled_steps(SimpleNamespace(**flags)).values()]
    if command.step.learns_from == "synthetic scenes":
        functions.append(network_entry(command.value("network")).task or "")
    if command.step.runs_any_network:
        functions += sorted({network_entry(name).predict or "" for name in NETWORKS})
    modules = [function.partition(":")[0] for function in functions if function]
    if (dataset := command.value("dataset")) and dataset not in RIGID:
        reader = DATASETS[dataset].__name__ if dataset in DATASETS else "lrtl.datasets.video_folder"
        modules.append(reader)
    return tuple(modules)


def _unless_zero(value: str) -> str:
    return value if value.strip("0.") else ""


def code_of_job(job: Job) -> dict[str, Any]:
    """Hash the code that a job would run now."""
    return code_of(modules_of(job))
