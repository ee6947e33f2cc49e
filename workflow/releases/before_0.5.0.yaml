# The defaults that version 0.5.0 replaced. lrtl/settings/releases.py describes these files.

settings:
  merge: {affinity: motion}
  presets:
    laptop: {merge: {affinity: gap_proposals}}
    short: {merge: {affinity: null}}
    sam: {merge: {affinity: null}}
  experiments:
    segment: {tracks: null}
