# The experiments and tables of "Guess What Moves", which trains with the flow loss on single frames.
# The paper's settings apply at the preset `paper`. Other presets keep their own settings.

experiments:
  gwm: &gwm
    losses: &flow {trajectory_weight: 0.0, smoothness_weight: 0.0}
    samples: {batches: frames}
    presets: &published
      paper:
        samples: &eight {quads: 2, flip: 0.0}
        network: {input_size: [128, 224]}
        training: &steps {steps: 15000, ema_every: 0}
  # The U-Net trains from scratch, with 16 frames per step.
  gwm_unet:
    <<: *gwm
    network: {network: unet}
    presets:
      paper:
        samples: {quads: 4, flip: 0.0}
        network: {input_size: [128, 224]}
        training:
          <<: *steps
          learning_rate: 7.0e-4
          weight_decay: 1.0e-4
          gradient_clip: 5.0
          warmup_steps: 0
      # The weight decay of this preset suits only its own decoder.
      laptop: &mild {training: {weight_decay: 0.05}}
  # Tables 1 and 10 to 12 also report a CRF, which needs pydensecrf2.
  gwm_crf: {of: gwm, merge: {outlines: crf}}
  gwm_constant: {<<: *gwm, losses: {<<: *flow, flow_model: constant}}
  gwm_affine: {<<: *gwm, losses: {<<: *flow, flow_model: affine}}
  gwm_2: {<<: *gwm, network: {components: 2}}
  gwm_3: {<<: *gwm, network: {components: 3}}
  gwm_5: {<<: *gwm, network: {components: 5}}
  # The still-image results of Tables 3 and 9 train on three datasets together.
  gwm_joint: {<<: *gwm, joint_with: [segtrackv2, fbms59]}
  gwm_unseen: {<<: *gwm, unseen: true}
  gwm_unseen_20: {of: gwm_unseen, adapt: 20}
  gwm_unseen_arflow: {<<: *gwm, unseen: true, flow: arflow}
  gwm_unseen_arflow_20: {of: gwm_unseen_arflow, adapt: 20}
  gwm_swin:
    <<: *gwm
    network: {network: maskformer_swin}
    presets: &swin
      paper:
        samples: *eight
        network: {input_size: [128, 224]}
        training: &slow {<<: *steps, learning_rate: 6.0e-5}
      short: &few {training: {steps: 100, decay_steps: 100}}
      laptop: *mild
  gwm_moby: {<<: *gwm, network: {network: maskformer_swin_moby}, presets: *swin}
  gwm_scratch:
    <<: *gwm
    network: {network: maskformer_swin_scratch}
    presets:
      paper:
        samples: *eight
        network: {input_size: [128, 224]}
        training: {<<: *slow, steps: 20000}
      short: *few
      laptop: *mild
  gwm_resnet:
    <<: *gwm
    network: {network: maskformer_resnet}
    presets: {<<: *published, short: *few, laptop: *mild}
  gwm_arflow: {<<: *gwm, flow: arflow}
  gwm_pwc_net: {<<: *gwm, flow: pwc_net}
  # These baselines use no motion. They cluster features and merge the clusters in each frame.
  kmeans_4: &clusters
    losses: *flow
    samples: {batches: frames}
    network: {network: kmeans_dino, components: 4, input_size: [128, 224]}
    training: {steps: 0}
    # Temporal smoothing and boundary refinement are off at every preset.
    merge:
      affinity: dino_vitb8
      grouping: normalised_cut
      decision: frame
      steady: 0
      outlines: components
    # Small presets cluster colours, because DINO takes seconds per frame on a CPU.
    presets:
      cpu: &colours
        network: {network: kmeans_colour}
        merge: {affinity: colour}
      fast: *colours
      short: *colours
      laptop:
        network: {network: kmeans_dinov2, input_size: [160, 288]}
        merge: {affinity: dinov2_contrast}
  kmeans_2: {<<: *clusters, network: {network: kmeans_dino, components: 2, input_size: [128, 224]}}
  spectral_2:
    <<: *clusters
    network: {network: spectral_dino, components: 2, input_size: [128, 224]}
    presets:
      cpu: &graph {network: {network: spectral_colour}, merge: {affinity: colour}}
      fast: *graph
      short: *graph
      laptop: {network: {network: spectral_dinov2, input_size: [160, 288]}, merge: {affinity: dinov2_contrast}}

paper_tables:
  gwm_table1:
    datasets: [davis, segtrackv2, fbms59]
    rows: {GWM with a U-Net: gwm_unet, GWM: gwm}
  gwm_table2:
    datasets: [davis]
    rows:
      "constant, K = 4": gwm_constant
      "affine, K = 4": gwm_affine
      "quadratic, K = 2": gwm_2
      "quadratic, K = 3": gwm_3
      "quadratic, K = 4": gwm
      "quadratic, K = 5": gwm_5
  gwm_table3: &stills {datasets: [davis], rows: {GWM: gwm_joint}, each: benchmark}
  # This scores unseen videos, before and after 20 steps of test-time adaptation.
  gwm_table4:
    datasets: [davis, fbms59]
    rows:
      ARFlow, zero-shot: gwm_unseen_arflow
      ARFlow, 20 steps: gwm_unseen_arflow_20
      RAFT, zero-shot: gwm_unseen
      RAFT, 20 steps: gwm_unseen_20
  gwm_table5:
    datasets: [davis, segtrackv2, fbms59]
    rows:
      "ViT-B/8, DINO": gwm
      U-Net from scratch: gwm_unet
      "Swin-Tiny, MOBY": gwm_moby
      "Swin-Tiny, supervised": gwm_swin
      Swin-Tiny from scratch: gwm_scratch
      "ResNet-50, supervised": gwm_resnet
  gwm_table6:
    datasets: [davis, segtrackv2, fbms59]
    rows:
      GWM: gwm
      "spectral clustering, K = 2": spectral_2
      "K-means, K = 4, merged": kmeans_4
      "K-means, K = 2": kmeans_2
  gwm_table7:
    datasets: [davis]
    rows: {ARFlow: gwm_arflow, PWC-Net: gwm_pwc_net, RAFT: gwm}
  gwm_table8:
    datasets: [davis]
    rows: {GWM by ARFlow: gwm_arflow}
  # This is Table 3 with more reported baselines.
  gwm_table9: *stills
  gwm_table10: {datasets: [davis], rows: &itself {GWM: gwm}, each: sequence}
  gwm_table11: {datasets: [segtrackv2], rows: *itself, each: sequence}
  gwm_table12: {datasets: [fbms59], rows: *itself, each: sequence}
