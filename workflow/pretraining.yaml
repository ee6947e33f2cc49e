# The recipe of the bundled LRTL network, lrtl/models/shipped/pretrained. It reads no ground truth.
#
#   snakemake --cores 8 results/runs/davis/pretrained/seed0/weights.safetensors --configfile workflow/pretraining.yaml

preset: laptop
# DAVIS-2016's training videos, without dog-agility, drift-turn and motocross-bumps, which its
# README credits to others.
sequences: [
  bear, bmx-bumps, boat, breakdance-flare, bus, car-turn, dance-jump, elephant, flamingo, hike,
  hockey, horsejump-low, kite-walk, lucia, mallard-fly, mallard-water, motorbike, paragliding,
  rhino, rollerblade, scooter-gray, soccerball, stroller, surf, swing, tennis, train,
]

# The bundled weights have the recipe of lrtl_rescaled, and pseudo-labels of this choice of foreground.
presets:
  laptop:
    flow: {size: [320, 568], updates: 5}
    tracks: {tracker: long_flow, windows: reflected}
    samples: {flow_size: [80, 144]}
    network: {key_noise: 0.0, logit_range: 0.0}
    losses: {track_scale: 12000.0, flow_loss: gwm_paper, flow_scale: 16.0, smoothness_ramp: 600}
    training: {weight_decay: 0.05}
    merge: {affinity: gap_proposals}

experiments:
  # LRTL from scratch. Its post-processed masks are the pseudo-labels of the next run.
  pretrained_teacher: {}
  # LRTL's losses again, with those pseudo-labels on the frames and on augmented views of them. The
  # pseudo-labels also make the last two components the foreground in every video.
  pretrained: &student
    targets: pretrained_teacher
    samples: {augment: true}
    losses: {target_weight: 2.0, smoothness_ramp: 400}
    training: {steps: 400, decay_steps: 400}
  # The network of lrtl predict. It segments single images better, but is a weaker prior for the probe.
  pretrained_regularised:
    <<: *student
    network: {key_noise: 1.0}
    training: {steps: 400, decay_steps: 400, weight_decay: 2.0}
