# Side study: training the segmenter on pseudo-labels from the proposer.
# Status: none of these gains anything over `taught` of methods.yaml.

experiments:
  # This trains on the confident pixels of the proposals alone, without a motion loss.
  distilled: &distilled
    targets: proposals
    mirrored: true
    samples: {batches: frames}
    losses:
      flow_weight: 0.0
      trajectory_weight: 0.0
      smoothness_weight: 0.0
      target_weight: 1.0
      target_confidence: 0.5
    merge: {affinity: proposals}
    presets: &quickly {cpu: {training: {steps: 2000, decay_steps: 2000}}}
  distilled_then_lrtl: {start: distilled, presets: *quickly}
  # The weight of the pseudo-labels fades while LRTL's losses take over.
  taught_lrtl:
    targets: proposals
    losses: {target_weight: 1.0, target_confidence: 0.5, target_fade: 2000}
    presets: *quickly
  # A second round trains on the mean masks of three students.
  self_trained:
    <<: *distilled
    targets: distilled
    consensus: [0, 1, 2]
    samples: {batches: frames, augment: true}
    presets: {<<: *quickly, laptop: {samples: {augment: false}}}

paper_tables:
  teaching:
    datasets: [davis]
    rows:
      proposals: proposals
      distilled: distilled
      distilled, then LRTL's losses: distilled_then_lrtl
      with the flow loss: taught
      with LRTL's losses, fading: taught_lrtl
      self-trained: self_trained
      by flow alone: flow_only
