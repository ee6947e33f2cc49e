# The papers' networks for one GPU in a day: one seed, sparser shared tracks, and half precision.

seeds: [0]
# Jobs that run a network ask for a GPU.
gpu: true
# This inherits no value below. An experiment that states nothing for this preset uses its
# settings for that one.
like: paper

flow:
  precision: float16

tracks:
  radius: 25
  windows: shifted
  stride: 8
  queries: shared
  coverage: 0.8
  precision: float16

samples:
  track_count: 5000
  # Neighbouring frames hold the same shared tracks, so they would only repeat them.
  neighbours: 0

training:
  ema_cap: 0.99
  precision: auto

# The remaining keys lie over the top-level keys of the same name when this preset is chosen.

# Where the paper's text is silent, its benchmarks follow the authors' code.
datasets:
  davis:
    flow: {davis_frames: 1080p}
    samples: {batches: shuffled}
    network: {resize: released}
  segtrackv2:
    samples: {batches: shuffled}
    network: {resize: released}
  fbms59:
    samples: {batches: shuffled}
    network: {resize: released}
