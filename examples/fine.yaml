# DAVIS with more patches in inference, which adds a sixth to the table's time.
# Pass this file to snakemake as --configfile.
preset: laptop
network: {inference_scale: 2.0}
