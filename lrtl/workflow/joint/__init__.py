"""Joint jobs, each of which makes one stage of a run for many sequences of a benchmark.

Such a job has the command of a single sequence, with the name of a set in place of the sequence's
name. Its flag `--each` lists the sequences that it computes. Snakemake sees only a marker as its
output: an empty folder under the name of the set. So it cannot delete finished sequences. The cache
sees the jobs of single sequences, and knows nothing of sets.

- `jobs` divides a joint job into those of its sequences.
- `inputs` gives the rules their inputs, and `processes` their threads and memory.
- `nodes` fits Snakemake's jobs to the sequences that the cache has chosen.
- `running` does the work, inside `lrtl`.
"""
