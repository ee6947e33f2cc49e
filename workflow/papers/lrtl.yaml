# The experiments and tables of "Learning segmentation from point trajectories". The reported results
# are in lrtl/published/papers.csv.
#
# An experiment states how it differs from the dataset's settings. Besides sections, it may have the
# keys of `Experiment` in lrtl/settings/config.py, such as `of`, `start`, `flow` and `tracks`.

# A store is flow or tracks with settings of its own. An experiment selects one by its name.
stores:
  flow: {}
  tracks:
    longer: {radius: 36}

experiments:
  # Table 4 combines the three losses.
  flow_only: {losses: {trajectory_weight: 0.0, smoothness_weight: 0.0}}
  tracks_only:
    losses: {flow_weight: 0.0, smoothness_weight: 0.0}
    # With more of this preset's tracks, the masks stay faint and most seeds fail. With a flow loss,
    # so few tracks lower the score.
    presets: {laptop: {samples: {track_count: 176}}}
  flow_and_tracks: {losses: {smoothness_weight: 0.0}}
  lrtl: {}

  # Table 3 replaces the trajectory loss. The paper gives no weights. With these, the gradients of
  # the first three losses are about as large as those of the trajectory loss.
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

  # Tables 5 to 7 vary the rank, the number of components and the context.
  rank_3: {losses: {rank: 3}}
  rank_4: {losses: {rank: 4}}
  rank_6: {losses: {rank: 6}}
  components_2: {network: {components: 2}}
  components_3: {network: {components: 3}}
  components_5: {network: {components: 5}}
  context_10: {samples: {context: 10}}
  context_15: {samples: {context: 15}}
  context_30: {tracks: longer, samples: {context: 30}}

  # Table 8 compares trackers with a short context, no adjacent frames and no EMA (appendix B).
  # That context and the moving average read 20 frames each way. CoTracker's row shares the tracks
  # of the DAVIS table.
  tapir:
    tracks: tapir-20
    samples: &short {context: 15, neighbours: 0}
    training: &last {ema_every: 0}
  pips2: {tracks: pips2-20, samples: *short, training: *last}
  bootstapir: {tracks: bootstapir-20, samples: *short, training: *last}
  cotracker: {tracks: cotracker2, samples: *short, training: *last}

  # Table 9 compares networks. The optimiser settings are those of the authors' code.
  unet:
    samples: {quads: 4}
    network: {network: unet}
    training:
      learning_rate: 7.0e-4
      weight_decay: 1.0e-4
      gradient_clip: 5.0
      warmup_steps: 0
  maskformer_swin:
    network: {network: maskformer_swin}
    training: {learning_rate: 6.0e-5, weight_decay: 0.01, gradient_clip: 0.01}
  # This is the network of the paper preset, at any preset.
  maskformer_dino:
    network: {network: maskformer_dino}
    training: &maskformer {learning_rate: 1.5e-4, weight_decay: 0.01, gradient_clip: 0.01}
  # Guess What Moves has this network in its Table 5, and does not state its settings.
  maskformer_resnet:
    network: {network: maskformer_resnet}
    training: *maskformer

# Every row of a paper's table is also scored with the paper's merging, and without post-processing.
# presets/laptop.yaml has another affinity.
# null skips that score, and needs no DINO weights.
paper_merge:
  # These two are as in the authors' evaluation. GWM's text has dino_vitb8 and 1.0e-12.
  affinity: dino_vits8
  affinity_floor: 1.0e-6
  grouping: normalised_cut
  decision: frame
  steady: 0
  refinement: none
  outlines: components
  proposed: 0.0
  parallax: kept
  field_of_view: whole
  fixed_camera: ignore
  tracking: none

# Each table becomes results/tables/{name}.csv, .md and .tex. A row maps its label to an experiment.
paper_tables:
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
