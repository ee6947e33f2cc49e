# The default value of every setting. Put your changes in config.yaml, not here.
#
# A job's settings are the sections below, overlaid in this order by the preset, the dataset and the
# experiment. Each layer states only what differs. A setting in your config.yaml wins over the preset.
# `lrtl SUBCOMMAND --help` gives types and ranges.
# The value "released" selects the behaviour of the authors' code where it differs from their paper.

# The scale of a run. It is the name of a file in presets/.
preset: paper
# After an upgrade, a call stops if a changed default would replace flow, tracks, features or a
# network. With true, it goes on.
upgrade: false
# A folder or URL that holds archives and weights under their published names. It is searched first.
mirror: null
# The number of jobs that share the flow, and the tracks, of one sequence.
split: 1
# The sequences to use, for training and for scoring, as NAME or DATASET/NAME. null uses all.
sequences: null
# Each experiment is trained once per seed. null uses the seeds of the dataset or of the preset.
seeds: null
# With false, a failed preflight check is a warning and the run goes on.
preflight: true
# With true, flow is estimated at all of flow.gaps, and all frames are segmented for a score. With
# false, jobs leave out the gaps that nothing reads, and the frames that a score does not need.
complete_stores: false
# With events, excerpts lie where something moves. With even, they are spread over any change.
excerpt_choice: events
# With skip, motion in your own videos is measured between distinct pictures, and a frame that repeats
# a picture gets its mask. With keep, every frame counts, as in the benchmarks.
repeated_frames: skip
# With true, DATASET_predicted writes no PNG files and no overlays.
no_masks: false
# With false, nothing uses the bundled LRTL network, which was trained on DAVIS.
pretrained_lrtl: true

flow:
  # The choices are raft_large, raft_small, raft_refined (raft_small with variational refinement),
  # arflow, pwc_net (non-commercial licence), dis and dis_fast (OpenCV, no weights). imported_flow
  # reads your own .flo files.
  estimator: raft_large
  # Sizes are height and width in pixels.
  size: [480, 854]
  # Flow is estimated from frame t to frame t + gap. Trackers that follow flow need -1 and 1.
  gaps: [-2, -1, 1, 2]
  # RAFT refines its estimate this many times.
  updates: 20
  # The presets paper and gpu have float16, for flow and for tracks.
  precision: float32
  # With 1080p, raft_large runs on those frames of DAVIS, and its flow is reduced to `size`, as in the
  # authors' code. The presets paper and gpu do so. Other estimators and datasets ignore this.
  davis_frames: 480p

tracks:
  # The paper uses cotracker2. It and cotracker3_offline and cotracker3_online are not for commercial
  # use. tapir and bootstapir are under Apache 2.0, pips2 and alltracker under MIT. chained_flow
  # and joint_flow follow the optical flow and need no weights. long_flow also matches
  # key frames, with DINOv2's features. long_dis does so at half the size, on its own flow from DIS.
  # imported_tracks reads the files of the authors' script.
  tracker: cotracker2
  size: [480, 854]
  # Points are tracked this many frames in each direction. The radius covers samples.context, one
  # neighbouring frame and half of samples.track_filter.
  radius: 26
  # With shifted, points near a video's ends are tracked further inwards, for samples.boundary.
  # The presets paper, gpu and laptop shift.
  windows: reflected
  # Query points are this many pixels apart. The grid's offset cycles from frame to frame.
  stride: 4
  # every_frame starts a full grid in each frame. shared starts tracks only where none passes yet.
  queries: every_frame
  # Shared tracks cover this fraction of each frame's grid cells.
  coverage: 0.95
  # CoTracker also tracks auxiliary grids from 7 frames away: paper (stride 32), released (32 x 32
  # points, as in the authors' code and at preset=paper) or none.
  auxiliary: paper
  # The points of one call attend to each other, so a lower limit changes the tracks slightly.
  points_per_call: 32768
  precision: float32
  # These are keyword arguments of your own tracker.
  tracker_options: {}

samples:
  # A quad is two pairs of frames. A training step uses this many quads.
  quads: 2
  # The frames of a pair are this far apart. flow.gaps must hold each gap with both signs.
  quad_gaps: [1, 2]
  # The two pairs of a quad are this many frames apart.
  quad_offset: 5
  # independent samples each quad on its own, shuffled goes through all quads in epochs (released),
  # and frames samples single frames (Guess What Moves). The presets paper and gpu shuffle on the
  # papers' three benchmarks.
  batches: independent
  # A quad is mirrored with this probability.
  flip: 0.5
  flow_size: [480, 854]
  # Flow is clipped to this many pixels of an 854 x 480 frame.
  flow_clip: 20.0
  # median subtracts the frame's median flow before clipping, which helps with a fast camera.
  flow_centre: none
  # This many tracks are sampled per frame. The authors' code samples 70000, as the preset paper does
  # on their benchmarks. The losses are scaled by the count.
  track_count: 25000
  # A track must be visible in this fraction of the window. The paper states no value.
  track_visibility: 0.1
  # A frame with fewer than track_least such tracks is filled up with tracks that are visible in at
  # least the fraction track_floor. The training log counts these frames.
  track_floor: 0.05
  track_least: 128
  # Tracks are smoothed by a moving average of this many frames.
  track_filter: 11
  # The loss sees this many frames in each direction (f in the paper).
  context: 20
  # At the ends of a video the window is reflected (paper) or shifted (released). auto shifts it if
  # tracks.windows is shifted, and those tracks are long enough.
  boundary: auto
  # 1 also uses the tracks queried in the two adjacent frames, as the paper does.
  neighbours: 1
  # Images are cropped, pasted and recoloured. This is only for pseudo-labels without motion.
  # A network on stored features keeps its frames and their motion, and gets extra views instead.
  augment: false
  # With true, the moving average stops at the window's ends, so that shorter tracks suffice.
  filter_in_window: false
  # With 2, the flow loss is averaged with that of a second gap, as the authors' code allows.
  flows_per_image: 1
  # Above 0, a frame's window ends where fewer than this fraction of its tracks are visible.
  window_survival: 0.0
  # With one, a sample uses only the past or only the future of its frame.
  window_sides: both
  # This fraction of the tracks is sampled in proportion to their speed relative to the camera.
  moving_share: 0.0
  # Above 0, a network on stored features is trained on this many quads of each video, or on fewer
  # if its motion is brief. Features, flow and tracks are computed only for these.
  # The pseudo-labels of a single experiment, and trackers that follow stored flow, keep all frames.
  # Self-training has self_training.clips instead.
  excerpts: 0

network:
  # The papers use maskformer_dino, MaskFormer on a frozen DINO ViT-B/8. Others are maskformer_swin,
  # maskformer_swin_moby, maskformer_swin_scratch, maskformer_resnet, unet and unet_dino.
  # dino_decoder and maskformer_dinov2 are trained on stored DINOv2 features.
  network: maskformer_dino
  # A U-Net of width 64 has the papers' 13.4 M parameters. maskformer_dinov2 has four channels per
  # unit of width, so 64 gives the papers' 256. The other MaskFormers ignore the width.
  width: 64
  # The network predicts this many components (K in the paper).
  components: 4
  # Sides are multiples of 16 for the U-Net and of 32 for MaskFormer. dino_decoder has one token
  # per 8 x 8 of these pixels, and predicts at half this size.
  input_size: [192, 352]
  # At inference, a network on stored features takes frames with sides this many times as long.
  inference_scale: 1.5
  # area averages pixels. released uses bicubic filters, which differ for training and inference.
  # The presets paper and gpu use those on the papers' three benchmarks.
  resize: area
  # released pads MaskFormer's last layers by one pixel, shares their normalisation and freezes
  # Swin's patch embedding. The U-Net ignores this setting. auto is released for maskformer_dino,
  # whose masks paper stretches by up to two pixels, and paper for the other networks.
  decoder: auto
  # For dino_decoder's inference, DINOv2 encodes at least this fraction of a frame's patches, and more
  # where much moves. The features of the others follow the flow. With 1, all patches are encoded.
  encoded_fraction: 1.0
  # In training, dino_decoder adds one Gaussian vector of this standard deviation to all keys of an image.
  key_noise: 0.0
  # At inference, dino_decoder scales up a frame's faint logits until those of some pixel span this range.
  logit_range: 0.0
  # With true, your own network, named as module:name, also takes DINOv2's stored keys.
  stored_features: false
  # These are keyword arguments of your own network.
  network_options: {}
  # A refiner corrects this many frames together, and `layered` takes as many in a training step.
  window: 7
  # The remaining keys are for refiners. These count exemplars per object and background queries.
  exemplars: 10
  background: 4
  # The corrector's mask head reads attention maps (maps), the object queries' feature shares (shares)
  # or correspondences with the exemplar frames (places).
  draws_by: maps
  # The selector predicts error maps (errors) or one score per mask (scores).
  judges_by: errors
  # With true, a refiner is also trained to reconstruct the features.
  composes: true

losses:
  # These weigh the flow loss (Eq. 2), the trajectory loss (Eq. 4) and temporal smoothness (Eq. 7).
  flow_weight: 0.03
  trajectory_weight: 5.0e-5
  smoothness_weight: 0.1
  # These weigh the alternatives of Table 3: Eq. 3, Eq. 6 and tracks as flow (Sec. 5.3).
  reconstruction_weight: 0.0
  perspective_weight: 0.0
  track_flow_weight: 0.0
  # This weighs the cross-entropy with pseudo-labels, the masks of an experiment's `targets`.
  target_weight: 0.0
  # released squares the masks and takes one residual of their sum. paper (Eq. 2) squares the masks
  # and sums the residuals. gwm_paper (its Eq. 3) sums the residuals without squaring the masks.
  flow_loss: released
  # The papers fit quadratic flow. constant and affine are for Table 2 of Guess What Moves.
  flow_model: quadratic
  # Track losses are averaged (mean, released) or summed (sum, paper) over the components.
  over_components: mean
  # paper applies Eq. 7 to visible tracks in both directions. released samples the other frame at
  # the smoothed track, picks the wrong frame in a shifted window, and mixes visibility across quads.
  smoothness: paper
  # The smoothness weight ramps up over this many steps (released). With 0, as in the paper, a small
  # U-Net tends to make two components copies of each other.
  smoothness_ramp: 160000
  # This many singular values are not penalised (r in the paper).
  rank: 5
  # exact samples masks at the tracks. released samples up to half a pixel further out, and measures
  # visibility over the whole video.
  track_use: exact
  # Above 0, each image's tracks are scaled to this trajectory loss as one segment, in pixels.
  track_scale: 0.0
  # With true, the singular vectors that are not penalised are polynomials of position.
  polynomial_basis: false
  # Above 0, each image's flow is scaled to this flow loss as one segment, in squared pixels.
  flow_scale: 0.0
  # A pseudo-label p counts if |2 p - 1| is at least this. Above 0, flickering labels are ignored too.
  target_confidence: 0.0
  # Your own loss, as module:name, and its weight; see docs/extending.md.
  custom_loss: none
  custom_weight: 0.0
  # These are its keyword arguments. With false below, it gets no tracks, and none are computed for it.
  loss_options: {}
  custom_reads_tracks: true

training:
  # The authors' code trains for 20000 steps.
  steps: 5000
  # The papers use adamw. The proposer trains faster with muon.
  optimizer: adamw
  learning_rate: 1.5e-4
  # Norms, biases and embeddings do not decay. In the authors' code biases do.
  weight_decay: 0.01
  warmup_steps: 1500
  # The learning rate decays polynomially, and would reach zero at this step.
  decay_steps: 160000
  decay_power: 0.9
  gradient_clip: 0.01
  # The EMA decay is 1 - (1 + steps after ema_warmup) ^ -ema_power, and at most ema_cap.
  ema_power: 0.6667
  ema_cap: 0.9999
  ema_warmup: 1500
  # The EMA weights are updated this often. 0 keeps the last weights (released).
  ema_every: 10
  # The choices are float32, bfloat16 and auto, which uses bfloat16 where it is faster.
  # The losses compute in float32 and float64 either way. With float32, a GPU uses no TF32.
  precision: auto
  checkpoint_every: 250
  # This many processes load batches. With 0 the training process loads them itself.
  workers: 4

# An experiment with `teachers`, such as lrtl_self_trained, is trained on their masks and on no motion.
self_training:
  # The teachers segment this many clips of 24 frames in each video, with two training frames each.
  clips: 8
  # Above 0, a further small network for fixed cameras is trained for this many steps.
  fixed_camera_steps: 0
  max_videos: 0

# Merging groups the components into foreground and background, without ground truth. The paper uses
# affinity dino_vitb8 (released: dino_vits8), grouping normalised_cut and decision frame.
merge:
  # Components are compared by motion, colour or DINO features, or with the masks of a proposer:
  # `proposals`, or `gap_proposals`, which also finds slow objects. fitted_proposals uses the latter,
  # and also suits faint components.
  # dinov2 compares stored keys, and dinov2_salience also how much DINOv2 attends to them.
  # dinov2_contrast also compares how much they differ from the keys of the frame's border.
  # attention chooses the components that DINOv2 attends to most.
  # pseudo_labels takes the last half of the components, which such labels train as the foreground.
  affinity: fitted_proposals
  # Feature similarities are at least this large (released: 1.0e-6).
  affinity_floor: 1.0e-12
  # correlation_clustering lets moving objects differ from each other; normalised_cut does not.
  grouping: correlation_clustering
  # The foreground is chosen once per video, or in every frame.
  decision: video
  # probe corrects the masks with a linear probe on DINOv2 features, fitted to the video itself.
  refinement: none
  # Boundaries come from the components (the papers), from the video's colours (appearance), from a
  # bundled network that also sees those (learned), from a dense CRF (crf, needs pydensecrf2) or from
  # Segment Anything (sam, sam_base, sam_hq), which was trained on annotated masks.
  outlines: components
  # Temporal smoothing radius in frames. 0 disables smoothing, as in the papers.
  steady: 0
  # With a proposer as the affinity, its masks are blended into the foreground with this weight.
  proposed: 0.0
  # background removes static objects that appear to move because of parallax.
  parallax: kept
  # detect ignores the static surround of an endoscope, fisheye lens or vignette.
  field_of_view: whole
  # detect corrects the masks with a background model wherever the camera is fixed.
  fixed_camera: ignore
  # sam2 segments and tracks each object with SAM 2.1, which was trained on annotated masks.
  tracking: none
  # With tracking sam2: the side of its crops in pixels, and the frames between its key frames.
  tracking_side: 448
  tracking_stride: 3

objects:
  # Regions smaller than this fraction of the frame are not objects.
  smallest: 0.002
  # An object keeps its id while it is missing for this many frames, at most tracks.radius.
  gap: 10
  # A region continues an object if they share this fraction of the smaller one.
  overlap: 0.1
  # Objects that appear in fewer frames are merged into another object or dropped.
  shortest: 8
  # The number of individuals before a fixed camera, if you know it; 0 has them counted.
  count: 0
  # The layered and refined networks separate touching objects by their components, or by crf.
  touching: components

# results/movi_table.csv reads MOVi-F's TFRecords, or exported videos, from this folder.
movi_source: null
# These methods are its rows.
movi_methods: [kmeans, ssc, lrr, lsr, lrtl]
# The paper does not say how many videos it segments.
movi_videos: 5

# These are the settings of Table 1 (appendix E.4). The paper does not state width, batch, tracks,
# rank, learning_rate or weight_decay. They follow its other experiments, at half the usual width.
movi:
  every: 1
  components: 25
  width: 32
  steps: 5000
  batch: 4
  # This many tracks are enough for objects of 100 pixels.
  tracks: 8192
  rank: 5
  learning_rate: 7.0e-4
  weight_decay: 1.0e-4
  # Each baseline tries these numbers of clusters. Ground truth picks the best one per video.
  clusters: [2, 3, 4, 5, 6, 7, 8, 9, 10, 12, 14, 16, 18, 20, 22, 24]
  # Subspace clustering uses every n-th trajectory. Its memory is quadratic in their number.
  stride: 1
  # Sparse subspace clustering weighs its fit by ssc_alpha. Its subspaces are affine or linear.
  ssc_alpha: 100.0
  ssc_subspaces: affine
  # The low-rank representation weighs its errors by lrr_penalty (lambda). The penalty of its solver
  # grows by lrr_growth (rho) in each of at most lrr_iterations.
  lrr_penalty: 0.2
  lrr_growth: 1.01
  lrr_iterations: 10000
  # This regularises least squares regression (lambda).
  lsr_penalty: 0.01

# These are the settings of Figure 3 and appendix D. The paper does not state video, tracks or logit.
feasibility:
  # All objects of this video are in sight.
  video: 4
  frame: 8
  tracks: 4096
  rank: 5
  trials: 25
  # With a much larger logit the masks are nearly hard, and a split object has the lower loss.
  logit: 4.0
  # The paper calls these three eta, tau and s.
  noise: [0.0, 0.25, 0.5, 0.75, 1.0]
  temperature: [1.0, 1.5, 2.0, 3.0, 4.0]
  structure: [-3, -2, -1, 0, 1, 2, 3, 4]

# The experiments are defined in papers/, methods.yaml and studies/ beside this file. So are `stores`
# (named flow and tracks), `paper_tables` (results/tables/) and `paper_merge` (the paper's merging).
experiments: {}

# results/{dataset}_table.csv has a row for each of these experiments, in this order.
tables:
  davis: [flow_only, tracks_only, flow_and_tracks, lrtl]
  demo: [proposals, lrtl]
  segtrackv2: [flow_only, lrtl]
  fbms59: [flow_only, lrtl]
  davis17m: [proposals, layered, refined, lrtl, segment, segment_refined, segment_ar]
  ytvos18m: [proposals, layered, refined]
  sprites: [proposals, layered, refined]
  testbed: [flow_only, tracks_only]

# results/{dataset}_stills.csv scores networks on these benchmarks of still images.
stills: [cub, duts, ecssd, omron]

# Each preset is a file in presets/. To change one, state what differs under its name here.
presets: {}

# A dataset states what differs from the preset.
datasets:
  # The paper averages the weights over more steps here.
  segtrackv2:
    training: {ema_power: 0.8}
  # Motion is slow, so training uses gaps of 3 and 6. Chained flow also needs a gap of 1.
  fbms59:
    flow: {gaps: [-6, -3, -1, 1, 3, 6]}
    samples: {quad_gaps: [3, 6]}
  # Motion is slow here too.
  ytvos18m:
    flow: {gaps: [-3, -1, 1, 3]}
    samples: {quad_gaps: [3]}
  # The demo, the sprites and the test bed have the same settings at every preset.
  demo:
    seeds: [0]
    flow: {estimator: dis_fast, size: [180, 320], gaps: [-1, 1], updates: 1, precision: float32}
    tracks: {
      tracker: chained_flow, size: [180, 320], radius: 20, windows: reflected, stride: 6,
      queries: every_frame, coverage: 0.95, auxiliary: paper, precision: float32,
    }
    samples: {
      quad_gaps: [1], flow_size: [64, 128], flow_centre: median, track_count: 1024,
      track_visibility: 0.7, track_floor: 0.3, context: 10, neighbours: 0, window_survival: 0.0,
      window_sides: both, moving_share: 0.0,
    }
    network: {network: unet, width: 16, input_size: [64, 128]}
    losses: {track_scale: 0.0, polynomial_basis: false}
    training: {
      steps: 60, decay_steps: 60, learning_rate: 7.0e-4, weight_decay: 1.0e-4, warmup_steps: 50,
      gradient_clip: 5.0, ema_cap: 0.9999, ema_warmup: 100, ema_every: 1, precision: auto, workers: 0,
    }
    merge: {
      affinity: proposals, refinement: none, outlines: appearance, steady: 5, field_of_view: whole,
      fixed_camera: ignore, tracking: none,
    }
  sprites:
    seeds: [0]
    flow: {estimator: dis, size: [270, 480], gaps: [-1, 1], updates: 1, precision: float32}
    tracks: {
      tracker: chained_flow, size: [270, 480], radius: 20, windows: reflected, stride: 6,
      queries: every_frame, coverage: 0.95, auxiliary: paper, precision: float32,
    }
    samples: {
      quad_gaps: [1], flow_size: [64, 128], flow_centre: median, track_count: 1024,
      track_visibility: 0.7, track_floor: 0.3, context: 10, neighbours: 0, window_survival: 0.0,
      window_sides: both, moving_share: 0.0,
    }
    network: {network: unet, width: 16, input_size: [64, 128]}
    losses: {track_scale: 0.0, polynomial_basis: false}
    training: {
      steps: 2000, decay_steps: 2000, learning_rate: 7.0e-4, weight_decay: 1.0e-4, warmup_steps: 50,
      gradient_clip: 5.0, ema_cap: 0.9999, ema_warmup: 100, ema_every: 1, precision: auto, workers: 0,
    }
    merge: {
      affinity: proposals, refinement: none, outlines: appearance, steady: 5, field_of_view: whole,
      fixed_camera: ignore, tracking: none,
    }
  # A run takes seconds. With more components or fewer quads, some seeds miss the objects.
  testbed:
    seeds: [0, 1, 2]
    flow: {estimator: dis, size: [90, 160], gaps: [-1, 1], updates: 1, precision: float32}
    tracks: {
      tracker: rendered, size: [180, 320], radius: 15, windows: shifted, stride: 8,
      queries: every_frame, coverage: 0.95, auxiliary: paper, precision: float32,
    }
    samples: {
      quads: 4, quad_gaps: [1], flow_size: [32, 48], flow_centre: median, track_count: 256,
      track_visibility: 0.1, track_floor: 0.05, track_filter: 1, context: 7, neighbours: 0,
      window_survival: 0.0, window_sides: both, moving_share: 0.0,
    }
    network: {network: unet, width: 8, components: 2, input_size: [32, 48]}
    losses: {track_scale: 0.0, polynomial_basis: false}
    training: {
      steps: 120, decay_steps: 120, learning_rate: 0.01, weight_decay: 1.0e-4, warmup_steps: 10,
      gradient_clip: 5.0, ema_cap: 0.9999, ema_warmup: 100, ema_every: 0, precision: float32, workers: 0,
    }
    merge: {
      affinity: motion, refinement: none, outlines: components, steady: 0, field_of_view: whole,
      fixed_camera: ignore, tracking: none,
    }
  # These are the clips of `lrtl segment` and `lrtl predict`.
  clips: {seeds: [0], merge: {proposed: 0.5}}
  # A synthetic substitute for MOVi-F, sized for two CPU cores.
  movi_mini:
    movi:
      every: 4
      width: 8
      batch: 1
      steps: 1500
      tracks: 2048
      # At 1.0e-3 large objects stay in the background's component for the whole run.
      learning_rate: 3.0e-3
      clusters: [2, 3, 4, 5, 6, 7, 8, 10, 12]
      stride: 4
