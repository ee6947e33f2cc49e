"""Make Snakemake treat a joint job like the jobs of its sequences. A `node` is one of its jobs.

A joint node is narrowed to its share: the sequences that it has to compute, and whose inputs have
not failed. It then has only their inputs, and only their names in its command.
"""

from collections.abc import Collection, Iterable, Mapping
from pathlib import Path
from typing import Any

from snakemake.io import IOFile
from snakemake.logging import logger as snakemake_logger

from lrtl.datasets.sparse import split_part
from lrtl.files.digests import hash_values
from lrtl.workflow.cache.actions import Cache
from lrtl.workflow.cache.records import read_json, record_path, write_json
from lrtl.workflow.cache.replacing import remove
from lrtl.workflow.cache.users_files import rescue_from
from lrtl.workflow.jobs import Job
from lrtl.workflow.joint.jobs import divide, is_joint, restricted

STANDS_FOR = "lrtl_stands_for"  # Snakemake's flag on an input that is a marker: its set's paths
SHARES = Path(".snakemake/lrtl/shares")  # a cluster's node reads the share of its job here


class JointNodes:
    """The joint nodes of a call."""

    def __init__(self, workflow: Any) -> None:
        self.workflow = workflow
        self.whole: dict[Any, list[Job]] = {}  # the jobs of all sequences of each node
        self.shares: dict[Any, list[Job]] = {}  # of those that are to run
        self.joined: dict[Any, Any] = {}  # nodes of one sequence, and the joint ones that make it
        self._names: dict[str, list[str]] = {}  # of each share's sequences, by `_key`
        self._cleared: set[str] = set()  # the outputs that an attempt has begun
        self._lost: set[str] = set()  # the paths that a failure keeps from being made
        self._stopped: set[Any] = set()  # the nodes that have failed, or cannot run

    def __contains__(self, node: Any) -> bool:
        return node in self.whole

    def find(self, described: Mapping[Any, Job], cached: Mapping[Any, list[Job]]) -> None:
        """Pick the joint nodes from those that the cache judges."""
        self.whole = {node: jobs for node, jobs in cached.items() if is_joint(described[node])}
        maker_of = {job.name: node for node, jobs in self.whole.items() for job in jobs}
        singles = {node: jobs[0].name for node, jobs in cached.items() if node not in self}
        self.joined = {node: maker_of[name] for node, name in singles.items() if name in maker_of}

    def names_in_share(self, rule: str, wildcards: Mapping[str, str]) -> list[str] | None:
        """Name the sequences of a job, if it has been narrowed."""
        key = _key(rule, wildcards)
        if self.workflow.is_main_process:
            return self._names.get(key)
        return (read_json(SHARES / key) or {}).get("sequences")

    def narrow(self, node: Any, share: list[Job]) -> None:
        """Give a node that has not started only some of its sequences."""
        before, self.shares[node] = self.shares.get(node, self.whole[node]), share
        names = [split_part(job.wildcards["sequence"])[1] for job in share]
        self._names[_key(node.rule.name, node.wildcards_dict)] = names
        if len(share) < len(before):
            _evaluate_again(node)

    def widen(self) -> None:
        """Give all nodes all of their sequences again."""
        narrowed = [node for node, jobs in self.shares.items() if len(jobs) < len(self.whole[node])]
        self.shares, self._names, self._cleared = {}, {}, set()
        for node in narrowed:
            _evaluate_again(node)

    def take_over(self, planned: Collection[str]) -> None:
        """Have the readers of one sequence's node wait for the joint node that does its work."""
        dag = self.workflow.dag
        for single, joint in self.joined.items():
            for reader in dag.depending[single] if str(single.output[0]) in planned else ():
                dag._dependencies[reader][joint].update(joint.output)
                dag.depending[joint][reader].update(joint.output)

    def for_plan(self, node: Any, job: Job) -> Job:
        """Describe a node's job by the work that is left."""
        return restricted(job, self.shares.get(node) or divide(job)) if is_joint(job) else job

    def start(self, node: Any, cache: Cache) -> None:
        """Remove the outputs that a node is to make. It skips those that exist."""
        key = _key(node.rule.name, node.wildcards_dict)
        if self.workflow.non_local_exec:
            write_json(SHARES / key, {"sequences": self._names[key]})
        rescue_from(Path(node.output[0]))
        for job in self.shares[node]:
            if job.name in self._cleared or job.name not in cache.planned:
                continue  # this is another attempt
            if cache.is_spared(job):
                cache.spare(job)
                continue
            cache.start_undeclared(job)
            self._cleared.add(job.name)
            # What Snakemake knows of an earlier job for this sequence alone no longer holds.
            self.workflow.persistence.cleanup_metadata(IOFile(job.name, node.rule))

    def made_by(self, node: Any) -> list[Job]:
        """List the jobs that a node has done, whether it has succeeded or failed."""
        begun = (job for job in self.shares[node] if job.name in self._cleared)
        return [job for job in begun if job.home.exists()]

    def go_on(self, failed: Iterable[Any], started: Collection[Any]) -> None:
        """After a failure, start the nodes that need no lost path, or have such sequences."""
        dag = self.workflow.dag
        for node in failed:
            self._stopped.add(node)
            if node in self:
                self._lost |= {job.name for job in self.shares[node] if not job.home.exists()}
            else:
                self._lost |= {*map(str, node.output)}
        waiting = {*dag.needrun_jobs()}
        for node in (node for level in dag.toposorted(waiting) for node in level):
            if node not in started:
                if not self._can_go_on(node):
                    self._stopped.add(node)
                awaited = waiting.intersection(dag._dependencies[node]) - self._stopped
                dag._n_until_ready[node] = len(awaited) + (node in self._stopped)
        dag.update_ready(waiting.difference(started))

    def _can_go_on(self, node: Any) -> bool:
        """Take the jobs that read a lost path from a node, and tell whether it has any left."""
        if node not in self:
            if not (is_possible := self._lost.isdisjoint(paths_read_by(node))):
                self._lost |= {*map(str, node.output)}
            return is_possible
        share = self.shares[node]
        lost = {job.name for job in share if not self._lost.isdisjoint(job.inputs)}
        self._lost |= lost
        if rest := [job for job in share if job.name not in lost]:
            self.narrow(node, rest)
        return bool(rest)

    def remove_markers(self, in_use: Collection[str]) -> None:
        """Leave only the folders of sequences among the results."""
        for marker in {str(node.output[0]) for node in self.whole}.difference(in_use):
            rescue_from(Path(marker))
            remove(Path(marker))

    def remove_outputs(self, is_dry: bool) -> None:
        """Do for the sequences what `--delete-all-output` does for declared outputs."""
        for home in filter(Path.exists, (j.home for jobs in self.whole.values() for j in jobs)):
            snakemake_logger.info(f"Would delete {home}" if is_dry else f"Deleting {home}")
            if not is_dry:
                remove(home)


def paths_read_by(node: Any) -> list[str]:
    """List a node's inputs, with the paths of a set's sequences in the place of its marker."""
    return [str(path) for file in node.input for path in file.flags.get(STANDS_FOR, [file])]


def make_markers(node: Any) -> None:
    """Make the markers that a node reads. Their jobs may not have had to run."""
    for file in node.input:
        if STANDS_FOR in file.flags:
            Path(file).mkdir(parents=True, exist_ok=True)


def unrecorded(job: Job) -> list[Job]:
    """List the jobs that a cluster's node does, without the current sequences of a joint job."""
    return [one for one in divide(job) if one is job or not record_path(one.home).exists()]


def _key(rule: str, wildcards: Mapping[str, str]) -> str:
    return hash_values([rule, dict(wildcards.items())])[:24]


def _evaluate_again(node: Any) -> None:
    """Have a node call the functions of its rule again."""
    node.input = node.rule.expand_input(node.wildcards_dict)[0]
    node._params = node._resources = node._scheduler_resources = None
