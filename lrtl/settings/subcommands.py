"""The subcommands of `lrtl` and their functions, for the command line and the workflow's cache."""

from lrtl.compat.commands import HIDDEN_SUBCOMMANDS

# The subcommands for users. Their summaries stand here, so that listing them imports none.
USER_COMMANDS = {
    "segment": (
        "lrtl.commands.segment:segment_clips",
        "Segment the moving objects in your videos.",
    ),
    "predict": ("lrtl.commands.predict:predict_paths", "Mark what can move in photos or videos."),
    "track": ("lrtl.commands.track:track_clip", "Track points through a video."),
    "show": ("lrtl.commands.show:show", "Render any output file as a picture."),
    "export": ("lrtl.commands.export:export", "Export masks to COCO, YOLO and more."),
    "plan": ("lrtl.commands.plan:plan", "Estimate the time and memory of a target."),
    "init": ("lrtl.commands.init:init", "Create a project folder for the workflow."),
    "convert": ("lrtl.commands.convert:convert", "Import a checkpoint of the papers' authors."),
    "score": ("lrtl.evaluate.score:score_masks", "Score masks against ground truth (J and F)."),
    "verify": ("lrtl.files.verify:verify_products", "Check output files against their checksums."),
}
PEOPLE = USER_COMMANDS  # its name up to version 0.4.0
# The steps that only Snakemake calls.
RULES = {
    "fetch": "lrtl.commands.fetch:fetch",
    "prepare": "lrtl.datasets.registry:prepare",
    "annotated-frames": "lrtl.datasets.sparse:write_annotated_frames",
    "condense": "lrtl.activity.condensing:condense",
    "corrected-frames": "lrtl.datasets.recording:write_corrected_frames",
    "teaching-frames": "lrtl.activity.teaching:write_teaching_frames",
    "excerpts": "lrtl.activity.excerpts:write_excerpts",
    "flow": "lrtl.motion.flow:estimate_flow",
    "tracks": "lrtl.motion.tracks:track_sequence",
    "features": "lrtl.models.feature_store:write_features",
    "train": "lrtl.train.segmenter:train_segmenter",
    "self-train": "lrtl.train.self_training:self_train",
    "train-synthetic": "lrtl.train.synthetic:train_synthetic",
    "adapt": "lrtl.refinement.adaptation:adapt_network",
    "components": "lrtl.commands.components:write_components",
    "merge": "lrtl.inference.sequences:write_foreground",
    "predict-video": "lrtl.commands.collection:predict_video",
    "collect": "lrtl.clips.collection:collect",
    "foreground": "lrtl.masks.shares:write_shares",
    "objects": "lrtl.inference.objects:write_objects",
    "speed": "lrtl.evaluate.speed:measure_speed",
    "score-snapshots": "lrtl.evaluate.learning:score_snapshots",
    "score-objects": "lrtl.evaluate.objects:score_objects",
    "score-selection": "lrtl.evaluate.selection:score_selection",
    "objects-table": "lrtl.evaluate.objects:write_objects_table",
    "stills": "lrtl.evaluate.stills:score_stills",
    "stills-table": "lrtl.evaluate.stills:write_stills_table",
    "landscape": "lrtl.evaluate.partitions:write_landscape",
    "table": "lrtl.evaluate.tables:write_tables",
    "paper-table": "lrtl.evaluate.papers:write_paper_table",
    "speed-table": "lrtl.evaluate.speed:write_speed_table",
    "landscape-table": "lrtl.evaluate.tables:write_landscape_table",
    "pictures": "lrtl.figures.segments:write_pictures",
    "comparison": "lrtl.figures.segments:compare",
    "refinement-sheet": "lrtl.evaluate.refinement:write_refinement_sheet",
    "motion-sheet": "lrtl.figures.motion:write_motion_sheet",
    "exact-video": "lrtl.exact.movi:write_exact_video",
    "exact-segment": "lrtl.exact.segmentation:segment_video",
    "exact-table": "lrtl.exact.table:write_exact_table",
    "feasibility": "lrtl.exact.feasibility:write_feasibility",
}
FUNCTIONS = (
    {name: function for name, (function, _) in USER_COMMANDS.items()} | RULES | HIDDEN_SUBCOMMANDS
)
