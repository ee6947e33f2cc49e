# The project's own methods, which are in none of the papers.

stores:
  flow:
    # The flow of the preset `instant`.
    instant: {estimator: dis_fast, size: [160, 288], updates: 1, precision: float32}
    # The flow and the tracks of the preset `laptop`.
    laptop: {estimator: raft_small, size: [320, 568], gaps: [-1, 1], updates: 5, precision: auto}
  tracks:
    laptop: {
      tracker: long_dis, size: [320, 568], radius: 25, windows: shifted, stride: 8,
      queries: every_frame, auxiliary: paper, precision: float32,
    }
    # These are enough to link objects.
    instant: {flow: instant, tracker: chained_flow, radius: 10, stride: 4, windows: reflected}

experiments:
  # The proposer segments moving objects from RGB and flow. It is pretrained on synthetic scenes.
  # Seed 0 is bundled with lrtl, and other seeds are trained first.
  proposals:
    trained_on: synthetic
    # Tracks serve only to link objects here, so chained flow is enough.
    tracks: chained_flow
    network: {network: flow_unet, width: 16, components: 2, input_size: [64, 112]}
    training: &pretraining
      # Training stops before the learning rate reaches zero. Longer runs may overfit to the
      # appearance of the synthetic scenes.
      steps: 2500
      optimizer: muon
      learning_rate: 5.0e-3
      weight_decay: 0.05
      warmup_steps: 100
      decay_steps: 4500
      decay_power: 1.0
      gradient_clip: 5.0
      ema_power: 0.6667
      ema_cap: 0.9999
      ema_warmup: 100
      ema_every: 1
      precision: auto
      checkpoint_every: 250
      # Each further worker would render all scenes again.
      workers: 1
    merge: &proposed {affinity: proposals, steady: 5, outlines: appearance}

  # LRTL's network is applied again, to a crop around the object.
  lrtl_second_look: {of: lrtl, second_look: true}
  # Each image's motion is rescaled, so that slow and fast videos count equally. GWM's flow loss makes
  # the masks hard.
  lrtl_rescaled:
    losses: {track_scale: 12000.0, flow_loss: gwm_paper, flow_scale: 16.0}
    presets:
      laptop: {network: {key_noise: 0.0, logit_range: 0.0}, losses: {smoothness_ramp: 600}, training: {weight_decay: 0.05}}
  # `lrtl_rescaled` as it is at `laptop`. It is the teacher at the other presets, whose own LRTL
  # would track every frame.
  lrtl_on_excerpts:
    flow: laptop
    tracks: laptop
    samples: {
      quad_gaps: [1], flow_size: [80, 144], flow_centre: median, track_count: 1024, neighbours: 0,
      excerpts: 3, batches: independent,
    }
    network: {
      network: dino_decoder, width: 16, input_size: [160, 288], encoded_fraction: 0.12, resize: area,
    }
    losses: {track_scale: 12000.0, flow_loss: gwm_paper, flow_scale: 16.0, smoothness_ramp: 600}
    training: {
      steps: 600, optimizer: muon, learning_rate: 1.0e-2, weight_decay: 0.05, warmup_steps: 20,
      decay_steps: 600, gradient_clip: 5.0, ema_cap: 0.9999, ema_warmup: 0, ema_every: 1,
      precision: auto, workers: 0,
    }
    merge: {affinity: fitted_proposals, outlines: learned, steady: 0}

  # The recommended experiment. LRTL and `lrtl segment --refine` make different mistakes, so a decoder
  # on DINOv2 features is trained on the pixels where they agree. It starts from the bundled network.
  lrtl_self_trained: &self_trained
    teachers: [segment_refined, lrtl_on_excerpts]
    self_training: {fixed_camera_steps: 900, max_videos: 100}
    flow: instant
    tracks: instant
    samples: {batches: frames, quads: 1}
    network: {
      network: dino_decoder, width: 16, components: 4, encoded_fraction: 0.12, key_noise: 0.0,
      logit_range: 0.0, resize: area,
    }
    losses: {
      flow_weight: 0.0, trajectory_weight: 0.0, smoothness_weight: 0.0, target_weight: 1.0,
      target_confidence: 0.3,
    }
    training: {
      optimizer: muon, learning_rate: 1.0e-2, weight_decay: 0.05, warmup_steps: 10, decay_power: 1.0,
      gradient_clip: 5.0, ema_every: 0, workers: 0,
    }
    merge: {affinity: pseudo_labels, outlines: learned, steady: 0, fixed_camera: detect}
    presets:
      laptop: {}
      cpu: &brief {network: {input_size: [160, 288]}, training: {steps: 600, decay_steps: 600}}
      paper: *brief

  # A linear probe on DINOv2 features corrects the masks.
  probed: {of: proposals, merge: {refinement: probe}}
  lrtl_probed: {of: lrtl, merge: {<<: *proposed, refinement: probe}}

  # The proposer of `lrtl segment` compares a frame with its neighbours at three gaps. It is pretrained
  # on synthetic videos, and its seed 0 is bundled too. Its output is blended with that of the bundled
  # `proposals`; see lrtl/proposer/blending.py.
  gap_proposals:
    trained_on: synthetic
    flow: instant
    tracks: chained_flow
    network: {network: gaps_net, width: 16, components: 2, input_size: [80, 144]}
    training: {<<: *pretraining, steps: 12000, decay_steps: 12000, precision: float32}
    merge: {<<: *proposed, outlines: learned}
  # This trains the network of `outlines: learned`, which always uses the bundled seed 0. It has no
  # masks of its own.
  boundaries:
    trained_on: synthetic
    tracks: chained_flow
    network: {network: boundary_net, width: 16, components: 2, input_size: [80, 144]}
    training: {<<: *pretraining, steps: 7000, decay_steps: 7000, precision: float32}

  # The settings of `lrtl segment`, also with `--refine` and with `--quality sam2`.
  segment:
    of: gap_proposals
    tracks: instant
    merge: {field_of_view: detect, fixed_camera: detect}
  segment_refined: {of: segment, merge: {refinement: probe}}
  # SAM 2.1 was trained on masks that people annotated, so this experiment is not label-free.
  segment_sam2: {of: segment_refined, merge: {tracking: sam2}}
  # Appearance-based refinement starts from the objects of `--refine`.
  segment_ar: {of: refined_dinov2, refines: segment_refined}

  # The proposals choose which components of a trained segmenter are foreground.
  lrtl_by_proposals: {of: lrtl, merge: *proposed}

  # The foregrounds of the segmenter and of the proposer are averaged, as they miss different things.
  with_proposals:
    of: flow_only
    merge: &averaged {affinity: proposals, proposed: 0.5}
    # The proposer needs temporal smoothing, which this preset leaves out.
    presets: &smoothed {laptop: {merge: {steady: 5}}}
  with_proposals_probed: {of: flow_only, merge: {<<: *averaged, refinement: probe}, presets: *smoothed}

  # What each part of lrtl_self_trained adds.
  self_trained_alone: {of: lrtl_self_trained, merge: {outlines: components, fixed_camera: ignore}}
  self_trained_on_refine: {<<: *self_trained, teachers: [segment_refined], self_training: {}}
  self_trained_on_lrtl: {<<: *self_trained, teachers: [lrtl_rescaled], self_training: {}}

paper_tables:
  # Our additions beside the paper's method.
  additions:
    datasets: [davis]
    rows:
      LRTL: lrtl
      with our second look: lrtl_second_look
      with our rescaled losses: lrtl_rescaled
      self-trained: lrtl_self_trained
      proposals: proposals
      proposals with the probe: probed
      flow alone with proposals: with_proposals
      flow alone with proposals and the probe: with_proposals_probed
  self_training:
    datasets: [davis]
    rows:
      lrtl segment --refine: segment_refined
      LRTL with our rescaled losses: lrtl_rescaled
      self-trained on --refine: self_trained_on_refine
      self-trained on LRTL: self_trained_on_lrtl
      self-trained on both, without post-processing: self_trained_alone
      self-trained on both: lrtl_self_trained
  segment:
    datasets: [davis]
    rows: {lrtl segment: segment, with --refine: segment_refined}
  segment_supervised:
    datasets: [davis]
    rows: {with --refine: segment_refined, with SAM 2.1 (trained on annotated masks): segment_sam2}
