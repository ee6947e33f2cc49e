"""Set up the workflow when Snakemake reads the Snakefile."""

import os
import re
import sys
from pathlib import Path
from typing import Any

from lrtl.datasets.registry import DATASETS
from lrtl.machine.cores import FETCH_MIRROR
from lrtl.machine.orphans import SCHEDULER
from lrtl.machine.system import is_macos, require_unix
from lrtl.machine.timings import FOLDER, TIMINGS
from lrtl.settings.config import check, custom_settings
from lrtl.settings.custom import TRUSTED, pinned
from lrtl.settings.layers import layered
from lrtl.settings.loading import user_config
from lrtl.settings.overridden import read_stated, read_written
from lrtl.settings.resolve import merged_as_papers
from lrtl.settings.unseen import hold_out_teachers
from lrtl.workflow import adapter
from lrtl.workflow.adapter.internals import as_workflow_error
from lrtl.workflow.call import collect_warnings
from lrtl.workflow.slurm.submission import SUBMISSION, submitted_config


def configure(workflow: Any, config: dict[str, Any]) -> None:
    """Fill Snakemake's config in place, and attach the cache to the workflow.

    The layers are the defaults beside the calling Snakefile, the user's `config.yaml`, the files of
    `--configfile` and the settings of `--config`. The user's file is that of the working folder, or
    else the one beside the main Snakefile. A cluster's job takes the config of its submission.

    Raises:
        WorkflowError: a file or a setting is not valid.
    """
    collect_warnings()
    with as_workflow_error():
        require_unix("The workflow")
        submitted = None if workflow.is_main_process else submitted_config()
        stated = submitted or _read_config(workflow)
    _hide_password(workflow, stated)
    config |= stated
    networks = {section[key] for section, key in custom_settings(stated) if key == "network"}
    os.environ[TRUSTED] = ",".join(sorted(networks))
    os.environ[TIMINGS] = str(FOLDER)
    os.environ["LRTL_PYTHON"] = sys.executable  # for envs/*.post-deploy.sh
    if workflow.is_main_process:
        os.environ.pop(SUBMISSION, None)  # that of a job which has started this call
        os.environ.pop(SCHEDULER, None)
    adapter.attach(workflow, stated)
    if workflow.is_main_process:
        given = workflow.config_settings
        own = [*_own_file(workflow), *given.configfiles], given.config
        workflow.lrtl_adapter.stated = read_stated(*own)
        workflow.lrtl_adapter.written = read_written(*own)


def _own_file(workflow: Any) -> list[Path]:
    own = user_config(Path()) or user_config(Path(str(workflow.basedir)))
    return [own] if own else []


def _read_config(workflow: Any) -> dict[str, Any]:
    given, own = workflow.config_settings, _own_file(workflow)
    root = Path(workflow.current_basedir.get_path_or_uri(secret_free=True))
    workflow.configfiles.extend(own)  # reports show it, and remote jobs receive it
    config = layered(root, [*own, *given.configfiles], given.config)
    check(config)
    for section, key in custom_settings(config):
        section[key] = pinned(section[key])
    if is_macos():
        own_datasets = [name for name in config["datasets"] if name not in DATASETS]
        _refuse_names_that_differ_in_case([*own_datasets, *DATASETS])
    hold_out_teachers(config["experiments"])
    config["experiments"] |= merged_as_papers(config)
    return config


def _refuse_names_that_differ_in_case(datasets: list[str]) -> None:
    seen: dict[str, str] = {}
    for name in datasets:
        if (other := seen.setdefault(name.casefold(), name)) != name:
            raise ValueError(
                f"config.datasets.{other} would share its results with {name}, because macOS "
                "ignores case in file names; give it another name"
            )


def _hide_password(workflow: Any, config: dict[str, Any]) -> None:
    """Pass a mirror with a login through the environment, so that no command or log has it."""
    if _has_login(config.get("mirror")):
        os.environ[FETCH_MIRROR], config["mirror"] = config["mirror"], None
    given = workflow.config_settings  # Snakemake hands these on to jobs, and logs `sys.argv`
    if _has_login(given.overwrite_config.get("mirror")):
        given.overwrite_config["mirror"] = None
    for words in (given.config_args, sys.argv):
        for index, word in enumerate(words):
            flag, _, mirror = word.partition("mirror=")
            if _has_login(mirror):
                words[index] = f"{flag}mirror="


def _has_login(mirror: Any) -> bool:
    return isinstance(mirror, str) and bool(re.search(r"://[^/?#]*@", mirror))
