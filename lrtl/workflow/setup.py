"""Set up the workflow when Snakemake reads the Snakefile."""

from pathlib import Path
from typing import Any

from snakemake.workflow import Workflow

from lrtl.settings.config import check
from lrtl.settings.layers import layered
from lrtl.settings.loading import user_config
from lrtl.settings.resolve import merged_as_papers


def configure(workflow: Workflow, config: dict[str, Any]) -> None:
    """Fill Snakemake's config in place.

    The layers are the defaults beside the calling Snakefile, the user's `config.yaml`, the files of
    `--configfile` and the settings of `--config`. The user's file is that of the working folder, or
    else the one beside the main Snakefile.

    Raises:
        ValueError: a file or a setting is not valid.
    """
    given = workflow.config_settings
    own = user_config(Path()) or user_config(Path(str(workflow.basedir)))
    files = [*([own] if own else []), *given.configfiles]
    root = Path(workflow.current_basedir.get_path_or_uri(secret_free=True))
    stated = layered(root, files, given.config)
    check(stated)
    stated["experiments"] |= merged_as_papers(stated)
    config |= stated
    if own:
        workflow.configfiles.append(own)  # reports show it, and remote jobs receive it
