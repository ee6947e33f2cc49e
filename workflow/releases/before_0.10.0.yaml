# The defaults that version 0.10.0 replaced. lrtl/settings/releases.py describes these files.

settings:
  experiments:
    lrtl_self_trained: {self_training: null, teachers: [segment_refined, lrtl_rescaled]}
