# The defaults that version 0.4.0 replaced. lrtl/settings/releases.py describes these files.

settings:
  presets:
    laptop:
      tracks: {tracker: joint_flow}
      samples: {track_visibility: 0.7, track_floor: 0.3, window_survival: 0.7, window_sides: one, moving_share: 0.5}
      losses: {polynomial_basis: true}
      network: {encoded_fraction: null}
      merge: {affinity: proposals}
  experiments:
    kmeans_2: &by_colour {presets: {laptop: null}}
    kmeans_4: *by_colour
    spectral_2: *by_colour
  tables:
    davis17m: [proposals, layered, refined]

at_preset:
  laptop:
    paper_merge: {affinity: dino_vitb8}
