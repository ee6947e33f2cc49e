"""The subcommands of `lrtl`, with all that the command line and the workflow know about each."""

from typing import Literal, NamedTuple

MEASURED = "measured on one core of an AMD EPYC"
Output = Literal[
    "download", "sequence", "frames", "flow", "tracks", "features", "run", "components", "masks",
    "objects", "prediction", "collection", "scores", "curve", "table", "other",
]  # fmt: skip


class Step(NamedTuple):
    """A subcommand that a rule calls. The defaults suit a quick job that writes a table."""

    function: str
    summary: str
    activity: str = "writing results"  # for a progress bar
    # For the cache: what it writes, and which inputs and sections of the settings count.
    output: Output = "other"
    learns_from: Literal["", "motion", "teachers", "synthetic scenes", "refined masks"] = ""
    reads_annotations: bool = True  # or else only the frames of a sequence
    sections: tuple[str, ...] = ()
    resumes: bool = False  # whether an interrupted job keeps its work
    # For plans: what its work is counted in, and the CPU seconds, MB and source of one such unit.
    # A cost that depends on the device, the frames' size or the flag `method` is in `costs.csv`.
    unit: Literal["job", "frame", "picture", "pair", "point", "batch", "step"] = "job"
    cost: tuple[float, float, str] | None = None
    method: str = "method"
    minutes: int = 0  # the shortest time limit; a job with a cost gets a multiple of its estimate
    gpu: bool = False  # whether it may ask for one
    # Whether a server saves the imports of its local jobs on a CPU. Training handles signals, and
    # has workers of its own, and `speed` measures its process.
    is_forked: bool = False
    copies_clips: bool = False  # whether it writes only the training clips of a video
    runs_any_network: bool = False  # whether only the run that it loads names its network
    lower: str = ""  # the setting that saves most memory

    @property
    def trains(self) -> bool:
        """Whether it writes a network."""
        return self.output == "run"

    @property
    def trains_segmenter(self) -> bool:
        """Whether it trains a network on the videos of a dataset, from the first step on."""
        return self.learns_from in ("motion", "teachers")

    @property
    def self_trains(self) -> bool:
        """Whether it trains on the masks of teachers."""
        return self.learns_from == "teachers"

    @property
    def writes_store(self) -> bool:
        """Whether it writes a store that experiments share."""
        return self.output in ("flow", "tracks", "features")

    @property
    def is_expensive(self) -> bool:
        """Whether an output that it replaces is kept."""
        return self.writes_store or self.trains

    @property
    def describes_itself(self) -> bool:
        """Whether its output states the settings that made it."""
        return self.output == "sequence" or self.is_expensive

    @property
    def writes_frames(self) -> bool:
        """Whether its output is a prepared sequence, or a part of one."""
        return self.output in ("sequence", "frames")

    @property
    def is_source(self) -> bool:
        """Whether it is expected to give the same data again."""
        return self.output in ("download", "sequence")

    @property
    def has_record(self) -> bool:
        """Whether the cache judges its output. A download is checked by its own checksum."""
        return self.output != "download"


# The subcommands for users. Their summaries stand here, so that listing them imports none.
USER_COMMANDS = {
    "segment": (
        "lrtl.commands.segment:segment_clips",
        "Segment the moving objects in your videos.",
    ),
    "predict": ("lrtl.commands.predict:predict_paths", "Mark what can move in photos or videos."),
    "track": ("lrtl.commands.track:track_clip", "Track points through a video."),
    "show": ("lrtl.commands.show:show", "Render any output file as a picture."),
    "repair": ("lrtl.commands.repair:repair", "Repair object ids: swap, join or remove."),
    "export": ("lrtl.commands.export:export", "Export to CSV, DeepLabCut, COCO and more."),
    "plan": ("lrtl.commands.plan:plan", "Estimate the time and memory of a target."),
    "init": ("lrtl.commands.init:init", "Create a project folder for the workflow."),
    "convert": ("lrtl.commands.convert:convert", "Import a checkpoint of the papers' authors."),
    "score": ("lrtl.evaluate.score:score_masks", "Score masks against ground truth (J and F)."),
    "verify": ("lrtl.commands.verify:verify_products", "Check outputs against their checksums."),
}
# The steps of the workflow, in the order of a plan.
STEPS = {
    "fetch": Step(
        "lrtl.commands.fetch:fetch",
        "Download a dataset archive or pretrained weights.",
        activity="downloading",
        output="download",
        resumes=True,
        method="name",
        minutes=720,
    ),
    "prepare": Step(
        "lrtl.datasets.registry:prepare",
        "Unpack the frames and ground truth of a sequence.",
        activity="reading frames",
        output="sequence",
        unit="frame",
        is_forked=True,
    ),
    "annotated-frames": Step(
        "lrtl.datasets.sparse:write_annotated_frames",
        "Copy the annotated frames of a sequence.",
        output="frames",
        cost=(0.3, 1, "assumed to equal the start of prepare"),
        is_forked=True,
    ),
    "condense": Step(
        "lrtl.activity.condensing:condense",
        "Write only the training clips of a long video.",
        activity="reading frames",
        output="frames",
        copies_clips=True,
        unit="frame",
    ),
    "corrected-frames": Step(
        "lrtl.datasets.recording:write_corrected_frames",
        "Write the corrected frames of a long video.",
        activity="reading frames",
        output="frames",
        unit="frame",
        cost=(0.0001, 0, "assumed for a video in which seeking works"),
    ),
    "teaching-frames": Step(
        "lrtl.activity.teaching:write_teaching_frames",
        "Copy the frames that the teachers of self-training segment.",
        activity="reading frames",
        output="frames",
        copies_clips=True,
        reads_annotations=False,
        unit="frame",
        minutes=60,
        is_forked=True,
    ),
    "excerpts": Step(
        "lrtl.activity.excerpts:write_excerpts",
        "Choose the excerpts of a sequence.",
        activity="choosing excerpts",
        reads_annotations=False,
        unit="frame",
        minutes=60,
        is_forked=True,
    ),
    "flow": Step(
        "lrtl.motion.flow:estimate_flow",
        "Estimate the optical flow of a sequence.",
        activity="estimating motion",
        output="flow",
        reads_annotations=False,
        sections=("flow",),
        resumes=True,
        unit="pair",
        method="estimator",
        gpu=True,
        lower="flow.size",
        is_forked=True,
    ),
    "tracks": Step(
        "lrtl.motion.tracks:track_sequence",
        "Track a grid of points through a sequence.",
        activity="tracking points",
        output="tracks",
        reads_annotations=False,
        sections=("tracks",),
        resumes=True,
        unit="point",
        method="tracker",
        gpu=True,
        lower="tracks.points_per_call",
        is_forked=True,
    ),
    "features": Step(
        "lrtl.models.feature_store:write_features",
        "Compute the DINOv2 features of a sequence.",
        activity="encoding frames",
        output="features",
        reads_annotations=False,
        resumes=True,
        unit="picture",
        minutes=120,
        gpu=True,
        is_forked=True,
    ),
    "train": Step(
        "lrtl.train.segmenter:train_segmenter",
        "Train a segmenter on flow and tracks.",
        activity="training",
        output="run",
        learns_from="motion",
        reads_annotations=False,
        sections=("samples", "network", "losses", "training"),
        resumes=True,
        unit="batch",
        method="network",
        gpu=True,
        lower="samples.quads or network.input_size",
    ),
    "self-train": Step(
        "lrtl.train.self_training:self_train",
        "Train a segmenter on the masks of teachers.",
        activity="training",
        output="run",
        learns_from="teachers",
        reads_annotations=False,
        sections=("samples", "network", "losses", "training", "self_training"),
        resumes=True,
        unit="batch",
        method="network",
        gpu=True,
        lower="samples.quads or network.input_size",
    ),
    "train-synthetic": Step(
        "lrtl.train.synthetic:train_synthetic",
        "Pretrain a network on synthetic videos.",
        activity="pretraining",
        output="run",
        learns_from="synthetic scenes",
        reads_annotations=False,
        sections=("network", "training"),
        resumes=True,
        unit="step",
        method="network",
        gpu=True,
    ),
    "adapt": Step(
        "lrtl.refinement.adaptation:adapt_network",
        "Fine-tune a pretrained network on pseudo-labels.",
        activity="training",
        output="run",
        learns_from="refined masks",
        reads_annotations=False,
        sections=("training",),
        resumes=True,
        unit="step",
        gpu=True,
    ),
    "components": Step(
        "lrtl.commands.components:write_components",
        "Predict the soft components of a sequence.",
        activity="segmenting",
        output="components",
        runs_any_network=True,
        reads_annotations=False,
        resumes=True,
        unit="frame",
        method="backbone_weights",
        gpu=True,
        lower="network.input_size",
        is_forked=True,
    ),
    "merge": Step(
        "lrtl.inference.sequences:write_foreground",
        "Merge components into masks and post-process them.",
        activity="drawing masks",
        output="masks",
        reads_annotations=False,
        sections=("merge",),
        unit="frame",
        method="affinity",
        gpu=True,
        is_forked=True,
    ),
    "predict-video": Step(
        "lrtl.commands.collection:predict_video",
        "Apply a network to one video of a collection.",
        activity="segmenting",
        output="prediction",
        resumes=True,
        unit="frame",
        gpu=True,
        is_forked=True,
    ),
    "collect": Step(
        "lrtl.clips.collection:collect",
        "Join the videos of a collection in a viewer and a table.",
        output="collection",
        cost=(3, 0, "assumed to equal table"),
        minutes=60,
    ),
    "foreground": Step(
        "lrtl.masks.shares:write_shares",
        "Record which components of a run are foreground.",
        unit="frame",
        minutes=30,
        is_forked=True,
    ),
    "objects": Step(
        "lrtl.inference.objects:write_objects",
        "Link the masks of a sequence into objects.",
        activity="linking objects",
        output="objects",
        reads_annotations=False,
        sections=("objects",),
        unit="frame",
        minutes=30,
        is_forked=True,
    ),
    "speed": Step(
        "lrtl.evaluate.speed:measure_speed",
        "Measure the frames per second of a network.",
        runs_any_network=True,
        reads_annotations=False,
        cost=(30, 0, "measured on one core of an AMD EPYC at preset=cpu"),
        minutes=20,
        gpu=True,
    ),
    "score": Step(
        *USER_COMMANDS["score"], output="scores", unit="frame", minutes=30, is_forked=True
    ),
    "score-snapshots": Step(
        "lrtl.evaluate.learning:score_snapshots",
        "Score the snapshots of a run for its learning curve.",
        output="curve",
        unit="frame",
        minutes=180,
        gpu=True,
    ),
    "score-objects": Step(
        "lrtl.evaluate.objects:score_objects",
        "Score each object with J and F.",
        unit="frame",
        minutes=60,
        is_forked=True,
    ),
    "score-selection": Step(
        "lrtl.evaluate.selection:score_selection",
        "Score the choice of exemplar frames.",
        unit="frame",
        minutes=60,
        gpu=True,
    ),
    "objects-table": Step(
        "lrtl.evaluate.objects:write_objects_table",
        "Average the scores of objects into a table.",
        cost=(3, 0, MEASURED),
    ),
    "stills": Step(
        "lrtl.evaluate.stills:score_stills",
        "Score a network on a benchmark of still images.",
        cost=(60, 0, MEASURED),
        minutes=240,
        gpu=True,
    ),
    "stills-table": Step(
        "lrtl.evaluate.stills:write_stills_table",
        "Average the scores of still images into a table.",
        cost=(3, 0, MEASURED),
    ),
    "diagnose": Step(
        "lrtl.evaluate.diagnosis:diagnose",
        "Find out why a network fails on a sequence.",
        cost=(6, 1, MEASURED),
        minutes=60,
        is_forked=True,
    ),
    "table": Step(
        "lrtl.evaluate.tables:write_tables",
        "Average scores into the table of a dataset.",
        output="table",
        cost=(3, 0, MEASURED),
    ),
    "paper-table": Step(
        "lrtl.evaluate.papers:write_paper_table",
        "Write a paper's table beside its reported results.",
        cost=(3, 0, MEASURED),
    ),
    "paper-page": Step(
        "lrtl.evaluate.paper_page:write_paper_page",
        "Gather a paper's tables and figures on one page.",
        cost=(3, 5, MEASURED),
    ),
    "speed-table": Step(
        "lrtl.evaluate.speed:write_speed_table",
        "Collect frames per second into a table.",
        cost=(3, 0, MEASURED),
    ),
    "diagnosis-table": Step(
        "lrtl.evaluate.failures:write_diagnosis_table",
        "Collect the diagnoses of sequences into a table.",
        cost=(3, 0, MEASURED),
    ),
    "pictures": Step(
        "lrtl.figures.segments:write_pictures",
        "Render the overlay and contact sheet of a sequence.",
        unit="frame",
        is_forked=True,
    ),
    "comparison": Step(
        "lrtl.figures.segments:compare",
        "Render the masks of several runs side by side.",
        cost=(5, 1, MEASURED),
    ),
    "refinement-sheet": Step(
        "lrtl.evaluate.refinement:write_refinement_sheet",
        "Render the stages of mask refinement.",
        gpu=True,
    ),
    "motion-sheet": Step(
        "lrtl.figures.motion:write_motion_sheet",
        "Render the flow and tracks of a sequence.",
        cost=(5, 1, MEASURED),
        is_forked=True,
    ),
    "exact-video": Step(
        "lrtl.exact.movi:write_exact_video",
        "Read or render a video with ground-truth tracks.",
        minutes=30,
        is_forked=True,
    ),
    "exact-segment": Step(
        "lrtl.exact.segmentation:segment_video",
        "Segment a video from its ground-truth tracks.",
        sections=("movi",),
        gpu=True,
        is_forked=True,
    ),
    "exact-table": Step(
        "lrtl.exact.table:write_exact_table",
        "Score the outputs of exact-segment in a table.",
        cost=(20, 0, "assumed, not measured"),
        minutes=60,
    ),
    "feasibility": Step(
        "lrtl.exact.feasibility:write_feasibility",
        "Plot the trajectory loss of corrupted masks.",
        sections=("feasibility",),
        minutes=60,
    ),
    "show": Step(*USER_COMMANDS["show"], cost=(4, 0, MEASURED)),
    "convert": Step(*USER_COMMANDS["convert"], cost=(10, 64, "assumed, not measured")),
}
RULES = {name: step.function for name, step in STEPS.items() if name not in USER_COMMANDS}
FUNCTIONS = {name: function for name, (function, _) in USER_COMMANDS.items()} | RULES


def step_of(subcommand: str) -> Step:
    """Look up a subcommand. One that a user's rule calls may have only the defaults."""
    return STEPS.get(subcommand) or Step("", "")
