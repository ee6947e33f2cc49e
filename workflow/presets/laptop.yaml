# The top-level keys that differ at the preset laptop. Your config.yaml overrides them.

# DINOv2's features are stored anyway, so the cut needs no further weights.
paper_merge: {affinity: dinov2_contrast}

tables:
  davis: [
    proposals, probed, flow_only, with_proposals, with_proposals_probed, tracks_only, flow_and_tracks,
    lrtl, lrtl_second_look, lrtl_rescaled,
  ]

paper_tables:
  # The main table scores these rows under the paper's protocol too.
  additions:
    datasets: [davis]
    rows: {LRTL: lrtl, with our second look: lrtl_second_look, with our rescaled losses: lrtl_rescaled}
