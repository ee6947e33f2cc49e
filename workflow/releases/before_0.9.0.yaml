# The defaults that version 0.9.0 replaced. lrtl/settings/releases.py describes these files.

settings:
  experiments:
    tracks_only: {presets: null}

faults:
  - setting: samples.track_count
    value: 1024
    text: With 1,024 tracks per frame, tracks_only learns poor masks on most seeds.
