# The papers' setting, which is that of ../defaults.yaml.

seeds: [0, 1, 2]
# Jobs that run a network ask for a GPU.
gpu: true

tracks:
  windows: shifted

training:
  # This is the cap of the authors' training command.
  ema_cap: 0.99

# This lies over the top-level key of the same name when this preset is chosen.
experiments:
  lrtl_self_trained: {teachers: [segment_refined, lrtl_on_excerpts]}
