# The profile of `snakemake --profile slurm`. Edit it for your site; docs/cluster.md explains it.
executor: slurm
# At most this many submissions are queued at once, each with at most this many cores.
jobs: 100
cores: 4
# So many sequences of a benchmark are unpacked in one submission.
group-components: {prepare: 10, prepare_1080p: 10}
# lrtl's rules have their own memory and time. `set-resources` replaces those, also for retries.
default-resources:
  - mem_mb=2000
  - runtime=60
  - disk_mb=1000  # Slurm ignores it; without it, Snakemake measures the inputs of every job
  # - slurm_account=ACCOUNT
  # - slurm_partition=PARTITION
  # These three reach exactly the jobs that need a GPU. `lrtl plan` estimates hours for the model.
  # - gpu_partition=gpu
  # - gpu_model=v100-32
  # - gpu_option=gres  # ask with --gres=gpu:MODEL:1, in place of --gpus=MODEL:1

set-resources:
  # These jobs get at most a day, and keep their work for the next attempt if time runs out.
  # They keep a partition's shorter limit by themselves. For that of a QOS, set `runtime` in minutes.
  tracks: &tracks {
    # runtime: 240,
  }
  tracks_part: *tracks
  # Two minutes before its time is up, training saves a checkpoint and fails.
  train: &training {
    slurm_extra: "'--signal=TERM@120'",
    # runtime: 240,
  }
  self_train: *training
  train_synthetic: *training
  adapt: *training

resources: {gpu: 1}
set-resource-scopes: {gpu: local}

# Slurm starts a job again after a failed node or a preemption that requeues. After any other failure
# Snakemake submits it again, with twice and then three times the time and memory. A job that needs
# more than that needs more retries, or the same command once more.
slurm-requeue: true
retries: 2
rerun-incomplete: true
keep-going: true

# Jobs are checked every 40 seconds with squeue, and with sacct once squeue has forgotten them.
slurm-status-command: squeue
slurm-init-seconds-before-status-checks: 40
# A network file system may take this many seconds to show a file.
latency-wait: 60
# Job arrays would ask for a little more memory than was specified.
slurm-disable-memory-fudge: true
slurm-logdir: logs/slurm
printshellcmds: true
show-failed-logs: true
