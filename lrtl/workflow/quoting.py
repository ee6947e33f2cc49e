"""Keep names and paths intact in Snakemake's report, and in the commands that start its jobs.

Such a command passes through up to three shells: that of `sbatch --wrap="..."` on the login node,
the batch script, and that of `srun`. Snakemake quotes with `repr`, which lets a shell expand `$`
and backticks. It has no option for that, so this module replaces the functions that do it.
The report puts names into scripts and addresses without escaping them.

The Slurm plugins also drop or override variables without which Slurm's commands fail at some sites.
"""

import base64
import os
import re
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterable
from functools import cache, partial, partialmethod
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch
from urllib.parse import quote, unquote

INTERFACE, SLURM = "snakemake_interface_executor_plugins", "snakemake_executor_plugin_slurm"
JOBSTEP = f"{SLURM}_jobstep"
CONFIG_VARIABLES = ("SLURM_CONF", "SLURM_CONF_SERVER")  # they tell a command where its Slurm is
REPORT = "snakemake.report.html_reporter.data"
LOST_IN_WILDCARD = re.compile(r"""[%,'"]""")  # `--target-jobs` splits at commas and strips quotes
ACTIVE_IN_WRAP = re.compile(r'[$`"\\]')  # a shell reads these between double quotes
LOG_PATTERN = re.compile(r"[%\\]")  # Slurm reads these in the path of a log


@cache
def install() -> list[str]:
    """Replace the functions once per process, and list those that were not found."""
    real = import_module(f"{INTERFACE}.executors.real")
    wrappers: list[tuple[Any, str, Callable[..., Any]]] = [
        (import_module(f"{INTERFACE}.utils"), "format_cli_value", _format_value),
        (real, "encode_target_jobs_cli_args", _encode_targets),
        (real.RealExecutor, "format_job_exec", _format_command),
    ]
    if SLURM in sys.modules:  # Snakemake has imported every installed executor
        wrappers.append((sys.modules[SLURM], "get_job_wildcards", _name_log_folder))
        wrappers.append((sys.modules[SLURM], "delete_slurm_environment", _keep_config))
    if JOBSTEP in sys.modules:
        wrappers.append((sys.modules[JOBSTEP].Executor, "run_job", _run_step))
    if report := sys.modules.get(REPORT):
        wrappers += [(report, f"render_{part}", _as_script) for part in ("results", "categories")]
        wrappers.append((report.results, "get_result_uri", _quote_address))
    missing = [name for owner, name, _ in wrappers if not hasattr(owner, name)]
    for owner, name, wrapper in wrappers:
        if name not in missing:
            bind = partialmethod if isinstance(owner, type) else partial
            setattr(owner, name, bind(wrapper, getattr(owner, name)))
    return missing


def decode_targets(targets: Iterable[Any]) -> list[Any]:
    """Restore the wildcards of the `--target-jobs` that a job has received."""
    return _map_wildcards(unquote, targets)


def check_executor(workflow: Any) -> None:
    """Check that a workflow's executor can submit jobs with their names and paths intact.

    Raises:
        ValueError: a function was not replaced, or Slurm would take the logs' path for a pattern.
    """
    if missing := install():
        raise ValueError(
            f"Snakemake's executors lack {missing[0]}, so jobs might fail, or a shell might run "
            "the names of files. Install the tested versions: pip install "
            "snakemake-executor-plugin-slurm==2.8.0 snakemake-executor-plugin-slurm-jobstep==0.6.1 "
            "snakemake-interface-executor-plugins==9.4.0"
        )
    if workflow.executor_plugin.name != "slurm":
        return
    folder = Path(workflow.workdir_init, workflow.executor_settings.logdir or Path.cwd())
    if found := LOG_PATTERN.search(str(folder)):
        raise ValueError(
            f"Slurm cannot write logs to {folder}, because of the {found[0]} in that path. "
            "Rename the folder, or choose another one with `--slurm-logdir`."
        )


def _format_value(
    original: Callable[..., str], value: Any, quote: bool = False, base64_encode: bool = False
) -> str:
    if isinstance(value, str) and quote and not base64_encode:
        return shlex.quote(str(value))
    return original(value, quote=quote, base64_encode=base64_encode)


def _encode_targets(original: Callable[..., list[str]], targets: Iterable[Any]) -> list[str]:
    encode = partial(LOST_IN_WILDCARD.sub, lambda found: f"%{ord(found[0]):02X}")
    return original(_map_wildcards(encode, targets))


def _map_wildcards(function: Callable[[str], str], targets: Iterable[Any]) -> list[Any]:
    return [
        one._replace(wildcards_dict={k: function(str(v)) for k, v in one.wildcards_dict.items()})
        for one in targets
    ]


def _format_command(executor: Any, original: Callable[..., str], job: Any) -> str:
    """Quote the path of Python, and protect the command from the shell of `sbatch`."""
    python = sys.executable
    command = original(executor, job).replace(f"{python} -m ", f"{shlex.quote(python)} -m ")
    return for_sbatch(command) if type(executor).__module__ == SLURM else command


def for_sbatch(command: str) -> str:
    """Encode a command that `--wrap="..."` would change."""
    if not ACTIVE_IN_WRAP.search(command):
        return command
    # Escaping would not do: the plugin also uses the command unquoted, and appends arguments.
    script = base64.b64encode(os.fsencode(f'{command} "$@"')).decode()
    return f"echo {script} | base64 -d | sh -s --"


def _name_log_folder(original: Callable[..., str], job: Any) -> str:
    return LOG_PATTERN.sub("_", original(job))


def _config_variables() -> dict[str, str]:
    return {name: os.environ[name] for name in CONFIG_VARIABLES if name in os.environ}


def _keep_config(clear_environment: Callable[[], None]) -> None:
    """Let a call inside a Slurm job find Slurm after the plugin has dropped the job's variables."""
    kept = _config_variables()
    clear_environment()
    os.environ.update(kept)


def _run_step(executor: Any, original: Callable[..., None], job: Any) -> None:
    """Let `srun` find Slurm. The plugin removes the variables right before it calls `Popen`."""

    def popen(*arguments: Any, env: dict[str, str] | None = None, **options: Any) -> Any:
        return subprocess.Popen(*arguments, env=env and env | _config_variables(), **options)

    module = SimpleNamespace(vars(subprocess) | {"Popen": popen})
    with patch.object(sys.modules[JOBSTEP], "subprocess", module):
        original(executor, job)


def _as_script(original: Callable[..., str], *arguments: Any) -> str:
    """Escape JSON for a script element, in which `<!--` would hide the element's end."""
    return original(*arguments).replace("<", r"\u003c")


def _quote_address(original: Callable[..., str], result: Any, is_embedded: bool) -> str:
    return original(result, is_embedded).replace(result.filename, quote(result.filename), 1)
