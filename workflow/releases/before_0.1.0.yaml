# The defaults of the pre-release, 0.0.0. lrtl/settings/releases.py describes these files.

settings:
  tracks: {radius: 21}
  samples: {filter_in_window: true, track_floor: 0.1, track_least: 1}
  losses: {smoothness_ramp: 0}
  presets:
    cpu:
      flow: {estimator: raft_small, gaps: null}
      tracks: {radius: 20}
      samples: {quad_gaps: null, flow_size: [96, 160], track_floor: 0.7}
      network: &wide {input_size: [96, 160]}
      training: {steps: 8000, decay_steps: 8000, precision: bfloat16}
      merge: &by_motion {affinity: null, steady: null, outlines: null}
    fast: &fast
      tracks: {radius: 10}
      samples: {flow_size: [96, 160], track_floor: 0.7}
      network: *wide
      training: {steps: 1000, decay_steps: 1000, precision: bfloat16}
      merge: *by_motion
  datasets:
    demo:
      <<: *fast
      flow: {estimator: dis, size: [270, 480]}
      tracks: {radius: 10, size: [270, 480]}
    clips: {merge: {proposed: null}}
  tables:
    davis: [flow_only, tracks_only, flow_and_tracks, lrtl]
    demo: &two [flow_only, lrtl]
    segtrackv2: *two
    fbms59: *two
    clips: [lrtl]

at_preset:
  paper: {experiments: {context_30: {tracks: cotracker2-31}}}
  cpu: &chained {experiments: {context_30: {tracks: chained_flow-30}}}
  fast: *chained
