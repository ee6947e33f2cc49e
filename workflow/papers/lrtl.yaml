# "Learning segmentation from point trajectories": its experiments, and its tables as they are
# repeated. Rows' names and figures are in lrtl/published/papers.csv.
#
# An experiment states what differs from the data set's settings. Beside sections it may say: `of`,
# whose networks it merges; `trained_on`, on which data set; `unseen`, not on what is scored; `start`,
# whose weights a training begins with; `targets`, whose masks it learns from; `consensus`, of which
# seeds; `mirrored`, whether it segments mirror images too; `adapt`, for how many steps it learns
# from each video first; `joint_with`, on which data sets too; `refines`, whose objects it makes
# better; `presets`, what differs at one; `flow` and `tracks`, the stores it is
# trained on: a method's name, or one under `stores`.

stores:                     # flow and tracks in which more differs than the method
  flow:
    far: {gaps: [-16, -8, -4, -2, -1, 1, 2, 4, 8, 16]}
  tracks:
    far: {tracker: multi_flow, flow: far}
    longer: {radius: 36}
    released: {radius: 50, auxiliary: released}
    shared: {queries: shared}

experiments:
  flow_only: {losses: {trajectory_weight: 0.0, smoothness_weight: 0.0}}
  tracks_only: {losses: {flow_weight: 0.0, smoothness_weight: 0.0}}
  flow_and_tracks: {losses: {smoothness_weight: 0.0}}
  lrtl: {}                  # all three losses, trained as published
  # Table 3, other losses of tracks in the place of the one in tracks_only. The paper gives no
  # weights; by these the first three have gradients of about the trajectory loss's size.
  rec3:
    losses:
      flow_weight: 0.0
      trajectory_weight: 0.0
      smoothness_weight: 0.0
      reconstruction_weight: 1.0e-8
      rank: 3
  rec5:
    losses:
      flow_weight: 0.0
      trajectory_weight: 0.0
      smoothness_weight: 0.0
      reconstruction_weight: 1.0e-7
  perspective:
    losses:
      flow_weight: 0.0
      trajectory_weight: 0.0
      smoothness_weight: 0.0
      perspective_weight: 5.0e-8
  tracks_as_flow:
    losses: {flow_weight: 0.0, trajectory_weight: 0.0, smoothness_weight: 0.0, track_flow_weight: 0.03}
  # Of no paper: a loss for noisy tracks. It filters them itself, and takes those that end early too.
  robust_tracks: &robust
    samples: {context: 10, track_filter: 1, track_visibility: 0.0, track_floor: 0.0}
    losses: {flow_weight: 0.0, trajectory_weight: 0.0, smoothness_weight: 0.0, robust_track_weight: 1.0}
    presets: {cpu: {training: {steps: 3000, decay_steps: 3000}}}
  flow_and_robust_tracks:
    <<: *robust
    losses: {trajectory_weight: 0.0, smoothness_weight: 0.0, robust_track_weight: 1.0}
  # The same for flow, which counts less where it does not lead back; then each part changed.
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
  rank_3: {losses: {rank: 3}}
  rank_4: {losses: {rank: 4}}
  rank_6: {losses: {rank: 6}}
  components_2: {network: {components: 2}}
  components_3: {network: {components: 3}}
  components_5: {network: {components: 5}}
  context_10: {samples: {context: 10}}  # Table 7; the usual store serves shorter windows
  context_15: {samples: {context: 15}}
  context_30: {tracks: longer, samples: {context: 30}}
  tapir:                    # Table 8: a short context, no adjacent frames, no averaging (appendix B)
    tracks: tapir
    samples: &short {context: 15, neighbours: 0}
    training: &last {ema_every: 0}
  pips2: {tracks: pips2, samples: *short, training: *last}
  bootstapir: {tracks: bootstapir, samples: *short, training: *last}
  cotracker: {tracks: cotracker2, samples: *short, training: *last}
  unet:                     # Table 9; settings of the U-Net as released, 16 frames a step
    samples: {quads: 4}
    network: {network: unet}
    training:
      learning_rate: 7.0e-4
      weight_decay: 1.0e-4
      gradient_clip: 5.0
      warmup_steps: 0
  maskformer_swin:          # Table 9; the released learning rate
    network: {network: maskformer_swin}
    training: {learning_rate: 6.0e-5, weight_decay: 0.01, gradient_clip: 0.01}
  maskformer_dino:          # what lrtl is in the paper preset, at any preset; GWM's appendix A
    network: {network: maskformer_dino}
    training: &maskformer {learning_rate: 1.5e-4, weight_decay: 0.01, gradient_clip: 0.01}
  maskformer_resnet:        # of GWM's Table 5; its settings are not stated
    network: {network: maskformer_resnet}
    training: *maskformer
  unet_dino:                # of no paper: flow_only by a U-Net that sees DINOv2's tokens, too
    network: {network: unet_dino, input_size: [256, 512]}
    losses: {trajectory_weight: 0.0, smoothness_weight: 0.0}
    training: {learning_rate: 7.0e-4, weight_decay: 1.0e-4, gradient_clip: 5.0}
    presets: {cpu: {training: {steps: 3000, decay_steps: 3000}}}
  # The same networks, merged in other ways.
  with_proposals:           # their foregrounds averaged: one finds what the other misses
    of: flow_only
    merge: &averaged {affinity: proposals, proposed: 0.5}
  with_proposals_probed: {of: flow_only, merge: {<<: *averaged, refinement: probe}}
  dino_with_proposals: {of: unet_dino, merge: *averaged}
  lrtl_motion: {of: lrtl, merge: {affinity: motion}}  # small presets have proposals choose
  lrtl_frame: {of: lrtl, merge: {affinity: motion, decision: frame}}
  lrtl_published:
    of: lrtl
    merge: &published
      affinity: dino_vitb8
      affinity_floor: 1.0e-12
      grouping: normalised_cut
      decision: frame
      steady: 0
      refinement: none
      outlines: components
  lrtl_published_video:
    of: lrtl
    merge: {<<: *published, decision: video}
  lrtl_released_merge:
    of: lrtl
    merge: &released {<<: *published, affinity: dino_vits8, affinity_floor: 1.0e-6}
  # Conventions: the equations as they are written, and every value of the released code that is
  # unlike the paper's; docs/method.md lists what is left.
  equations: {losses: {flow_loss: paper, over_components: sum, smoothness_ramp: 0}}
  unramped: {losses: {smoothness_ramp: 0}}
  gwm_equation: {losses: {flow_loss: gwm_paper}}
  shared_tracks: {tracks: shared}
  released:
    tracks: released        # they reach 50 frames
    samples:
      batches: shuffled
      track_count: 70000
      track_visibility: 0.1
      track_floor: 0.1      # no frame is filled up
      track_least: 1
      boundary: released
      context: 20
    network: {resize: released, decoder: released}
    losses:
      flow_loss: released
      over_components: mean
      smoothness: released
      smoothness_ramp: 160000
      track_use: released
    training: {steps: 20000, decay_steps: 160000, ema_every: 0}
    merge: *released
  # Motion says what moves in some frames; a network that learns from that finds it in all.
  taught:
    targets: proposals
    losses: {trajectory_weight: 0.0, smoothness_weight: 0.0, target_weight: 0.3}
    merge: {affinity: proposals}
    presets: &quickly {cpu: {training: {steps: 2000, decay_steps: 2000}}}
  distilled: &distilled     # from their confident pixels alone, and no motion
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
    presets: *quickly
  distilled_then_lrtl: {start: distilled, presets: *quickly}
  taught_lrtl:              # all losses together; the teacher fades as they take over
    targets: proposals
    losses: {target_weight: 1.0, target_confidence: 0.5, target_fade: 2000}
    presets: *quickly
  self_trained:             # a second round, on what three students agree on
    <<: *distilled
    targets: distilled
    consensus: [0, 1, 2]
    samples: {batches: frames, augment: true}
  # Networks that begin with others' weights, or come from another data set.
  flow_first: {start: flow_only}
  from_davis: {of: lrtl, trained_on: davis}

# How the paper merges. Every row of a paper's table is scored so, too, beside its own merging; null:
# by its own merging alone, which needs no weights of DINO.
paper_merge: *published

paper_tables:               # results/tables/{name}.csv, .md and .tex: a row's name to its experiment
  lrtl_table2:
    datasets: [davis, segtrackv2, fbms59]
    rows: {LRTL: lrtl}
  lrtl_table3:
    datasets: [davis]
    rows:
      L_rec@3: rec3
      L_per: perspective
      L_rec@5: rec5
      tracks-as-flow: tracks_as_flow
      L_t: tracks_only
  lrtl_table4:
    datasets: [davis]
    rows: {L_f: flow_only, L_t: tracks_only, L_f + L_t: flow_and_tracks, L_f + L_t + L_tau: lrtl}
  lrtl_table5:
    datasets: [davis]
    rows: {r = 3: rank_3, r = 4: rank_4, r = 5: lrtl, r = 6: rank_6}
  lrtl_table6:
    datasets: [davis]
    rows: {k = 2: components_2, k = 3: components_3, k = 4: lrtl, k = 5: components_5}
  lrtl_table7:
    datasets: [davis]
    rows: {f = 10: context_10, f = 15: context_15, f = 20: lrtl, f = 30: context_30}
  lrtl_table8:
    datasets: [davis]
    rows: {TAPIR: tapir, PIPs++: pips2, BootsTap: bootstapir, CoTracker: cotracker}
  lrtl_table9:
    datasets: [davis]
    rows: {UNet: unet, MaskFormer + Swin-Tiny: maskformer_swin, MaskFormer + DINO: maskformer_dino}
  lrtl_table10:
    datasets: [davis]
    rows: {LRTL: lrtl}
  # Of no paper.
  merging:                  # one network's components, merged in every way
    datasets: [davis]
    rows:
      motion per video: lrtl_motion
      motion per frame: lrtl_frame
      DINO ViT-B/8 per frame, as published: lrtl_published
      DINO ViT-B/8 per video: lrtl_published_video
      DINO ViT-S/8 per frame, as released: lrtl_released_merge
  conventions:              # the papers' text, the released code, and a cheaper way to tracks
    datasets: [davis]
    rows:
      as the paper preset has it: lrtl
      equations as written: equations
      smoothness without a ramp: unramped
      GWM's Eq. 3: gwm_equation
      released code: released
      shared tracks: shared_tracks
  robust:                   # the loss for noisy tracks beside Eq. 4
    datasets: [davis]
    rows:
      flow: flow_only
      Eq. 4: tracks_only
      robust: robust_tracks
      flow and Eq. 4: flow_and_tracks
      flow and robust: flow_and_robust_tracks
  robust_flow:              # where flow is trusted
    datasets: [davis]
    rows:
      as published: flow_only
      robust: robust_flow_everywhere
      where it leads back: robust_flow
      near motion boundaries: robust_flow_band
      in the best pairs: robust_flow_best_pairs
  teaching:                 # a network that learns from proposals, beside them and beside motion alone
    datasets: [davis]
    rows:
      proposals: proposals
      distilled: distilled
      distilled, then LRTL's losses: distilled_then_lrtl
      with the flow loss: taught
      with LRTL's losses, fading: taught_lrtl
      self-trained: self_trained
      by flow alone: flow_only
  features:                 # a network that sees DINOv2's tokens, beside one that sees colours alone
    datasets: [davis]
    rows:
      colours: flow_only
      colours, with proposals: with_proposals
      and DINOv2: unet_dino
      and DINOv2, with proposals: dino_with_proposals
  transfer:                 # what another training, or another data set's network, gives
    datasets: [segtrackv2]
    rows: {trained on itself: lrtl, flow alone first: flow_first, trained on DAVIS: from_davis}
