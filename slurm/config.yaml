# The profile of `snakemake --profile slurm`. Edit it for your site; docs/cluster.md explains it.
executor: slurm
# At most this many jobs are queued at once, each with at most this many cores.
jobs: 100
cores: 4
default-resources:
  - mem_mb=2000
  - runtime=60
  # - slurm_account=ACCOUNT
  # - slurm_partition=PARTITION

set-resources:
  # These are all rules that use a GPU. Remove the # of what your site needs, in all four blocks.
  components: &gpu {
    # gpu_model: a100,
    # slurm_partition: gpu,
  }
  features: *gpu
  refinement_sheet: *gpu
  score_checkpoint: *gpu
  score_selection: *gpu
  score_snapshots: *gpu
  speed: *gpu
  stills: *gpu
  # Only some jobs of these rules use a GPU. None sends the others to the cluster's default partition.
  flow: &pretrained {
    # gpu_model: "'a100' if 'resources/weights/' in str(input) else None",
    # slurm_partition: "'gpu' if 'resources/weights/' in str(input) else None",
  }
  flow_part: *pretrained
  merge: *pretrained
  exact_segment: {
    # gpu_model: "'a100' if (wildcards.dataset, wildcards.method) == ('movi', 'lrtl') else None",
    # slurm_partition: "'gpu' if (wildcards.dataset, wildcards.method) == ('movi', 'lrtl') else None",
  }
  # Time limits follow the amount of work and are at most a day. `runtime` sets one in minutes, for a
  # partition with a shorter limit. A job that runs out of time keeps its work for the next attempt.
  # All trackers that read frames get a GPU, your own too, except long_dis and the rendered tracks.
  tracks: &tracks {
    # gpu_model: "'a100' if 'results/features/' in str(input) or not ('results/flow/' in str(input) or 'Tracks/' in str(input) or wildcards.tracks.startswith(('long_dis', 'rendered'))) else None",
    # slurm_partition: "'gpu' if 'results/features/' in str(input) or not ('results/flow/' in str(input) or 'Tracks/' in str(input) or wildcards.tracks.startswith(('long_dis', 'rendered'))) else None",
    # runtime: 240,
  }
  tracks_part: *tracks
  # Two minutes before its time is up, training saves a checkpoint and fails.
  train: &training {
    <<: *gpu,
    slurm_extra: "'--signal=TERM@120'",
    # runtime: 240,
  }
  self_train: *training
  train_synthetic: *training
  adapt: *training

# Small jobs share a submission. A group has the jobs of one experiment and one stage, so either all
# of them use a GPU or none does. group-components says how many share it; their times add up.
groups:
  prepare: prepare
  annotated_frames: prepare
  excerpts: prepare
  teaching_clips: prepare
  teaching_frames: prepare
  components: components_{experiment}
  merge: merge_{experiment}
  objects: pictures_{experiment}
  pictures: pictures_{experiment}
  motion_sheet: sheets
  excerpt_sheet: sheets
  score: tables
  table: tables
  landscape: tables
  landscape_table: tables
  foreground: tables
  curves: tables
group-components:
  prepare: 10
  components_{experiment}: 10
  merge_{experiment}: 10
  pictures_{experiment}: 10
  sheets: 10
resources: {gpu: 1}
set-resource-scopes: {gpu: local}

# Slurm starts a job again after a failed node or a preemption that requeues. After any other failure
# Snakemake submits it again, with twice and then three times the memory. A job that needs more than
# three time limits needs more retries, or the same command once more.
slurm-requeue: true
retries: 2
rerun-incomplete: true
keep-going: true

# squeue works with and without accounting. sacct hangs without it.
slurm-status-command: squeue
# A network file system may take this many seconds to show a file.
latency-wait: 60
slurm-logdir: logs/slurm
printshellcmds: true
show-failed-logs: true
