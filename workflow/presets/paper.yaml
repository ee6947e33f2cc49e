# The papers' setting. Most of it is that of ../defaults.yaml.

seeds: [0, 1, 2]
# Jobs that run a network ask for a GPU.
gpu: true

# A job computes in float32 where float16 is slow, or differs from float32 on a sample.
flow:
  precision: float16

tracks:
  windows: shifted
  # These are the 2,048 points of the authors' code.
  auxiliary: released
  precision: float16

training:
  # This is the cap of the authors' training command.
  ema_cap: 0.99
  # The trained layers of the papers' networks stay in float32.
  precision: network

# The remaining keys lie over the top-level keys of the same name when this preset is chosen.

# Where the paper's text is silent, its benchmarks follow the authors' code.
datasets:
  davis:
    flow: {davis_frames: 1080p}
    samples: {batches: shuffled, track_count: 70000}
    network: {resize: released}
  segtrackv2:
    samples: {batches: shuffled, track_count: 70000}
    network: {resize: released}
  fbms59:
    samples: {batches: shuffled, track_count: 70000}
    network: {resize: released}

experiments:
  # It reads no tracks, and would be trained again for another count.
  lrtl_self_trained: {samples: {track_count: 25000}}
