# The settings of the paper's recipe and of GWM's ablations in docs/studies.md. They train on all
# frames, with the tracker long_flow and the flow of coarse.yaml.
# Pass this file to snakemake as --configfile.
preset: laptop
complete_stores: true
flow: {size: [320, 568], updates: 5}
tracks: {tracker: long_flow, windows: reflected}
samples: {excerpts: 0, flow_size: [80, 144]}
paper_merge: {affinity: dinov2_salience}
