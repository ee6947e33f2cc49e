# A quality of `lrtl segment`: the experiment lrtl_rescaled of `laptop` with half the steps, which
# are enough for a few clips.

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
  tracker: long_flow
  size: [320, 568]
  radius: 25
  windows: reflected
  stride: 8

samples:
  quad_gaps: [1]
  flow_size: [80, 144]
  flow_centre: median
  track_count: 1024
  track_visibility: 0.1
  track_floor: 0.05
  neighbours: 0
  excerpts: 3

network:
  network: dino_decoder
  width: 16
  input_size: [160, 288]
  encoded_fraction: 0.12
  key_noise: 0.0
  logit_range: 0.0

losses:
  flow_loss: gwm_paper
  smoothness_ramp: 300
  track_scale: 12000.0
  flow_scale: 16.0

training:
  steps: 300
  optimizer: muon
  learning_rate: 1.0e-2
  weight_decay: 0.05
  warmup_steps: 20
  decay_steps: 300
  gradient_clip: 5.0
  ema_warmup: 0
  ema_every: 1
  precision: auto
  workers: 0

merge:
  affinity: gap_proposals
  outlines: learned
  steady: 0
  fixed_camera: detect
