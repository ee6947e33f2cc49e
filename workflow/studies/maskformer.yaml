# LRTL's Table 4 with the network class, losses and optimisation of the preset paper, on stored DINOv2
# features. The preset gives the flow, the tracks and the width, which is a quarter at laptop.

experiments:
  maskformer_dinov2: &recipe
    network: {network: maskformer_dinov2}
    # The flow loss is quadratic in the motion. The authors' gaps of 1 and 2 make it 2.5 times as
    # large as a gap of 1, which is all that laptop has. The weight makes up for that.
    samples: {quad_gaps: [1]}
    losses: &published
      flow_weight: 0.075
      flow_loss: released
      flow_scale: 0.0
      track_scale: 0.0
      polynomial_basis: false
      smoothness_ramp: 160000
    training:
      steps: 5000
      optimizer: adamw
      learning_rate: 1.5e-4
      weight_decay: 0.01
      warmup_steps: 1500
      decay_steps: 160000
      gradient_clip: 0.01
      ema_warmup: 1500
      ema_every: 10
      ema_cap: 0.99
      precision: float32
  maskformer_dinov2_flow_only:
    <<: *recipe
    losses: {<<: *published, trajectory_weight: 0.0, smoothness_weight: 0.0}
  maskformer_dinov2_tracks_only:
    <<: *recipe
    losses: {<<: *published, flow_weight: 0.0, smoothness_weight: 0.0}
  maskformer_dinov2_flow_and_tracks:
    <<: *recipe
    losses: {<<: *published, smoothness_weight: 0.0}

paper_tables:
  maskformer_table4:
    datasets: [davis]
    rows:
      L_f: maskformer_dinov2_flow_only
      L_t: maskformer_dinov2_tracks_only
      L_f + L_t: maskformer_dinov2_flow_and_tracks
      L_f + L_t + L_tau: maskformer_dinov2
  # The paper's central claim: do tracks add to flow?
  maskformer_tracks:
    datasets: [davis]
    rows:
      L_f: maskformer_dinov2_flow_only
      L_f + L_t + L_tau: maskformer_dinov2
