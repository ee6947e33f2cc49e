# Side study: the refinement paper's corrector on our proposals, beside the DINOv2 probe.
# On real video, `refined_dinov2` gains at preset=laptop. The corrector of preset=cpu gains nothing.

experiments:
  # The corrector is adapted to each video at test time.
  refined_adapted:
    of: refined
    refines: proposals
    adapt: 200
    presets: {cpu: {adapt: 40}, fast: {adapt: 40}}
  refined_dinov2_adapted:
    of: refined_dinov2
    refines: proposals
    adapt: 200
    presets: {cpu: {adapt: 40}, fast: {adapt: 40}, laptop: {adapt: 3}}
  # Segment Anything, which was trained on annotated masks, predicts the boundaries.
  proposals_sam: {of: proposals, merge: {outlines: sam}}

paper_tables:
  refining_dinov2:
    datasets: [davis]
    rows: {proposals: proposals, corrected: refined_dinov2, adapted: refined_dinov2_adapted, probed: probed}
  refining:
    datasets: [davis]
    rows:
      proposals: proposals
      probed: probed
      refined: refined
      refined, by each video: refined_adapted
      LRTL: lrtl
      LRTL, probed: lrtl_probed
      LRTL, refined: lrtl_refined
