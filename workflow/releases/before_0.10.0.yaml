# The defaults that version 0.10.0 replaced. lrtl/settings/releases.py describes these files.

settings:
  self_training: {max_videos: 0}
  experiments:
    lrtl_self_trained: {self_training: null, teachers: [segment_refined, lrtl_rescaled]}
