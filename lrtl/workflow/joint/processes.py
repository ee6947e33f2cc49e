"""Give a joint job as many processes as its cores and memory allow, and declare all of them."""

from typing import Any

from lrtl.workflow.inputs.params import PerJob
from lrtl.workflow.joint.inputs import Joint


class Processes:
    """The threads and memory of a rule's jobs. On a CPU, a joint job has a process for each thread.

    Args:
        joint: names the sequences of joint jobs.
        rule: the rule's name.
        alone: gives the threads of a job for one sequence.
        megabytes: gives the memory of one process, from a job's wildcards, input and attempt.
        gpu: tells whether a job asks for a GPU.
        most: the most threads of a joint job.
    """

    def __init__(
        self,
        joint: Joint,
        rule: str,
        *,
        alone: PerJob,
        megabytes: PerJob,
        gpu: PerJob,
        most: int,
    ) -> None:
        self.workflow, self.rule, self.members = joint.workflow, rule, joint.members_of(rule)
        self.alone, self.megabytes, self.gpu, self.most = alone, megabytes, gpu, most

    def threads(self, wildcards: Any, input: Any, attempt: int) -> int:
        """Threads: in a local call, one for each sequence, as far as the memory allows."""
        if not (names := self.members(wildcards)):
            return self.alone(wildcards)
        granted = self.workflow.resource_settings
        if granted.nodes or self.workflow.remote_exec:
            return 1
        threads = min(len(names), self.most)
        if self.gpu(wildcards):
            return threads
        if any(key.startswith("mem") for key in granted.overwrite_resources.get(self.rule, ())):
            return 1  # the user has stated the memory of one process
        if limit := self.workflow.global_resources.get("mem_mb").value:
            threads = min(threads, limit // self.megabytes(wildcards, input, attempt))
        return max(threads, 1)

    def memory(self, wildcards: Any, input: Any, attempt: int, threads: int) -> int:
        """Resource: the MB of all processes."""
        names = [] if self.gpu(wildcards) else self.members(wildcards)
        return max(min(threads, len(names)), 1) * self.megabytes(wildcards, input, attempt)
