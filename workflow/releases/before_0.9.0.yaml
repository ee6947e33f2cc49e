# The defaults that version 0.9.0 replaced. lrtl/settings/releases.py describes these files.

settings:
  repeated_frames: keep
  experiments:
    tracks_only: {presets: null}

at_preset:
  laptop:
    tables:
      davis: [
        proposals, probed, flow_only, with_proposals, with_proposals_probed, tracks_only,
        flow_and_tracks, lrtl, lrtl_second_look, lrtl_rescaled,
      ]
      segtrackv2: [proposals, probed, flow_only, lrtl]
      fbms59: [proposals, probed, flow_only, lrtl]
      davis17m: [proposals, layered, refined, lrtl, segment, segment_refined, segment_ar]
      ytvos18m: [proposals, layered, refined]

faults:
  - setting: samples.track_count
    value: 1024
    text: With 1,024 tracks per frame, tracks_only learns poor masks on most seeds.
