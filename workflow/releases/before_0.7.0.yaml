# The defaults that version 0.7.0 replaced. lrtl/settings/releases.py describes these files.

settings:
  network: {decoder: paper}
  presets:
    paper: {tracks: {windows: null}}
    gpu: {tracks: {windows: null}}
    laptop: {tracks: {tracker: long_flow, windows: null}, samples: {excerpts: null}}
    lrtl: {samples: {excerpts: null}}
  experiments:
    gwm_unet: &decayed {presets: {laptop: null}}
    gwm_swin: *decayed
    gwm_moby: *decayed
    gwm_scratch: *decayed
    gwm_resnet: *decayed

faults:
  - setting: network.decoder
    value: paper
    text: MaskFormer's masks are up to two pixels off its DINO features.
  - setting: tracks.windows
    value: reflected
    text: Tracks are reflected at a video's ends, whereas LRTL's authors shift their windows.
