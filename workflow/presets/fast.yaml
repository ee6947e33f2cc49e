# Minutes on two CPU cores, without weights.

seeds: [0]

flow:
  estimator: dis
  # DIS blurs edges by 3 pixels, so frames are larger than at `cpu`.
  size: [270, 480]
  gaps: [-1, 1]
  updates: 1
  precision: float32

tracks:
  tracker: joint_flow
  size: [270, 480]
  radius: 20
  stride: 6

samples:
  quad_gaps: [1]
  flow_size: [64, 128]
  flow_centre: median
  track_count: 1024
  # Tracks that follow flow are unreliable after an occlusion, so they must be mostly visible.
  track_visibility: 0.7
  track_floor: 0.3
  context: 10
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
  steps: 2000
  learning_rate: 7.0e-4
  weight_decay: 1.0e-4
  warmup_steps: 50
  decay_steps: 2000
  gradient_clip: 5.0
  ema_cap: 0.9999
  ema_warmup: 100
  ema_every: 1
  precision: auto
  workers: 0

merge:
  affinity: proposals
  outlines: appearance
  steady: 5
