# "Appearance-based refinement for object-centric motion segmentation": networks
# that see flow, with which it begins, and its selector and corrector; all learn from synthetic videos first.

experiments:
  proposals:                # seed 0 comes with lrtl, other seeds are trained first
    trained_on: synthetic
    tracks: &enough chained_flow  # they say no more than how steady objects are
    network: {network: flow_unet, width: 16, components: 2, input_size: [64, 112]}
    training:
      steps: 2500           # before the rate is 0: longer, it may learn the looks of drawn scenes
      optimizer: muon
      learning_rate: 5.0e-3
      weight_decay: 0.05
      warmup_steps: 100
      decay_steps: 4500
      decay_power: 1.0
      gradient_clip: 5.0
      ema_power: 0.6667
      ema_warmup: 100
      ema_every: 1
      precision: auto
      checkpoint_every: 250
      workers: 1            # each would draw all scenes again
    merge: &proposed {affinity: proposals, steady: 5, outlines: appearance}
  layered:                  # OCLR: the objects of a clip as layers, which its sprites teach
    trained_on: synthetic
    tracks: *enough
    network: {network: layered, components: 4}
    merge: &as_found {affinity: proposals, steady: 0, outlines: components}
    presets:
      paper:                # steps and rate as released; there a step has two clips and not one, the
                            # rate is halved every 80,000 steps, and weights are not averaged
        network: {width: 32, input_size: [128, 224], window: 30}
        training:
          steps: 600000
          learning_rate: 5.0e-5
          weight_decay: 0.0
          warmup_steps: 40000
          decay_steps: 600000
          decay_power: 1.0
          gradient_clip: 5.0
          checkpoint_every: 1000
      cpu: &brief
        network: {width: 8, input_size: [64, 112], window: 4}  # many short clips teach more
        training:
          steps: 9000
          decay_steps: 9000
          decay_power: 1.0
          gradient_clip: 1.0
          learning_rate: 7.0e-4
          weight_decay: 0.0
          workers: 1
      fast: *brief
  refined: &refined         # what moves, made better by its good frames; its networks learn from sprites
    trained_on: synthetic
    refines: proposals
    tracks: *enough
    network: {network: refiner_descriptors, components: 4}
    merge: *as_found        # the outlines of the masks it refines stay: found anew, they
                            # lose what is thin
    presets:
      paper:                # on DINO's features, as published. The paper states rate and warm-up, and
                            # halves the rate every 80,000 steps; here it falls to 0, and the number of
                            # steps, the batch and averaged weights are ours
        network: &by_dino {<<: &large {width: 64, input_size: [128, 224]}, network: refiner_dino}
        training: &released
          steps: 240000
          learning_rate: 5.0e-5
          weight_decay: 0.0
          warmup_steps: 40000
          decay_steps: 240000
          decay_power: 1.0
          gradient_clip: 5.0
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
  # Its ablations, which train networks of their own.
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
  refined_dinov2:           # these features are published, and the same at all presets
    <<: *refined
    network: {network: refiner_dinov2, components: 4}
    presets: &by_others {paper: {network: *large, training: *released}, cpu: *small, fast: *small}
  refined_correspondence:   # those are learnt along, from the tracks of sprites
    <<: *refined
    network: {network: refiner_correspondence, components: 4}
    presets: *by_others
  refined_mae:
    <<: *refined
    network: {network: refiner_mae, components: 4}
    presets: *by_others
  # The same weights, learning from each video's own masks first, and on masks of another kind.
  refined_adapted:
    of: refined
    refines: proposals
    adapt: 200
    presets: &sooner {cpu: {adapt: 40}, fast: {adapt: 40}}
  lrtl_refined: {of: refined, refines: lrtl}
  lrtl_distilled:           # LRTL's network goes on learning, from these masks too
    start: lrtl
    targets: lrtl_refined
    losses: {target_weight: 0.3}
    training: {steps: 500, decay_steps: 500, warmup_steps: 50, ema_warmup: 100}
  # The paper's own line begins with OCLR, and its networks go on learning from real videos: the
  # corrector from its masks of good frames, OCLR from refined ones, and the corrector once more from
  # each video. Numbers of steps are ours, but for the last.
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
  ar_sequence: {of: ar_corrector, refines: layered_adapted, adapt: 200, presets: *sooner}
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
  # Of no paper: refined by a linear probe on DINOv2's keys, which needs no training on sprites.
  probed: {of: proposals, merge: {refinement: probe}}
  lrtl_probed: {of: lrtl, merge: {<<: *proposed, refinement: probe}}
  # Drawn anew by Segment Anything, which people have taught.
  proposals_sam: {of: proposals, merge: {outlines: sam}}
  layered_sam: {of: layered, merge: {outlines: sam}}
  ar_sam: {of: ar_sequence, merge: {outlines: sam}}
  ar_sam_hq: {of: ar_sequence, merge: {outlines: sam_hq}}
  # The same weights on other flow.
  proposals_dis: {of: proposals, flow: dis}
  proposals_raft_small: {of: proposals, flow: raft_small}
  proposals_raft_refined: {of: proposals, flow: raft_refined}
  proposals_raft_large: {of: proposals, flow: raft_large}
  layered_arflow: {of: layered, flow: arflow}
  ar_arflow: {of: refined, refines: layered_arflow}
  # A network that learns from the clips, of which proposals say which components are foreground.
  lrtl_by_proposals: {of: lrtl, merge: *proposed}

paper_tables:
  merging:
    rows: {by proposals: lrtl_by_proposals}
  ar_table1:                # "AR" is published with a CRF, ar_crf, which is worth 0.2 and 0.7 there
    each: object
    datasets: [ytvos18m, davis17m]
    rows: {OCLR-flow: layered, AR: ar_sequence}
  ar_table2:
    datasets: [davis, segtrackv2, fbms59]
    rows: {OCLR-flow: layered, AR: ar_sequence}
  ar_table3: &selection     # random choice and propagation stand beside
    each: selection
    datasets: [davis17m]
    rows: {selector by scores: ar_scores, selector by errors: ar}
  ar_table4:
    each: object
    datasets: [ytvos18m, davis17m]
    rows: {OCLR-flow: layered, AR without adaptation: ar}
  ar_table5:                # what masks are drawn by
    each: object
    datasets: [ytvos18m, davis17m]
    rows:
      objects' shares of features: ar_shares
      no queries of objects: ar_places
      objects' attention: ar
  ar_table6:                # frames that are corrected together
    each: object
    datasets: [ytvos18m, davis17m]
    rows: {5 frames: ar_window5, 7 frames: ar, 10 frames: ar_window10}
  ar_table7:                # good frames that are known
    each: object
    datasets: [ytvos18m, davis17m]
    rows: {5 exemplars: ar_by5, 10 exemplars: ar, 15 exemplars: ar_by15}
  ar_table8:                # queries of the background
    each: object
    datasets: [davis17m]
    rows: {1 query: ar_background1, 4 queries: ar}
  ar_table9:                # features, here of the selector, too; at small presets DINO's row has
                            # descriptors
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
  ar_table12: {<<: *selection, rows: {selector by errors: ar}}  # of several seeds
  ar_table13: &objects      # of several seeds, too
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
  ar_table15:               # what a corrector learns from real videos
    each: object
    datasets: [ytvos18m, davis17m]
    rows: {masks alone: ar_video_alone, masks and features: ar_video}
  # Table 16 trains on labels, and is left out. Add the row `CRF: ar_crf` where pydensecrf2 is there.
  ar_table17: {<<: *objects, rows: {AR without CRF: ar_sequence, SAM: ar_sam, HQ-SAM: ar_sam_hq}}
  ar_table18: {<<: *objects, rows: {OCLR-flow with SAM: layered_sam, AR with SAM: ar_sam}}
  ar_table19:
    <<: *objects
    rows: {OCLR-flow: layered, AR: ar_sequence, OCLR-flow with SAM: layered_sam, AR with SAM: ar_sam}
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
      LRTL, taught by these: lrtl_distilled
  proposers:
    datasets: [davis]
    rows:
      DIS: proposals_dis
      RAFT-small: proposals_raft_small
      RAFT-small, refined: proposals_raft_refined
      RAFT: proposals_raft_large
