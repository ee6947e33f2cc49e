# The defaults that version 0.8.0 replaced. lrtl/settings/releases.py describes these files.

settings:
  complete_stores: true
  excerpt_choice: even
  experiments:
    kmeans_2: &by_salience {presets: {laptop: {merge: {affinity: dinov2_salience}}}}
    kmeans_4: *by_salience
    spectral_2: *by_salience

at_preset:
  laptop:
    paper_merge: {affinity: dinov2_salience}

faults:
  - setting: excerpt_choice
    value: even
    flag: excerpts
    text: A clock, leaves or a long empty stretch can keep the moving object out of all excerpts.
