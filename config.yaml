# What a person changes; experiments and tables of papers are in workflow/papers/.
# A run's settings are the sections flow ... feasibility below, overlaid in this order by the chosen
# preset, by the data set's own section and by the experiment's: each states only what differs.
# Type, range and unit of each are in lrtl/settings/, and in `lrtl VERB --help`.

preset: paper       # one of presets: paper (GPU), cpu or fast (two cores), e.g. --config preset=cpu
mirror: null        # folder or URL with archives and weights under their published names
split: 1            # jobs that share the flow, and the tracks, of one sequence; a change remakes these
                    # and what follows
sequences: null     # restrict data sets, e.g. --config sequences=dog,goat; null: all of them
seeds: null         # every experiment is trained once with each, and tables average them;
                    # null: the data set's, else the preset's; e.g. --config seeds=0,1,2
clips: []           # names of your own clips, which `lrtl segment` describes in resources/clips/

flow:
  estimator: raft_large   # raft_large, raft_small, raft_refined: the small one's, made more exact,
                          # arflow, pwc_net (CC BY-NC-SA 4.0, not commercial), or dis (OpenCV; needs no
                          # weights), dis_fast: as good for masks, less exact for tracks
  size: [480, 854]        # height and width
  gaps: [-2, -1, 1, 2]    # from frame t to frame t + gap; tracks by flow need -1 and 1
  updates: 20             # of RAFT
  precision: float32

tracks:
  tracker: cotracker2     # the papers'; or cotracker3_offline, cotracker3_online: all CC BY-NC 4.0, not
                          # commercial; chained_flow: the flow of gap 1 followed from frame to frame;
                          # multi_flow: that of all gaps there are; tapir, bootstapir: Apache 2.0; pips2,
                          # alltracker: MIT
  size: [480, 854]
  radius: 26              # a window of 2 radius + 1 frames: samples.context, a neighbour's frame, and
                          # half of the moving average
  stride: 4               # the grid's offset cycles with the frame
  queries: every_frame    # a grid from every frame, or shared: only where no track passes yet
  coverage: 0.95          # of shared queries
  auxiliary: paper        # points tracked along 7 frames away: paper (stride 32), released, none
  points_per_call: 32768  # points of one call see each other, fewer take less memory
  precision: float32

samples:
  quads: 2                # a step sees 4 frames of each
  quad_gaps: [1, 2]       # g; flow.gaps has +-g
  quad_offset: 5
  batches: independent    # quads are drawn each by itself; or shuffled, as released: in epochs of all;
                          # or frames, GWM's: frames that have nothing to do with each other
  flip: 0.5
  augment: false          # crop, paste and recolour; for targets without losses of motion
  flow_size: [480, 854]
  flow_clip: 20.0
  flow_centre: none       # the papers'; median: what moves against a fast camera is not clipped away
  track_count: 25000      # those of a frame's grid; released 70000. Where a frame has fewer, all, and
                          # some again. The losses are scaled, so that weights keep their meaning
  track_visibility: 0.1   # released 0.1, the paper states none
  track_floor: 0.05       # here the frame and one more
  track_least: 128        # a fiftieth of a small grid of 240 x 424. train's log counts what is short
  track_filter: 11        # taken before the window is cut
  context: 20             # f
  boundary: paper         # paper (reflected) or released (shifted)
  neighbours: 1           # paper and released; 0: the frame's own tracks

network:
  network: maskformer_dino  # MaskFormer over DINO's frozen ViT-B/8, the papers'; maskformer_swin
                          # (Swin-Tiny; _moby, _scratch), maskformer_resnet (ResNet-50), or unet
  width: 64               # 64 is the papers' 13.4 M parameters; MaskFormer ignores it
  components: 4
  input_size: [192, 352]  # multiples of 16 for the U-Net, of 32 for MaskFormer
  resize: area            # area averages; released: Pillow's bicubic to train on, bicubic without a
                          # filter to segment
  decoder: paper          # MaskFormer's last layers: paper, or released (padded by 1 px, one shared
                          # normalisation; Swin's patch embedding is frozen); the U-Net ignores it

losses:
  flow_weight: 0.03           # lambda_f, of Eq. 2
  trajectory_weight: 5.0e-5   # lambda_t, of Eq. 4
  smoothness_weight: 0.1      # lambda_tau, of Eq. 7
  reconstruction_weight: 0.0  # of Eq. 3
  perspective_weight: 0.0     # of Eq. 6, rank 4
  track_flow_weight: 0.0      # of Sec. 5.3
  robust_track_weight: 0.0    # of a loss for noisy tracks, of no paper: see the experiment robust_tracks
  robust_flow_weight: 0.0     # of the same for flow: see the experiment robust_flow
  target_weight: 0.0          # of another experiment's masks, its `targets`
  trust_inconsistent: 1.0     # in the robust flow loss: what flow counts that does not lead back,
  trust_interior: 1.0         # and flow far from motion boundaries
  dropped_pairs: 0.0          # share of a step's pairs that it leaves out, the worst
  target_confidence: 0.0      # above 0, unsure and unsteady targets do not count
  target_fade: 0              # steps in which target_weight falls to nothing; 0 keeps it
  flow_loss: released         # released (masks squared, one residual of the segments' sum), paper (Eq. 2:
                              # masks squared, residuals summed over K), gwm_paper (Eq. 3: masks, summed)
  flow_model: quadratic       # the papers'; constant, affine: GWM's Table 2
  over_components: mean       # of the losses of track matrices: mean (released) or sum (paper) over K
  smoothness: paper           # Eq. 7 over visible tracks, both ways; or released: in the other frame at
                              # the averaged track, of the wrong frame where a window is shifted, and
                              # pairs weighed by the visibility of the step's other quads too
  smoothness_ramp: 160000     # released; 0, the paper's full weight at once, tempts a small U-Net to make
                              # two components copies of each other
  rank: 5                     # r
  track_use: exact            # masks are read where tracks are; or released: up to half a pixel of the
                              # frame further out, and visibility is a share of the whole video, above
                              # samples.track_visibility

training:
  steps: 5000               # released 20000
  optimizer: adamw          # the papers'; muon: the proposer learns faster by it
  learning_rate: 1.5e-4
  weight_decay: 0.01        # released: of biases too
  warmup_steps: 1500        # from a millionth
  decay_steps: 160000
  decay_power: 0.9
  gradient_clip: 0.01
  ema_power: 0.6667         # decay of averaged weights: 1 - (1 + steps after warm-up)^-power
  ema_warmup: 1500
  ema_every: 10             # the paper's; 0: the last weights as they are (released)
  precision: float32        # float32, bfloat16, or auto: bfloat16 where the job's machine is faster by it
  checkpoint_every: 250
  workers: 4                # processes that read batches ahead; 0: the loop reads them itself

merge:                      # without ground truth; as published: dino_vitb8 (dino_vits8 in the released
                            # code), normalised_cut and frame
  affinity: motion          # or proposals: what is like the foreground of the experiment `proposals`;
                            # colour: colours and places, which need no weights
  affinity_floor: 1.0e-12   # the papers'; 1.0e-6 in the released code
  grouping: correlation_clustering  # lets moving objects differ; or normalised_cut
  decision: video           # once a video, or in every frame
  refinement: none          # the papers'; probe: a linear probe on DINOv2's keys, fitted to the video's
                            # own masks, corrects them
  outlines: components      # the papers'; appearance: colours of the clip say where the foreground ends;
                            # crf: a dense CRF on the components does, GWM's; needs pydensecrf2; sam,
                            # sam_base, sam_hq: Segment Anything does, which people have taught
  steady: 0                 # the papers'; 5: masks agree with those of 5 frames either way
  proposed: 0.0             # weight of the proposals themselves in a foreground that they have chosen
  still: 0.0                # a foreground that nowhere departs more is none; 0: not asked
  parallax: kept            # the papers'; background: an epipolar vote drops still things near the camera

objects:
  smallest: 0.002
  gap: 10                   # at most tracks.radius
  overlap: 0.1
  shortest: 8               # or all of the clip; what has fewer is a part of another object, or left out
  touching: components      # of layered and refined, which know objects, where these touch; or crf, a
                            # dense CRF on the components, which needs pydensecrf2

movi_source: null   # folder of MOVi-F's TFRecords, or of exported videos, for results/movi_table.csv
movi_methods: [kmeans, ssc, lrr, lsr, lrtl]  # rows of results/movi_table.csv
movi_videos: 5      # not stated

movi:                       # Table 1, E.4; "not stated" marks what the paper leaves open
  every: 1
  components: 25
  width: 32                 # not stated: half the usual, "small"
  steps: 5000
  batch: 4                  # not stated: as few as a quad of the main experiments
  tracks: 8192              # not stated: enough for objects of 100 px
  rank: 5                   # not stated here: that of all other experiments
  learning_rate: 7.0e-4     # not stated: the papers' for the U-Net
  weight_decay: 1.0e-4      # not stated: as for the U-Net
  clusters: [2, 3, 4, 5, 6, 7, 8, 9, 10, 12, 14, 16, 18, 20, 22, 24]  # tried by every baseline;
                            # the best one of a video counts (an oracle)
  stride: 1                 # n trajectories take n x n matrices

feasibility:                # Fig. 3 and appendix D
  video: 4                  # not stated: here one whose objects are all in sight
  frame: 8
  tracks: 4096              # not stated
  rank: 5
  trials: 25
  logit: 4.0                # not stated. A large one, masks that are nearly hard, lets a split object
                            # have the lower loss
  noise: [0.0, 0.25, 0.5, 0.75, 1.0]    # eta
  temperature: [1.0, 1.5, 2.0, 3.0, 4.0]  # tau
  structure: [-3, -2, -1, 0, 1, 2, 3, 4]  # s

experiments: {}             # your own, beside those of workflow/papers/, e.g. what differs from lrtl:
                            # no_smoothness: {losses: {smoothness_weight: 0.0}}

tables:                     # experiments in results/{dataset}_table.csv, in this order
  davis: [proposals, probed, flow_only, with_proposals, with_proposals_probed, tracks_only, flow_and_tracks, lrtl]
  demo: [proposals, lrtl]
  segtrackv2: [proposals, probed, flow_only, lrtl]
  fbms59: [proposals, probed, flow_only, lrtl]
  davis17m: [proposals, layered, refined]
  ytvos18m: [proposals, layered, refined]
  sprites: [proposals, layered, refined]
  clips: [taught]

stills: [cub, duts, ecssd, omron]  # still images that tables try networks on

presets:
  paper: {seeds: [0, 1, 2], gpu: true}  # gpu: whether its jobs ask for one
  cpu:                      # two CPU cores
    seeds: [0]
    flow: {estimator: raft_refined, size: [240, 424], gaps: [-1, 1], updates: 12}
    tracks: {tracker: chained_flow, size: [240, 424], radius: 25}
    samples: &small         # tracks by chained flow end where a point is hidden
      quad_gaps: [1]
      flow_size: [64, 128]
      flow_centre: median
      track_count: 1024
      track_visibility: 0.7
      track_floor: 0.3
      neighbours: 0
    network: &narrow {network: unet, width: 16, input_size: [64, 128]}
    training:
      steps: 6000
      decay_steps: 6000     # to zero: short runs end on averaged, settled weights
      learning_rate: 7.0e-4 # of the papers' U-Net, as decay and clip
      weight_decay: 1.0e-4
      gradient_clip: 5.0
      warmup_steps: 100
      ema_warmup: 500
      ema_every: 1
      workers: 0
      precision: auto
    merge: &looks {affinity: proposals, steady: 5, outlines: appearance}

  fast: &fast               # minutes on two CPU cores; needs no weights. DIS blurs edges by 3 px, so
                            # that small frames are enlarged for it
    seeds: [0]
    flow: {estimator: dis, size: [270, 480], gaps: [-1, 1], updates: 1, precision: float32}
    tracks: {tracker: chained_flow, size: [270, 480], radius: 20, stride: 6}
    samples: {<<: *small, context: 10}
    network: *narrow
    training: &brief
      steps: 2000
      decay_steps: 2000
      learning_rate: 7.0e-4
      weight_decay: 1.0e-4
      gradient_clip: 5.0
      warmup_steps: 50
      ema_warmup: 100
      ema_every: 1
      workers: 0
      precision: auto
    merge: *looks

  short:                    # the tables of GWM within an hour on two CPU cores: to see all of it run
    <<: *fast
    flow: &quick {estimator: dis_fast, size: [240, 424], gaps: [-1, 1], updates: 1, precision: float32}
    samples: {<<: *small, flow_size: [64, 96], context: 10}
    network: {network: unet, width: 16, input_size: [64, 96]}
    training: {<<: *brief, steps: 400, decay_steps: 400}
    merge: {}               # masks as components have them

  instant:                  # of `lrtl segment`, which trains nothing on a clip
    <<: *fast
    flow: *quick
  raft:                     # the same on better flow
    <<: *fast
    flow: {estimator: raft_refined, size: [240, 424], gaps: [-1, 1], updates: 12, precision: float32}
  dino:                     # learns from the clips' flow alone, by a network that sees DINOv2's tokens
    <<: *fast
    network: {network: unet_dino, width: 16, input_size: [256, 512]}
  sam:                      # the same as instant, its masks drawn anew by Segment Anything
    <<: *fast
    flow: *quick
    merge: {steady: 5, outlines: sam_base}

datasets:                   # a data set states what differs from the preset, if anything does
  segtrackv2:
    training: {ema_power: 0.8}  # averaged over more steps, as published
  fbms59:                   # slow motion: trained on gaps of 3 and 6; tracks by chained flow need 1
    flow: {gaps: [-6, -3, -1, 1, 3, 6]}
    samples: {quad_gaps: [3, 6]}
  ytvos18m:                 # slow, too; scored on every fifth frame
    flow: {gaps: [-3, -1, 1, 3]}
    samples: {quad_gaps: [3]}
  demo:                     # small clips and a small network, the same at any preset
    <<: *fast
    flow: {<<: *quick, size: [180, 320]}
    tracks: {tracker: chained_flow, size: [180, 320], radius: 20, stride: 6}
    training: {<<: *brief, steps: 60, decay_steps: 60}
  sprites: *fast            # flow of it is estimated alike at any preset
  clips: {seeds: [0], merge: {proposed: 0.5, still: 0.3}}  # anybody's own
  movi_mini:                # a size for two CPU cores
    movi:
      every: 4
      width: 8
      batch: 1
      steps: 1500           # in place of 5000
      tracks: 2048
      learning_rate: 3.0e-3 # at 1.0e-3 large objects stay in the background's component so long
      clusters: [2, 3, 4, 5, 6, 7, 8, 10, 12]
      stride: 4
