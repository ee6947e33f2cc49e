# The defaults that version 0.3.0 replaced. lrtl/settings/releases.py describes these files.

settings:
  presets:
    instant: &by_colours {merge: {outlines: appearance}}
    raft: *by_colours
    sam2: *by_colours
  experiments:
    segment: {of: proposals, flow: instant}
