"""Divide a joint job into the jobs of its sequences, which the cache judges and records.

Each has the command and the record that it would have alone.
"""

import re
from collections.abc import Sequence

from lrtl.workflow.jobs import Command, Job

SCORED, UNSCORED = "@scored", "@unscored"
SET = re.compile(f"{SCORED}|{UNSCORED}")
EACH = "each"  # the flag


def for_sequence(text: str, name: str) -> str:
    """Put a sequence's name in the place of its set's.

    >>> for_sequence("results/components/davis/lrtl/seed0/@scored.zarr", "dog")
    'results/components/davis/lrtl/seed0/dog.zarr'
    """
    return SET.sub(name, text)


def is_joint(job: Job) -> bool:
    """Tell whether a job works on a set of sequences."""
    return EACH in job.command.flags


def divide(job: Job) -> list[Job]:
    """List the jobs of a joint job's sequences, or else the job itself."""
    if not is_joint(job):
        return [job]
    shared = {name: values for name, values in job.command.flags.items() if name != EACH}
    varying = {name: values for name, values in shared.items() if any(map(SET.search, values))}
    own_flags = {
        sequence: {
            name: [for_sequence(value, sequence) for value in values]
            for name, values in varying.items()
        }
        for sequence in job.command.value(EACH).split(",")
    }
    named = {path for flags in own_flags.values() for paths in flags.values() for path in paths}
    common = [path for path in job.inputs if path not in named]
    return [
        job._replace(
            wildcards={**job.wildcards, "sequence": for_sequence(job.wildcards["sequence"], name)},
            command=Command(job.command.verb, shared | flags),
            inputs=(*common, *(path for key in flags if key != "out" for path in flags[key])),
            outputs=tuple(flags["out"]),
        )
        for name, flags in own_flags.items()
    ]


def restricted(job: Job, members: Sequence[Job]) -> Job:
    """Describe a joint job as one that reads and writes the paths of some of its sequences."""
    flags = {name: values for name, values in job.command.flags.items() if name != EACH}
    inputs = dict.fromkeys(path for member in members for path in member.inputs)
    outputs = tuple(member.name for member in members)
    return job._replace(
        command=Command(job.command.verb, flags), inputs=(*inputs,), outputs=outputs
    )
