# DAVIS with the coarser flow that `laptop` gives all other videos.
# Pass this file to snakemake as --configfile.
preset: laptop
flow: {size: [320, 568], updates: 5}
samples: {flow_size: [80, 144]}
