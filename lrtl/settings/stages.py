"""What every stage can be told: each setting once, with its type, range, unit and meaning.

pydantic checks values by these classes; the flags of the command line and their help are made from
them, too. Values are in `workflow/defaults.yaml`. What has `None` for a default is a file that a
job is given, not a setting.
"""

from pathlib import Path
from typing import Annotated, Literal

from pydantic import Field, NonNegativeFloat, NonNegativeInt, PositiveFloat, PositiveInt
from pydantic.dataclasses import dataclass

from lrtl.settings.methods import AFFINITIES, ESTIMATORS, NETWORKS, OUTLINES, REFINEMENTS, TRACKERS
from lrtl.settings.rigid import FeasibilityConfig, MoviConfig
from lrtl.settings.types import STRICT, Components, OneOf, Precision, Share, Size, require

CLUSTERED = 16  # components at most whose 2^K groupings correlation clustering compares
RAFT_LEAST = 57  # px: eighths of 8 px or more, which its pyramid halves three times
RELEASED_REACH = 50  # frames either way that the released code tracks
OF_FLOW = ("flow_weight", "robust_flow_weight")  # the losses that read nothing else
MULTIPLES = {"maskformer": 32, "unet_dino": 64}  # px, of the sides of what networks see; others: 16


@dataclass(frozen=True, config=STRICT)
class FlowConfig:
    """Optical flow."""

    estimator: Annotated[str, OneOf(ESTIMATORS)]
    """What estimates flow."""
    size: Size
    """Height and width in px at which flow is estimated and stored."""
    gaps: Annotated[tuple[int, ...], Field(min_length=1)]
    """Frames from one frame to the other; negative ones look back."""
    updates: PositiveInt
    """Recurrent refinements of RAFT."""
    precision: Precision
    """Of RAFT's networks; correlations and flow stay in float32."""
    weights: Path | None = None
    """The estimator's published file, if it has one."""

    def __post_init__(self) -> None:
        least = RAFT_LEAST if ESTIMATORS[self.estimator].weights else 16
        expected = f"height and width of at least {least} px for {self.estimator}"
        require(min(self.size) >= least, "size", self.size, expected)
        distinct = 0 not in self.gaps and len(set(self.gaps)) == len(self.gaps)
        require(distinct, "gaps", self.gaps, "frame gaps that are distinct and not 0")


@dataclass(frozen=True, config=STRICT)
class TracksConfig:
    """Point tracks."""

    tracker: Annotated[str, OneOf(TRACKERS)]
    """What tracks points."""
    size: Size
    """Height and width in px of the frames a tracker looks at; those that follow flow have its."""
    radius: PositiveInt
    """Frames tracked either way from the query frame."""
    stride: PositiveInt
    """Px between query points."""
    queries: Literal["every_frame", "shared"]
    """From which points tracks begin: a grid of every frame, or where no track passes yet."""
    coverage: Annotated[float, Field(gt=0, le=1)]
    """Share of a frame's cells that shared tracks cover."""
    auxiliary: Literal["paper", "released", "none"]
    """Points tracked along near the query frame."""
    points_per_call: PositiveInt
    """Largest number of points tracked together."""
    precision: Precision
    """Of a tracker's passes."""
    weights: Path | None = None
    """The tracker's published file, if it has one."""


@dataclass(frozen=True, config=STRICT)
class SamplesConfig:
    """What a training looks at: quads of frames with their flow and tracks."""

    quads: PositiveInt
    """Quads of frames per step; four frames each."""
    quad_gaps: Annotated[tuple[PositiveInt, ...], Field(min_length=1)]
    """Frames between the two of a pair; a quad draws one, whose flow it has both ways."""
    quad_offset: PositiveInt
    """Frames between the pairs of a quad."""
    batches: Literal["independent", "shuffled", "frames"]
    """How a step's quads are drawn from all, or as many single frames in their place."""
    flip: Share
    """Probability of mirroring a quad."""
    flow_size: Size
    """Height and width in px at which the flow loss is evaluated."""
    flow_clip: PositiveFloat
    """Largest flow component, px of an 854 x 480 frame."""
    flow_centre: Literal["none", "median"]
    """Taken off a frame's flow before it is clipped."""
    track_count: PositiveInt
    """Tracks drawn per frame and step."""
    track_visibility: Share
    """Share of frames a track must be visible in."""
    track_floor: Share
    """Share of the window down to which visible tracks fill up a frame that is short of tracks."""
    track_least: PositiveInt
    """Tracks below which a frame is filled up, and without which it has no losses of tracks."""
    track_filter: PositiveInt
    """Length of the moving average along a track, frames, odd."""
    context: PositiveInt
    """Frames either way of the tracks in the loss."""
    boundary: Literal["paper", "released"]
    """Windows at a video's ends, reflected or shifted."""
    neighbours: Annotated[int, Field(ge=0, le=1)]
    """Frames either way whose queried tracks are used too."""
    augment: bool = False
    """Whether images are cropped, pasted together and recoloured; for targets without motion."""
    filter_in_window: bool = False
    """Whether the moving average stops at the window's ends, so that shorter tracks suffice."""
    flows_per_image: Annotated[int, Field(ge=1, le=2)] = 1
    """With 2, the flow loss is averaged with that of a second gap, as the authors' code allows."""

    def __post_init__(self) -> None:
        floor, share = self.track_floor, self.track_visibility
        require(floor <= share, "track_floor", floor, f"at most track_visibility, {share}")
        require(self.track_filter % 2 == 1, "track_filter", self.track_filter, "an odd number")

    def reach(self, track_use: str) -> int:
        """Frames either way of a frame in which tracks that are queried there are looked at.

        Those of the window, which at a video's ends may be shifted, of neighbours' windows and of
        the moving average, or those over which the released code (`track_use`) counts visibility.
        """
        window = self.context + max(self.neighbours, self.context * (self.boundary == "released"))
        return max(window + self.margin, RELEASED_REACH if track_use == "released" else 0)

    @property
    def margin(self) -> int:
        """Frames beyond each end of the window that the moving average reads."""
        return 0 if self.filter_in_window else self.track_filter // 2


@dataclass(frozen=True, config=STRICT)
class NetworkConfig:
    """The segmentation network."""

    network: Annotated[str, OneOf(NETWORKS)]
    """The architecture."""
    width: PositiveInt
    """Channels of the first level; a refiner of less than 64 begins with a draft."""
    components: Components
    """Segments predicted per frame, K."""
    input_size: Size
    """Height and width in px of the network's input."""
    resize: Literal["area", "released"]
    """How images are brought to that size."""
    decoder: Literal["paper", "released"]
    """How MaskFormer brings maps to the size of frames."""
    backbone_weights: Path | None = None
    """The published file that the network is built on, if there is one."""
    window: PositiveInt = 7
    """Frames whose masks a refiner corrects together; of `layered`, those of a training step."""
    exemplars: Annotated[int, Field(ge=3)] = 10
    """Good frames of an object that it knows."""
    background: PositiveInt = 4
    """Its queries for what is no object."""
    draws_by: Literal["maps", "shares", "places"] = "maps"
    """What it draws masks by: where the queries of objects look, which share of features is theirs,
    or, without queries, what is alike in the good frames."""
    judges_by: Literal["errors", "scores"] = "errors"
    """What it learns to say of masks: where they are wrong, or how good they are."""
    composes: bool = True
    """Whether its objects and background learn to make up features together, too (Eq. 7)."""

    def __post_init__(self) -> None:
        multiple = next((n for name, n in MULTIPLES.items() if self.network.startswith(name)), 16)
        fits = all(side % multiple == 0 for side in self.input_size)
        require(fits, "input_size", self.input_size, f"multiples of {multiple} px")


@dataclass(frozen=True, config=STRICT)
class LossConfig:
    """The weighted sum of losses."""

    flow_weight: NonNegativeFloat
    """Weight of the flow loss, 1/px^2."""
    trajectory_weight: NonNegativeFloat
    """Weight of the trajectory loss, 1/px."""
    smoothness_weight: NonNegativeFloat
    """Weight of the temporal smoothness loss, no unit."""
    reconstruction_weight: NonNegativeFloat
    """Weight of the truncated reconstruction's loss, 1/px^2."""
    perspective_weight: NonNegativeFloat
    """Weight of the perspective loss, 1/px^2."""
    track_flow_weight: NonNegativeFloat
    """Weight of the flow loss of the tracks' steps, 1/px^2."""
    robust_track_weight: NonNegativeFloat
    """Weight of the robust loss of tracks, no unit."""
    target_weight: NonNegativeFloat
    """Weight of the cross-entropy with another experiment's masks, no unit."""
    flow_loss: Literal["released", "paper", "gwm_paper"]
    """Whose flow loss: the released code's, the LRTL paper's or the GWM paper's."""
    flow_model: Literal["constant", "affine", "quadratic"]
    """Polynomials of a segment's flow, in the flow loss and tracks as flow."""
    over_components: Literal["mean", "sum"]
    """How losses of track matrices are put together over components."""
    smoothness: Literal["paper", "released"]
    """The temporal smoothness loss: the paper's, or with the slips of the released code."""
    smoothness_ramp: NonNegativeInt
    """Steps in which the smoothness loss's weight rises from a thousandth; 0 for none."""
    rank: PositiveInt
    """Singular values that are not penalised."""
    track_use: Literal["exact", "released"]
    """Where tracks read masks and what their visibility is a share of."""
    robust_flow_weight: NonNegativeFloat = 0.0
    """Weight of the robust loss of flow, no unit."""
    trust_inconsistent: Annotated[float, Field(gt=0, le=1)] = 1.0
    """What a pixel counts in that loss if its forward and backward flow disagree."""
    trust_interior: Annotated[float, Field(gt=0, le=1)] = 1.0
    """What a pixel counts in it if it is far from motion boundaries."""
    dropped_pairs: Annotated[float, Field(ge=0, lt=1)] = 0.0
    """Share of a step's pairs of frames that it leaves out, the worst explained."""
    target_confidence: Share = 0.0
    """Least |2 p - 1| of a target p that counts; above 0, targets that flicker do not either."""
    target_fade: NonNegativeInt = 0
    """Steps in which the weight of targets falls to nothing; 0 keeps it."""

    def __post_init__(self) -> None:
        weights = {key: value for key, value in vars(self).items() if key.endswith("_weight")}
        require(any(weights.values()), "loss weights", weights, "one above 0")

    @property
    def reads_flow(self) -> bool:
        """Whether a loss of flow has a weight."""
        return any(getattr(self, key) for key in OF_FLOW)

    @property
    def reads_tracks(self) -> bool:
        """Whether a loss of tracks has a weight: all but those of flow and targets are."""
        return any(
            value
            for key, value in vars(self).items()
            if key.endswith("_weight") and key not in (*OF_FLOW, "target_weight")
        )


@dataclass(frozen=True, config=STRICT)
class TrainConfig:
    """Optimisation: steps, learning rate and averaging."""

    steps: NonNegativeInt
    """Optimisation steps; 0 for a network that learns nothing."""
    learning_rate: PositiveFloat
    """Peak learning rate."""
    weight_decay: NonNegativeFloat
    """Decoupled weight decay; none on norms, biases and embeddings."""
    warmup_steps: NonNegativeInt
    """Steps of linear warm-up."""
    decay_steps: PositiveInt
    """Step at which the polynomial decay reaches zero."""
    decay_power: NonNegativeFloat
    """Exponent of the polynomial decay."""
    gradient_clip: PositiveFloat
    """Largest norm of the gradient."""
    ema_power: NonNegativeFloat
    """Exponent of the averaged weights' decay."""
    ema_warmup: NonNegativeInt
    """Steps during which the averaged weights are a copy."""
    ema_every: NonNegativeInt
    """Steps between updates of the averaged weights; 0 keeps the last weights."""
    precision: Literal["auto", "float32", "bfloat16"]  # float16 would need its gradients scaled
    """Of the network's passes; auto is bfloat16 where the machine is faster by it, else float32."""
    checkpoint_every: PositiveInt
    """Steps between resume checkpoints."""
    workers: NonNegativeInt
    """Processes that read batches ahead; 0 for none."""
    optimizer: Literal["adamw", "muon"] = "adamw"
    """Of matrices and kernels; norms, biases and embeddings always have AdamW."""

    def __post_init__(self) -> None:
        require(self.decay_steps >= self.steps, "decay_steps", self.decay_steps, "at least steps")


PACE = ("checkpoint_every", "workers")  # of these, what a training's result does not depend on


@dataclass(frozen=True, config=STRICT)
class MergeConfig:
    """Merging components to foreground and background."""

    affinity: Annotated[str, OneOf(AFFINITIES)]
    """What says which components go together, or are foreground."""
    affinity_floor: Annotated[float, Field(gt=0, lt=1)]
    """Smallest cosine between components' DINO keys, no unit."""
    grouping: Literal["correlation_clustering", "normalised_cut"]
    """How an affinity makes two groups."""
    decision: Literal["video", "frame"]
    """Whether a video or each of its frames is grouped."""
    refinement: Annotated[str, OneOf(REFINEMENTS)]
    """What corrects the foreground by the video's appearance, before its outlines are found."""
    outlines: Annotated[str, OneOf(OUTLINES)]
    """What says where the foreground ends."""
    steady: NonNegativeInt
    """Frames either way through which masks are averaged along the paths of pixels; 0: none."""
    proposed: Share
    """Weight of the proposals themselves in a foreground that they have chosen."""
    still: NonNegativeFloat
    """Px of an 854 x 480 frame that a foreground departs from the background's motion, at least."""
    parallax: Literal["kept", "background"] = "kept"
    """What becomes of regions that a still thing before a travelling camera would explain."""
    affinity_weights: Path | None = None
    """DINO's published file, if its keys are compared."""
    refinement_weights: Path | None = None
    """DINOv2's published file, if a probe refines the foreground."""
    outline_weights: Path | None = None
    """The published file of what draws outlines, if it has one."""
    proposals: Path | None = None
    """The components of a network that sees flow, if they are compared."""


@dataclass(frozen=True, config=STRICT)
class ObjectsConfig:
    """Foreground to objects whose ids last."""

    smallest: Annotated[float, Field(ge=0, lt=1)]
    """Least share of the frame that a region has, or less where a tenth of the largest is."""
    gap: PositiveInt
    """Frames an object may be hidden or missed."""
    overlap: Annotated[float, Field(gt=0, le=1)]
    """Least share, of the smaller, that a region and an object have in common."""
    shortest: PositiveInt
    """Frames in which an object has a region of its own."""
    touching: Literal["components", "crf"]
    """What parts objects that a network knows: its components, or a dense CRF on them."""


SECTIONS = {
    "flow": FlowConfig,
    "tracks": TracksConfig,
    "samples": SamplesConfig,
    "network": NetworkConfig,
    "losses": LossConfig,
    "training": TrainConfig,
    "merge": MergeConfig,
    "objects": ObjectsConfig,
    "movi": MoviConfig,
    "feasibility": FeasibilityConfig,
}
