# The defaults that version 0.2.0 replaced. lrtl/settings/releases.py describes these files.

settings:
  presets:
    cpu: &unprepared
      tracks: {tracker: chained_flow}
      samples: {window_survival: null, window_sides: null, moving_share: null}
      losses: {track_scale: null, polynomial_basis: null}
    fast: *unprepared
    instant: {flow: {size: [240, 424]}, merge: &moving {field_of_view: null, fixed_camera: null}}
    raft: {merge: *moving}
    sam: {flow: {size: [240, 424]}, merge: *moving}
  experiments:
    taught: {tracks: null}
