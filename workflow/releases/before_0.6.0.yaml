# The defaults that version 0.6.0 replaced. lrtl/settings/releases.py describes these files.

settings:
  paper_merge: {affinity: dino_vitb8, affinity_floor: 1.0e-12}
  presets:
    paper: &uncapped {training: {ema_cap: null}}
    gpu: *uncapped
    laptop:
      network: {key_noise: null, logit_range: null}
      losses: {track_scale: 12000.0, flow_loss: gwm_paper, flow_scale: 16.0, smoothness_ramp: 600}
      training: {weight_decay: 0.05}
  experiments:
    maskformer_dinov2: &recipe
      losses: {flow_weight: null}
      samples: {quad_gaps: null}
      training: {ema_cap: null}
    maskformer_dinov2_flow_only: *recipe
    maskformer_dinov2_flow_and_tracks: *recipe
    maskformer_dinov2_tracks_only: {samples: {quad_gaps: null}, training: {ema_cap: null}}
    kmeans_2: &by_keys {presets: {laptop: {merge: {affinity: dinov2}}}}
    kmeans_4: *by_keys
    spectral_2: *by_keys

at_preset:
  laptop:
    paper_merge: {affinity: dinov2}
    tables:
      davis: [proposals, probed, flow_only, with_proposals, with_proposals_probed, tracks_only, flow_and_tracks, lrtl]

faults:
  - setting: training.ema_cap
    value: 0.9999
    text: The EMA of the weights decays more slowly than in the authors' training command.
  - setting: merge.affinity
    value: dino_vitb8
    text: The paper's cut compares other DINO features than the authors' code does.
