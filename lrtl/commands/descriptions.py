"""The texts of `lrtl --help`. They stand here so that listing the subcommands imports none."""

OVERVIEW = """Segment moving objects in videos, without labels.

- Masks now: `lrtl segment clip.mp4 -o out/`, then open `out/index.html`.
- Better masks: add `--refine`.
- A network for new footage: `lrtl init project`, which prints the next steps.
- The paper's experiment: `snakemake --cores 8 results/davis_table.csv`.

`lrtl SUBCOMMAND --help` describes a subcommand and its flags. `lrtl --help-all` also lists the
steps that Snakemake calls.
"""

WORKFLOW_STEPS = {
    "fetch": "Download a dataset archive or pretrained weights.",
    "prepare": "Unpack the frames and ground truth of a sequence.",
    "annotated-frames": "Copy the annotated frames of a sequence.",
    "condense": "Write only the training clips of a long video.",
    "corrected-frames": "Write the corrected frames of a long video.",
    "teaching-frames": "Copy the frames that the teachers of self-training segment.",
    "excerpts": "Choose the excerpts of a sequence.",
    "flow": "Estimate the optical flow of a sequence.",
    "tracks": "Track a grid of points through a sequence.",
    "features": "Compute the DINOv2 features of a sequence.",
    "train": "Train a segmenter on flow and tracks.",
    "self-train": "Train a segmenter on the masks of teachers.",
    "train-synthetic": "Pretrain a network on synthetic videos.",
    "adapt": "Fine-tune a pretrained network on pseudo-labels.",
    "components": "Predict the soft components of a sequence.",
    "merge": "Merge components into masks and post-process them.",
    "predict-video": "Apply a network to one video of a collection.",
    "collect": "Join the videos of a collection in a viewer and a table.",
    "foreground": "Record which components of a run are foreground.",
    "objects": "Link the masks of a sequence into objects.",
    "speed": "Measure the frames per second of a network.",
    "score-snapshots": "Score the snapshots of a run for its learning curve.",
    "score-objects": "Score each object with J and F.",
    "score-selection": "Score the choice of exemplar frames.",
    "objects-table": "Average the scores of objects into a table.",
    "stills": "Score a network on a benchmark of still images.",
    "stills-table": "Average the scores of still images into a table.",
    "landscape": "Compare the trajectory loss of several partitions.",
    "table": "Average scores into the table of a dataset.",
    "paper-table": "Write a paper's table beside its reported results.",
    "speed-table": "Collect frames per second into a table.",
    "landscape-table": "Average the losses of partitions into a table.",
    "pictures": "Render the overlay and contact sheet of a sequence.",
    "comparison": "Render the masks of several runs side by side.",
    "refinement-sheet": "Render the stages of mask refinement.",
    "motion-sheet": "Render the flow and tracks of a sequence.",
    "exact-video": "Read or render a video with ground-truth tracks.",
    "exact-segment": "Segment a video from its ground-truth tracks.",
    "exact-table": "Score the outputs of exact-segment in a table.",
    "feasibility": "Plot the trajectory loss of corrupted masks.",
}
