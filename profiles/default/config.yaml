# Snakemake reads this profile by itself. Options of the command line override it.
# How software is installed, as with --sdm conda, reruns nothing.
rerun-triggers: [mtime, params, input, code]
