# Side study: where the paper's text and the authors' code differ, in training and in merging.
# Most rows need a GPU, and are untested at full size.

stores:
  tracks:
    released: {radius: 50, auxiliary: released, windows: reflected}
    shared: {queries: shared}

experiments:
  # These merge the components of one network in several ways.
  lrtl_motion: {of: lrtl, merge: {affinity: motion}}
  lrtl_frame: {of: lrtl, merge: {affinity: motion, decision: frame}}
  lrtl_published:
    of: lrtl
    merge: &published
      affinity: dino_vitb8
      affinity_floor: 1.0e-12
      grouping: normalised_cut
      decision: frame
      steady: 0
      refinement: none
      outlines: components
  lrtl_published_video:
    of: lrtl
    merge: {<<: *published, decision: video}
  lrtl_released_merge:
    of: lrtl
    merge: &released {<<: *published, affinity: dino_vits8, affinity_floor: 1.0e-6}

  # These train with the equations as the papers write them.
  equations: {losses: {flow_loss: paper, over_components: sum, smoothness_ramp: 0}}
  unramped: {losses: {smoothness_ramp: 0}}
  gwm_equation: {losses: {flow_loss: gwm_paper}}
  shared_tracks: {tracks: shared}
  # This takes every value in which the authors' code differs from the paper.
  released:
    tracks: released
    samples:
      batches: shuffled
      track_count: 70000
      track_visibility: 0.1
      # With the floor equal to the threshold, no frame is filled up with other tracks.
      track_floor: 0.1
      track_least: 1
      boundary: released
      context: 20
      moving_share: 0.0
    network: {resize: released, decoder: released}
    losses:
      flow_loss: released
      over_components: mean
      smoothness: released
      smoothness_ramp: 160000
      track_use: released
      flow_scale: 0.0
      track_scale: 0.0
      polynomial_basis: false
    training: {steps: 20000, decay_steps: 160000, ema_every: 0}
    merge: *released

paper_tables:
  merging:
    datasets: [davis]
    rows:
      motion per video: lrtl_motion
      motion per frame: lrtl_frame
      DINO ViT-B/8 per frame, as published: lrtl_published
      DINO ViT-B/8 per video: lrtl_published_video
      DINO ViT-S/8 per frame, as released: lrtl_released_merge
      by proposals: lrtl_by_proposals
  conventions:
    datasets: [davis]
    rows:
      as the paper preset has it: lrtl
      equations as written: equations
      smoothness without a ramp: unramped
      GWM's Eq. 3: gwm_equation
      released code: released
      shared tracks: shared_tracks
