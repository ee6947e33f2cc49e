"""Joint jobs, each of which makes one stage of a run for many sequences of a benchmark.

Such a job has the command of a single sequence, with the name of a set in place of the sequence's
name. Its flag `--each` lists the set's sequences.
"""

import re

SCORED, UNSCORED = "@scored", "@unscored"
SET = re.compile(f"{SCORED}|{UNSCORED}")
EACH = "each"  # the flag


def for_sequence(text: str, name: str) -> str:
    """Put a sequence's name in the place of its set's.

    >>> for_sequence("results/components/davis/lrtl/seed0/@scored.zarr", "dog")
    'results/components/davis/lrtl/seed0/dog.zarr'
    """
    return SET.sub(name, text)
