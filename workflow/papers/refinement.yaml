# The experiments and tables of "Appearance-based refinement for object-centric motion segmentation".
# All of its networks are pretrained on synthetic videos.

experiments:
  # OCLR segments the objects of a clip as layers, from optical flow.
  layered:
    trained_on: synthetic
    # Tracks serve only to link objects here, so chained flow is enough.
    tracks: &enough chained_flow
    network: {network: layered, components: 4}
    merge: &as_found {affinity: proposals, steady: 0, outlines: components}
    presets:
      # Steps and learning rate are those of the authors' code. That code has two clips per step,
      # halves the learning rate every 80,000 steps and keeps no EMA weights.
      paper:
        network: {width: 32, input_size: [128, 224], window: 30}
        training:
          steps: 600000
          learning_rate: 5.0e-5
          weight_decay: 0.0
          warmup_steps: 40000
          decay_steps: 600000
          decay_power: 1.0
          gradient_clip: 5.0
          ema_cap: 0.9999
          checkpoint_every: 1000
      cpu: &brief
        # Many short clips train better than a few long ones.
        network: {width: 8, input_size: [64, 112], window: 4}
        training:
          steps: 9000
          decay_steps: 9000
          decay_power: 1.0
          gradient_clip: 1.0
          learning_rate: 7.0e-4
          weight_decay: 0.0
          workers: 1
      fast: *brief
  # The selector picks exemplar frames, and the corrector repairs the other masks with them.
  refined: &refined
    trained_on: synthetic
    refines: proposals
    tracks: *enough
    network: {network: refiner_descriptors, components: 4}
    # Boundary refinement is off, because it would lose thin parts.
    merge: *as_found
    presets:
      # The paper states the features, the learning rate and the warm-up, and halves the rate every
      # 80,000 steps. The decay to zero, the number of steps, the batch and the EMA are our choices.
      paper:
        network: &by_dino {<<: &large {width: 64, input_size: [128, 224]}, network: refiner_dino}
        training: &released
          steps: 240000
          learning_rate: 5.0e-5
          weight_decay: 0.0
          warmup_steps: 40000
          decay_steps: 240000
          decay_power: 1.0
          gradient_clip: 5.0
          ema_cap: 0.9999
          checkpoint_every: 1000
      cpu: &small
        network: &narrow {width: 16, input_size: [64, 112], exemplars: 4}
        training: &quick
          steps: 600
          learning_rate: 1.0e-3
          weight_decay: 0.0
          warmup_steps: 50
          decay_steps: 600
          decay_power: 1.0
          gradient_clip: 5.0
          ema_warmup: 100
          ema_every: 1
          precision: float32
          checkpoint_every: 100
          workers: 1
      fast: *small
  # Each ablation trains a network of its own.
  refined_window5: {<<: *refined, network: {network: refiner_descriptors, components: 4, window: 5}}
  refined_window10: {<<: *refined, network: {network: refiner_descriptors, components: 4, window: 10}}
  refined_by5:
    <<: *refined
    presets:
      paper: {network: {<<: *by_dino, exemplars: 5}, training: *released}
      cpu: &fewer {network: {<<: *narrow, exemplars: 3}, training: *quick}
      fast: *fewer
  refined_by15:
    <<: *refined
    presets:
      paper: {network: {<<: *by_dino, exemplars: 15}, training: *released}
      cpu: &more {network: {<<: *narrow, exemplars: 6}, training: *quick}
      fast: *more
  refined_background1: {<<: *refined, network: {network: refiner_descriptors, components: 4, background: 1}}
  refined_shares: {<<: *refined, network: {network: refiner_descriptors, components: 4, draws_by: shares}}
  refined_places: {<<: *refined, network: {network: refiner_descriptors, components: 4, draws_by: places}}
  refined_scores: {<<: *refined, network: {network: refiner_descriptors, components: 4, judges_by: scores}}
  # These features are pretrained, and the same at every preset.
  refined_dinov2:
    <<: *refined
    network: {network: refiner_dinov2, components: 4}
    presets:
      <<: &by_others {paper: {network: *large, training: *released}, cpu: *small, fast: *small}
      # The networks are small and read stored features. Their masks need the boundary network.
      laptop:
        network: {network: refiner_cues, width: 16, components: 7, input_size: [160, 288], exemplars: 10}
        training: {<<: *quick, learning_rate: 1.0e-2, weight_decay: 0.05, workers: 0}
        merge: {outlines: learned}
  # These features are trained along with the corrector, on the tracks of sprites.
  refined_correspondence:
    <<: *refined
    network: {network: refiner_correspondence, components: 4}
    presets: *by_others
  refined_mae:
    <<: *refined
    network: {network: refiner_mae, components: 4}
    presets: *by_others
  lrtl_refined: {of: refined, refines: lrtl}
  # The paper starts from OCLR's masks and adapts to real videos in three stages: the corrector on
  # exemplar frames, OCLR on refined masks, and the corrector again on each video. Only the last
  # stage's number of steps is from the paper.
  ar: {of: refined, refines: layered}
  ar_corrector: &ar_corrector
    start: refined
    refines: layered
    tracks: *enough
    merge: *as_found
    training: &adapting
      steps: 200
      decay_steps: 200
      decay_power: 0.0
      learning_rate: 1.0e-4
      weight_decay: 0.0
      warmup_steps: 0
      gradient_clip: 5.0
      ema_every: 0
    presets: &longer
      paper: {training: {steps: 10000, decay_steps: 10000, learning_rate: 2.0e-5}}
  layered_adapted:
    start: layered
    targets: ar
    tracks: *enough
    merge: *as_found
    training: *adapting
    presets: *longer
  ar_flow: {of: ar_corrector, refines: layered_adapted}
  ar_sequence: {of: ar_corrector, refines: layered_adapted, adapt: 200, presets: &sooner {cpu: {adapt: 40}, fast: {adapt: 40}}}
  ar_video: {of: ar_corrector, refines: layered, adapt: 200, presets: *sooner}
  ar_corrector_alone: {<<: *ar_corrector, network: {composes: false}}
  ar_video_alone: {of: ar_corrector_alone, refines: layered, adapt: 200, presets: *sooner}
  ar_window5: {of: refined_window5, refines: layered}
  ar_window10: {of: refined_window10, refines: layered}
  ar_by5: {of: refined_by5, refines: layered}
  ar_by15: {of: refined_by15, refines: layered}
  ar_background1: {of: refined_background1, refines: layered}
  ar_scores: {of: refined_scores, refines: layered}
  ar_shares: {of: refined_shares, refines: layered}
  ar_places: {of: refined_places, refines: layered}
  ar_dinov2: {of: refined_dinov2, refines: layered}
  ar_mae: {of: refined_mae, refines: layered}
  ar_crf: {of: ar_sequence, merge: {outlines: crf}, objects: {touching: crf}}
  # Segment Anything, which was trained on annotated masks, predicts the boundaries.
  layered_sam: {of: layered, merge: {outlines: sam}}
  ar_sam: {of: ar_sequence, merge: {outlines: sam}}
  ar_sam_hq: {of: ar_sequence, merge: {outlines: sam_hq}}
  # These run the same weights on other optical flow.
  layered_arflow: {of: layered, flow: arflow}
  ar_arflow: {of: refined, refines: layered_arflow}

paper_tables:
  # The reported "AR" includes a CRF (our ar_crf), which adds 0.2 and 0.7 there.
  ar_table1:
    each: object
    datasets: [ytvos18m, davis17m]
    rows: {OCLR-flow: layered, AR: ar_sequence}
  ar_table2:
    datasets: [davis, segtrackv2, fbms59]
    rows: {OCLR-flow: layered, AR: ar_sequence}
  # The table also has rows for random selection and for propagation.
  ar_table3: &selection
    each: selection
    datasets: [davis17m]
    rows: {selector by scores: ar_scores, selector by errors: ar}
  ar_table4:
    each: object
    datasets: [ytvos18m, davis17m]
    rows: {OCLR-flow: layered, AR without adaptation: ar}
  # This varies the corrector's mask head.
  ar_table5:
    each: object
    datasets: [ytvos18m, davis17m]
    rows:
      objects' shares of features: ar_shares
      no queries of objects: ar_places
      objects' attention: ar
  # This varies the number of frames that are corrected together.
  ar_table6:
    each: object
    datasets: [ytvos18m, davis17m]
    rows: {5 frames: ar_window5, 7 frames: ar, 10 frames: ar_window10}
  # This varies the number of exemplar frames.
  ar_table7:
    each: object
    datasets: [ytvos18m, davis17m]
    rows: {5 exemplars: ar_by5, 10 exemplars: ar, 15 exemplars: ar_by15}
  # This varies the number of background queries.
  ar_table8:
    each: object
    datasets: [davis17m]
    rows: {1 query: ar_background1, 4 queries: ar}
  # This varies the features, for the selector too. Small presets use descriptors in place of DINO.
  ar_table9:
    each: object
    datasets: [davis17m]
    rows: {MAE: ar_mae, DINO: ar, DINOv2: ar_dinov2}
  ar_table10:
    each: object
    datasets: [davis17m]
    rows:
      OCLR on ARFlow: layered_arflow
      AR without adaptation on ARFlow: ar_arflow
      OCLR on RAFT: layered
      AR without adaptation on RAFT: ar
  ar_table11:
    each: object
    datasets: [davis17m]
    rows:
      OCLR-flow: layered
      AR without adaptation on OCLR-flow: ar
      LRTL: lrtl
      AR without adaptation on LRTL: lrtl_refined
  ar_table12: {<<: *selection, rows: {selector by errors: ar}}
  # Tables 12 and 13 report the spread over seeds.
  ar_table13: &objects
    each: object
    datasets: [ytvos18m, davis17m]
    rows: {AR without adaptation: ar}
  ar_table14:
    each: object
    datasets: [ytvos18m, davis17m]
    rows:
      AR without adaptation: ar
      corrector adapted: ar_corrector
      and the flow model: ar_flow
      and to each sequence: ar_sequence
  # This varies the losses with which the corrector is adapted.
  ar_table15:
    each: object
    datasets: [ytvos18m, davis17m]
    rows: {masks alone: ar_video_alone, masks and features: ar_video}
  # Table 16 trains on labels and is left out. With pydensecrf2, add the row `CRF: ar_crf` to Table 17.
  ar_table17: {<<: *objects, rows: {AR without CRF: ar_sequence, SAM: ar_sam, HQ-SAM: ar_sam_hq}}
  ar_table18: {<<: *objects, rows: {OCLR-flow with SAM: layered_sam, AR with SAM: ar_sam}}
  ar_table19:
    <<: *objects
    rows: {OCLR-flow: layered, AR: ar_sequence, OCLR-flow with SAM: layered_sam, AR with SAM: ar_sam}
