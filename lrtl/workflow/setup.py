"""Set up the workflow when Snakemake reads the Snakefile."""

import os
import sys
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from snakemake.exceptions import WorkflowError

from lrtl.datasets.registry import datasets_of
from lrtl.machine.cores import FETCH_MIRROR
from lrtl.machine.system import require_linux
from lrtl.machine.timings import FOLDER, TIMINGS
from lrtl.settings.config import check
from lrtl.settings.layers import layered
from lrtl.settings.loading import user_config
from lrtl.settings.resolve import merged_as_papers
from lrtl.workflow import adapter
from lrtl.workflow.call import collect_warnings


def configure(workflow: Any, config: dict[str, Any]) -> None:
    """Fill Snakemake's config in place, and attach the cache to the workflow.

    The layers are the defaults beside the calling Snakefile, the user's `config.yaml`, the files of
    `--configfile` and the settings of `--config`. The user's file is that of the working folder, or
    else the one beside the main Snakefile.

    Raises:
        WorkflowError: a file or a setting is not valid.
    """
    collect_warnings()
    given = workflow.config_settings
    own = user_config(Path()) or user_config(Path(str(workflow.basedir)))
    files = [*([own] if own else []), *given.configfiles]
    root = Path(workflow.current_basedir.get_path_or_uri(secret_free=True))
    try:
        require_linux("The workflow")
        stated = layered(root, files, given.config)
        check(stated)
        datasets_of(stated)  # checks the layout of users' folders
    except ValueError as error:
        raise WorkflowError(str(error)) from None
    stated["experiments"] |= merged_as_papers(stated)
    config |= stated
    if own:
        workflow.configfiles.append(own)  # reports show it, and remote jobs receive it
    attach(workflow)


def attach(workflow: Any) -> None:
    """Make a workflow reuse outputs by their content, and check the machine before any job."""
    collect_warnings()
    os.environ[TIMINGS] = str(FOLDER)
    os.environ["LRTL_PYTHON"] = sys.executable  # for envs/*.post-deploy.sh
    _hide_password(workflow.config)
    adapter.attach(workflow)


def _hide_password(config: dict[str, Any]) -> None:
    """Pass a mirror with a login through the environment, so that no printed command has it."""
    mirror = config.get("mirror") or ""
    if "://" in mirror and "@" in urlsplit(mirror).netloc:
        os.environ[FETCH_MIRROR], config["mirror"] = mirror, None
