# DAVIS with the coarser inputs that `laptop` gives all other videos, in half the time.
# Pass this file to snakemake as --configfile.
preset: laptop
flow: {size: [320, 568], updates: 5}
samples: {flow_size: [80, 144]}
network: {inference_scale: 1.5}
