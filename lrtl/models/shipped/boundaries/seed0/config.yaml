network:
  network: boundary_net
  width: 16
  components: 2
  input_size:
  - 80
  - 144
  resize: area
  decoder: paper
  backbone_weights: null
  window: 7
  exemplars: 10
  background: 4
  draws_by: maps
  judges_by: errors
  composes: true
training:
  steps: 7000
  learning_rate: 0.005
  weight_decay: 0.05
  warmup_steps: 100
  decay_steps: 7000
  decay_power: 1.0
  gradient_clip: 5.0
  ema_power: 0.6667
  ema_warmup: 100
  ema_every: 1
  precision: float32
  optimizer: muon
seed: 0
version: 0.3.0
format: 2
computed_in:
- float32
