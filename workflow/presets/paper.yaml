# The papers' setting, which is that of ../defaults.yaml.

seeds: [0, 1, 2]
# Jobs that run a network ask for a GPU.
gpu: true

tracks:
  windows: shifted

training:
  # This is the cap of the authors' training command.
  ema_cap: 0.99
