"""Read Snakemake's jobs, and hide some of them from it."""

import os
from collections.abc import Generator, Iterable
from contextlib import contextmanager
from typing import Any

from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.joint.nodes import paths_read_by
from lrtl.workflow.rules import describe, own_rules


def describe_nodes(workflow: Any, nodes: Iterable[Any]) -> dict[Any, Job]:
    """Turn the nodes of lrtl's rules into data."""
    rules = own_rules(workflow.rules)
    workflow.dag.update_jobids()  # a command cannot be formatted without
    return {
        node: describe(node.rule.name, node.wildcards_dict, call, paths_read_by(node), node.output)
        for node in nodes
        if node.rule in rules and (call := Command.from_shell(node.shellcmd))
    }


def members(dag: Any, batch: Iterable[Any]) -> list[Any]:
    """List the nodes of single jobs and of groups, each after those that it depends on."""
    nodes = {node for one in batch for node in (one.jobs if one.is_group() else [one])}
    return [node for level in dag.toposorted(nodes) for node in level]


def is_cached(node: Any, job: Job) -> bool:
    """Tell whether a job has outputs, and only local files."""
    return bool(job.outputs) and not any(file.is_storage for file in (*node.output, *node.input))


def is_part(job: Job) -> bool:
    """Tell whether a job computes only a part of a store."""
    return "part" in job.command.flags


def is_on_disk(node: Any) -> bool:
    """Tell whether a node has outputs, all of which exist."""
    return bool(node.output) and all(map(os.path.exists, node.output))


@contextmanager
def hidden(dag: Any, nodes: set[Any]) -> Generator[None]:
    """Make jobs look finished, and independent of their inputs, while Snakemake decides."""
    cut = {node: dict(dag._dependencies[node]) for node in nodes}
    depending = [(one, node, dag.depending[one].pop(node)) for node in nodes for one in cut[node]]
    for node in nodes:
        dag._dependencies[node].clear()
    dag._finished |= nodes
    try:
        yield
    finally:
        dag._finished -= nodes
        dag._len = len(dag._finished | dag._needrun)
        for node in nodes:
            dag._dependencies[node].update(cut[node])
        for one, node, files in depending:
            dag.depending[one][node] = files
