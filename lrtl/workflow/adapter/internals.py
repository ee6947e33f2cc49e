"""Check and wrap Snakemake's internals."""

import logging
import re
from collections.abc import Callable, Generator, Iterable
from contextlib import contextmanager
from functools import partial
from operator import attrgetter
from typing import Any

import snakemake
from snakemake.exceptions import WorkflowError

TESTED_VERSION = "9.27"
INSTALL_TESTED = f"pip install 'snakemake=={TESTED_VERSION}.*'"
INSTALL_TESTED_PLUGIN = f"{INSTALL_TESTED} snakemake-executor-plugin-slurm==2.8.0"

logger = logging.getLogger(__name__)


def wrap(owner: Any, name: str, wrapper: Callable[..., Any]) -> None:
    """Replace a method by a wrapper, which gets that method as its first argument."""
    setattr(owner, name, partial(wrapper, getattr(owner, name)))


def check_version(warns: bool) -> None:
    """Refuse an older Snakemake or another major version, and warn of a newer one."""
    found, tested = (
        [*map(int, re.findall(r"\d+", version)[:2])]
        for version in (snakemake.__version__, TESTED_VERSION)
    )
    if found < tested or found[0] > tested[0]:
        raise unsupported("is not supported")
    if found > tested and warns:
        logger.warning(
            f"lrtl was not tested with Snakemake {snakemake.__version__}. "
            f"If the workflow fails, install the tested version: {INSTALL_TESTED}"
        )


def require(owner: Any, names: Iterable[str], remedy: str = INSTALL_TESTED) -> None:
    """Stop unless an object has all attributes, whose names may have dots."""
    for name in names:
        try:
            attrgetter(name)(owner)
        except AttributeError:
            raise unsupported(f"lacks {type(owner).__name__}.{name}", remedy) from None


def unsupported(problem: str, remedy: str = INSTALL_TESTED) -> WorkflowError:
    """Make the error for a Snakemake that does not work as the tested one."""
    return WorkflowError(
        f"Snakemake {snakemake.__version__} {problem}, so finished results would not be safe. "
        f"Install the tested version: {remedy}"
    )


def writes(workflow: Any) -> bool:
    """Tell whether a call really runs jobs."""
    return workflow.executor_plugin is not None and not (workflow.dryrun or workflow.touch)


@contextmanager
def as_workflow_error(kind: type[Exception] = WorkflowError) -> Generator[None]:
    """Have Snakemake print a `ValueError` as a message, without a traceback."""
    try:
        yield
    except ValueError as error:
        raise kind(str(error)) from None
