# The papers' design without a GPU: a small decoder on DINOv2 features that are computed once.

seeds: [0]
# This inherits no value below. An experiment that states nothing for this preset uses its
# settings for that one.
like: cpu

flow:
  estimator: raft_small
  size: [320, 568]
  gaps: [-1, 1]
  updates: 5
  precision: auto

tracks:
  tracker: long_dis
  size: [320, 568]
  radius: 25
  windows: shifted
  stride: 8

samples:
  quad_gaps: [1]
  flow_size: [80, 144]
  flow_centre: median
  track_count: 1024
  # These tracks suit the paper's windows.
  track_visibility: 0.1
  track_floor: 0.05
  neighbours: 0
  excerpts: 3

network:
  network: dino_decoder
  width: 16
  input_size: [160, 288]
  encoded_fraction: 0.12
  key_noise: 1.0
  logit_range: 4.0

# The losses are the published ones. The ramp gets as far in 600 steps as theirs in 5000.
losses:
  smoothness_ramp: 19200

training:
  steps: 600
  optimizer: muon
  learning_rate: 1.0e-2
  weight_decay: 2.0
  warmup_steps: 20
  decay_steps: 600
  gradient_clip: 5.0
  ema_warmup: 0
  ema_every: 1
  precision: auto
  workers: 0

merge:
  affinity: fitted_proposals
  outlines: learned
  steady: 0

# The remaining keys lie over the top-level keys of the same name when this preset is chosen.

# DINOv2's features are stored anyway, so the normalised cut needs no further weights.
paper_merge: {affinity: dinov2_contrast}

# Finer flow gains on DAVIS; see docs/studies.md.
datasets:
  davis:
    flow: {size: [480, 856], updates: 12}
    samples: {flow_size: [120, 216]}

# This is `lrtl_on_excerpts` here, and the table shares its run.
experiments:
  lrtl_self_trained: {teachers: [segment_refined, lrtl_rescaled]}

tables:
  davis17m: [proposals, layered, refined, lrtl, segment, segment_refined, segment_ar, lrtl_self_trained]
  ytvos18m: [proposals, layered, refined, lrtl_self_trained]
