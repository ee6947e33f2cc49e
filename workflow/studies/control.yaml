# Side study: LRTL's Table 4 on synthetic videos, with ground-truth trajectories and estimated flow.
# The rows rank as in the paper only with the polynomial basis and the track scale.

experiments:
  # The losses have their published settings, and the masks get no post-processing.
  control_lrtl: &control
    tracks: rendered
    samples: {track_visibility: 0.1, track_floor: 0.05}
    training: {steps: 1000, decay_steps: 1000}
    merge: {steady: 0, outlines: components}
  control_flow: {<<: *control, losses: {trajectory_weight: 0.0, smoothness_weight: 0.0}}
  control_tracks: {<<: *control, losses: {flow_weight: 0.0, smoothness_weight: 0.0}}
  control_flow_and_tracks: {<<: *control, losses: {smoothness_weight: 0.0}}
  # These have the trajectory loss of the small presets.
  control_basis_and_flow:
    <<: *control
    losses: &basis {smoothness_weight: 0.0, polynomial_basis: true, track_scale: 12000.0}
  control_basis: {<<: *control, losses: {<<: *basis, flow_weight: 0.0}}

paper_tables:
  control:
    datasets: [sprites]
    rows:
      L_f: control_flow
      L_t: control_tracks
      L_f + L_t: control_flow_and_tracks
      L_f + L_t + L_tau: control_lrtl
      L_t, polynomial basis: control_basis
      L_f + L_t, polynomial basis: control_basis_and_flow
