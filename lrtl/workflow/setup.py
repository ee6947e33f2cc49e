"""Set up the workflow when Snakemake reads the Snakefile."""

import logging
import os
import sys
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from snakemake.exceptions import WorkflowError
from snakemake.settings.types import DeploymentMethod

from lrtl.compat.commands import upgrade_rule_names
from lrtl.datasets.registry import datasets_of
from lrtl.machine.cores import FETCH_MIRROR, GPU_REQUIRED
from lrtl.machine.timings import FOLDER, TIMINGS
from lrtl.settings.config import check
from lrtl.settings.layers import layered
from lrtl.settings.loading import user_config
from lrtl.settings.resolve import merged_as_papers
from lrtl.workflow.jobs import Job
from lrtl.workflow.preflight import preflight, report
from lrtl.workflow.records import COMPUTED
from lrtl.workflow.replacing import RESULTS, keep_copy, replacement_notice
from lrtl.workflow.reuse import Reuse, is_finished

logger = logging.getLogger(__name__)


def configure(workflow: Any, config: dict[str, Any]) -> None:
    """Fill Snakemake's config in place, and attach the checks to the workflow.

    The layers are the defaults beside the calling Snakefile, the user's `config.yaml`, the files of
    `--configfile` and the settings of `--config`. The user's file is that of the working folder, or
    else the one beside the main Snakefile.

    Raises:
        WorkflowError: a file or a setting is not valid.
    """
    given = workflow.config_settings
    own = user_config(Path()) or user_config(Path(str(workflow.basedir)))
    files = [*([own] if own else []), *given.configfiles]
    root = Path(workflow.current_basedir.get_path_or_uri(secret_free=True))
    try:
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
    if "_build_dag" in vars(workflow):
        return
    os.environ[TIMINGS] = str(FOLDER)
    os.environ["LRTL_PYTHON"] = sys.executable  # for envs/*.post-deploy.sh
    _hide_password(workflow.config)
    prepare_dag, build_dag = workflow._prepare_dag, workflow._build_dag

    def prepare_with_old_names(*arguments: Any, **options: Any) -> None:
        settings, rules = workflow.dag_settings, {rule.name for rule in workflow.rules}
        for option in ("forcerun", "until", "omit_from", "allowed_rules"):
            if names := getattr(settings, option):
                setattr(settings, option, upgrade_rule_names(names, rules))
        prepare_dag(*arguments, **options)

    def build_and_check() -> None:
        if not workflow.is_main_process:
            build_dag()
            if workflow.remote_exec and any(
                j.resources.get("gpu") for j in workflow.dag.targetjobs
            ):
                os.environ[GPU_REQUIRED] = "1"
            return
        reuse = Reuse(workflow.dag)
        reuse.install()
        build_dag()
        if workflow.executor_plugin is not None and not workflow.touch:
            _check_machine(workflow, reuse)
            _announce_replacements(workflow, reuse)

    workflow._prepare_dag, workflow._build_dag = prepare_with_old_names, build_and_check


def _hide_password(config: dict[str, Any]) -> None:
    """Pass a mirror with a login through the environment, so that no printed command has it."""
    mirror = config.get("mirror") or ""
    if "://" in mirror and "@" in urlsplit(mirror).netloc:
        os.environ[FETCH_MIRROR], config["mirror"] = mirror, None


def _check_machine(workflow: Any, reuse: Reuse) -> None:
    jobs = [
        Job(job.rule.name, job.wildcards_dict or {}, dict(job.resources.items()), command)
        for job in workflow.dag.needrun_jobs()
        if (command := reuse.commands.get(job))
    ]
    on_cluster = workflow.resource_settings.nodes is not None  # also in a dry run
    conda = DeploymentMethod.CONDA in workflow.deployment_settings.deployment_method
    findings = preflight(jobs, on_cluster, conda)
    is_fatal = any(finding.fatal for finding in findings)
    if is_fatal and workflow.config.get("preflight", True) and not workflow.dryrun:
        ending = "Nothing was started. `--config preflight=false` turns these errors into warnings."
        raise WorkflowError(f"{report(findings)}\n{ending}")
    if findings:
        logger.warning(f"{report(findings)}\n")


def _announce_replacements(workflow: Any, reuse: Reuse) -> None:
    reasons = {}
    for job in workflow.dag.needrun_jobs():
        if reuse.is_expensive(job, COMPUTED) and is_finished(job):
            output = Path(reuse.commands[job].value("out"))
            known = reuse.outdated.get(job) or [f"Snakemake finds: {workflow.dag.reason(job)}"]
            more = f" ({len(known) - 3} more settings differ)" if len(known) > 3 else ""
            if output.is_relative_to(RESULTS) and output.is_dir():
                reasons[output] = "; ".join(known[:3]) + more
    if reasons:
        logger.warning(f"{replacement_notice(reasons, workflow.dryrun)}\n")
    for output in () if workflow.dryrun else reasons:
        keep_copy(output)
