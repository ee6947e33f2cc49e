# Side study: losses that tolerate noisy tracks and flow.
# Status: robust_tracks beats Eq. 4 on chained tracks. Neither loss gains anything over the flow loss.

# These stores track points with flow over many gaps. No experiment uses them.
stores:
  flow:
    far: {gaps: [-16, -8, -4, -2, -1, 1, 2, 4, 8, 16]}
  tracks:
    far: {tracker: multi_flow, flow: far}

experiments:
  # This loss filters tracks itself, so it also takes tracks that end early.
  robust_tracks: &robust
    samples:
      context: 10
      track_filter: 1
      track_visibility: 0.0
      track_floor: 0.0
      window_survival: 0.0
      window_sides: both
      moving_share: 0.0
    losses:
      <<: &by_tracks {trajectory_weight: 0.0, smoothness_weight: 0.0, robust_track_weight: 1.0, track_scale: 0.0}
      flow_weight: 0.0
    presets: {cpu: {training: {steps: 3000, decay_steps: 3000}}}
  flow_and_robust_tracks:
    <<: *robust
    losses: *by_tracks
  # This loss down-weights flow that is not forward-backward consistent. Three ablations follow.
  robust_flow: &robust_flow
    losses: &trusting
      flow_weight: 0.0
      trajectory_weight: 0.0
      smoothness_weight: 0.0
      robust_flow_weight: 1.0
      trust_inconsistent: 0.1
    presets: {cpu: {training: {steps: 3000, decay_steps: 3000}}}
  robust_flow_everywhere: {<<: *robust_flow, losses: {<<: *trusting, trust_inconsistent: 1.0}}
  robust_flow_band:
    <<: *robust_flow
    losses: {<<: *trusting, trust_inconsistent: 1.0, trust_interior: 0.1}
  robust_flow_best_pairs:
    <<: *robust_flow
    losses: {<<: *trusting, trust_inconsistent: 1.0, dropped_pairs: 0.25}

paper_tables:
  robust:
    datasets: [davis]
    rows:
      flow: flow_only
      Eq. 4: tracks_only
      robust: robust_tracks
      flow and Eq. 4: flow_and_tracks
      flow and robust: flow_and_robust_tracks
  robust_flow:
    datasets: [davis]
    rows:
      as published: flow_only
      robust: robust_flow_everywhere
      where it leads back: robust_flow
      near motion boundaries: robust_flow_band
      in the best pairs: robust_flow_best_pairs
