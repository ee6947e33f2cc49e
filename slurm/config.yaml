# What `snakemake --profile slurm` uses from a clone; edit accounts and partitions for your site.
executor: slurm
jobs: 100                     # jobs in the queue at once
cores: 4                      # of one job, at most
default-resources:            # for rules that do not say
  - mem_mb=2000
  - runtime=60                # minutes
  # - slurm_account=ACCOUNT
  # - slurm_partition=PARTITION
set-resources:
  train:
    # Two minutes before its time is up it saves a checkpoint and fails; the retry goes on from there.
    slurm_extra: "'--signal=TERM@120'"
  train_synthetic:
    slurm_extra: "'--signal=TERM@120'"
  adapt:
    slurm_extra: "'--signal=TERM@120'"
  # A partition of GPUs, `slurm_partition: NAME` here, is for these three; for flow, tracks (with split
  # flow_part, tracks_part), speed, stills, score_selection, refinement_sheet and exact_segment;
  # and for all of the group `look` below.

# Small jobs share submissions. Jobs of a group that depend on each other are one job of Slurm, and
# so are as many independent ones as group-components says; they use `cores` at once, and one GPU.
groups:
  prepare: prepare
  components: look
  merge: look
  objects: look
  pictures: look
  motion_sheet: look
  score: tables
  table: tables
  landscape: tables
  landscape_table: tables
  foreground: tables
  curves: tables
group-components: {prepare: 10, look: 3}  # their times add up
resources: {gpu: 1}
set-resource-scopes: {gpu: local}

# What ends early. After a failed node, or preemption of a job that does not end itself, Slurm starts
# the same job again; after anything else Snakemake submits a new one, with twice, then three times
# the memory, whatever ended the one before.
slurm-requeue: true
retries: 2
rerun-incomplete: true
keep-going: true

slurm-status-command: squeue  # works with and without accounting; sacct hangs without it
latency-wait: 60              # seconds a network file system may take to show a file
slurm-logdir: logs/slurm
printshellcmds: true
show-failed-logs: true
