# The settings of the studies of the papers in docs/studies.md. They train on all frames, with the
# tracker long_flow. Pass this file to snakemake as --configfile.
preset: laptop
complete_stores: true
tracks: {tracker: long_flow, windows: reflected}
samples: {excerpts: 0}
paper_merge: {affinity: dinov2_salience}
