# Your settings. State only what differs: workflow/defaults.yaml of lrtl lies under this file, and
# lists every key. `snakemake --config KEY=VALUE` overrides a top-level key for one call.

# The scale of a run: paper (as published), gpu (one GPU for a day) or laptop (needs no GPU).
preset: paper

# A folder or URL that holds archives and weights under their published names. It is searched first.
mirror: null

# The sequences to use, for example [dog, goat]. null uses all of them.
sequences: null

# The seeds to train with, for example [0, 1, 2]. null uses those of the preset.
seeds: null

# The number of jobs that share the flow, and the tracks, of one sequence.
split: 1

objects:
  # Regions smaller than this fraction of the frame are not objects.
  smallest: 0.002
  # Objects that appear in fewer frames are merged into another object or dropped.
  shortest: 8

# A folder of videos, or one with JPEGImages/SEQUENCE/, is a dataset. Annotations/SEQUENCE/ is
# optional. This one gets the targets mine_network, mine_predicted and results/mine_table.csv:
#
# datasets:
#   mine: {folder: /data/my-videos}

# An experiment of your own states how it differs from `lrtl`, and becomes a row of a table:
#
# experiments:
#   no_smoothness: {losses: {smoothness_weight: 0.0}}
# tables:
#   davis: [no_smoothness, lrtl]
