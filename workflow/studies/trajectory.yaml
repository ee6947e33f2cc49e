# Side study: LRTL's Tables 3 and 4 without the proposer and without post-processing.

experiments:
  flow_only_plain:
    of: flow_only
    merge: &plain {affinity: motion, steady: 0, outlines: components}
    # Motion would also choose the component that holds the halo of the flow.
    presets: &salient {laptop: {merge: {affinity: attention}}}
  tracks_only_plain: {of: tracks_only, merge: *plain, presets: *salient}
  flow_and_tracks_plain: {of: flow_and_tracks, merge: *plain, presets: *salient}
  lrtl_plain: {of: lrtl, merge: *plain, presets: *salient}
  rec3_plain: {of: rec3, merge: *plain, presets: *salient}
  perspective_plain: {of: perspective, merge: *plain, presets: *salient}
  rec5_plain: {of: rec5, merge: *plain, presets: *salient}
  tracks_as_flow_plain: {of: tracks_as_flow, merge: *plain, presets: *salient}
  # Eq. 4 as published, without the polynomial basis and the scale that cpu and fast give it.
  tracks_unmodified:
    losses: {flow_weight: 0.0, smoothness_weight: 0.0, polynomial_basis: false, track_scale: 0.0}

paper_tables:
  # A control for Table 4: the same features, clustered without any motion.
  no_motion:
    datasets: [davis]
    rows: {K-means: kmeans_4, L_f: flow_only, L_f + L_t + L_tau: lrtl}
  plain:
    datasets: [davis]
    rows:
      L_f: flow_only_plain
      L_t: tracks_only_plain
      L_f + L_t: flow_and_tracks_plain
      L_f + L_t + L_tau: lrtl_plain
