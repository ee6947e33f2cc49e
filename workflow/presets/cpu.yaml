# A small U-Net for two CPU cores.

seeds: [0]

flow:
  estimator: raft_refined
  size: [240, 424]
  gaps: [-1, 1]
  updates: 12

tracks:
  tracker: joint_flow
  size: [240, 424]
  radius: 25

samples:
  quad_gaps: [1]
  flow_size: [64, 128]
  flow_centre: median
  track_count: 1024
  # Tracks that follow flow are unreliable after an occlusion, so they must be mostly visible.
  track_visibility: 0.7
  track_floor: 0.3
  neighbours: 0
  # These three and `losses` adapt Eq. 4 to such tracks; see docs/reference/variants.md.
  window_survival: 0.7
  window_sides: one
  moving_share: 0.5

network:
  network: unet
  width: 16
  input_size: [64, 128]

losses:
  track_scale: 12000.0
  polynomial_basis: true

# The optimiser's settings are those of the papers' U-Net. The learning rate decays to zero.
training:
  steps: 6000
  learning_rate: 7.0e-4
  weight_decay: 1.0e-4
  warmup_steps: 100
  decay_steps: 6000
  gradient_clip: 5.0
  ema_warmup: 500
  ema_every: 1
  precision: auto
  workers: 0

merge:
  affinity: proposals
  outlines: appearance
  steady: 5
