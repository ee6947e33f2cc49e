"""What every stage can be told: each setting once, with its type, range, unit and meaning.

pydantic checks values by these classes; the flags of the command line and their help are made from
them, too. Values are in `workflow/defaults.yaml`. What has `None` for a default is a file that a
job is given, not a setting.
"""

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import Field, NonNegativeFloat, NonNegativeInt, PositiveFloat, PositiveInt
from pydantic.dataclasses import dataclass

from lrtl.settings.custom import NO_OPTIONS, is_custom
from lrtl.settings.methods import (
    AFFINITIES,
    ESTIMATORS,
    NETWORKS,
    OUTLINES,
    REFINEMENTS,
    TRACKERS,
    TRACKING,
    network_entry,
    network_in,
)
from lrtl.settings.rigid import FeasibilityConfig, MoviConfig
from lrtl.settings.types import (
    STRICT,
    Components,
    OneOf,
    OneOfOrCustom,
    Options,
    Precision,
    Share,
    Size,
    require,
)

CLUSTERED = 16  # components at most whose 2^K groupings correlation clustering compares
RAFT_LEAST = 57  # px: eighths of 8 px or more, which its pyramid halves three times
MAX_OVERHANG = 5  # frames; half of the authors' moving average, which stops at a video's ends
RELEASED_REACH = 50  # frames either way that the released code tracks
PATCH, CELL = 14, 8  # px of a token's side, in the input of DINOv2 and in that of its decoder
UPDATED_PATCHES = 256  # in a frame with fewer, encoding only some of them saves little

EncodedFraction = Annotated[float, Field(ge=0.01, le=1)]


@dataclass(frozen=True, config=STRICT)
class FlowConfig:
    """Optical flow."""

    estimator: Annotated[str, OneOf(ESTIMATORS)]
    """The optical flow estimator."""
    size: Size
    """Height and width in px at which flow is estimated and stored."""
    gaps: Annotated[tuple[int, ...], Field(min_length=1)]
    """Frame gaps at which flow is estimated; negative gaps give backward flow."""
    updates: PositiveInt
    """Number of RAFT's recurrent updates."""
    precision: Literal[Precision, "auto"]
    """Precision of RAFT's products. Flow is float32.

    float16 is used on a GPU with tensor cores if a sample agrees with float32, and else float32.
    auto is float16 on a GPU. On a CPU, it is bfloat16 where that is faster.
    """
    weights: Path | None = None
    """The estimator's pretrained weights, if it has any."""
    davis_frames: Literal["480p", "1080p"] = "480p"
    """With 1080p, flow is estimated on those frames of DAVIS, and reduced to `size`.

    The workflow applies this only to raft_large, the papers' estimator.
    """

    def __post_init__(self) -> None:
        least = RAFT_LEAST if ESTIMATORS[self.estimator].weights else 16
        expected = f"height and width of at least {least} px for {self.estimator}"
        require(min(self.size) >= least, "size", self.size, expected)
        distinct = 0 not in self.gaps and len(set(self.gaps)) == len(self.gaps)
        require(distinct, "gaps", self.gaps, "frame gaps that are distinct and not 0")


@dataclass(frozen=True, config=STRICT)
class TracksConfig:
    """Point tracks."""

    tracker: Annotated[str, OneOfOrCustom(TRACKERS)]
    """The point tracker."""
    size: Size
    """Height and width in px of the tracker's input. Trackers that follow flow use its size."""
    radius: PositiveInt
    """Frames tracked in each direction from the query frame."""
    stride: PositiveInt
    """Spacing of the query grid in px."""
    queries: Literal["every_frame", "shared"]
    """Where tracks start: on a grid in every frame, or only where no track passes yet."""
    coverage: Annotated[float, Field(gt=0, le=1)]
    """Fraction of a frame's grid cells that shared tracks cover."""
    auxiliary: Literal["paper", "released", "none"]
    """Auxiliary grids that CoTracker tracks from frames near the query frame."""
    points_per_call: PositiveInt
    """Largest number of points tracked together."""
    precision: Precision
    """Precision of a learned tracker's products.

    float16 is used on a GPU with tensor cores if a sample agrees with float32, and else float32.
    """
    weights: Path | None = None
    """The tracker's pretrained weights, if it has any."""
    sequence: Path | None = None
    """The prepared sequence, if the tracker reads frames beside flow."""
    features: Path | None = None
    """The sequence's feature store, if the tracker finds lost points by features."""
    windows: Literal["reflected", "shifted"] = "reflected"
    """With shifted, points near a video's ends are tracked further inwards."""
    tracker_options: Options = NO_OPTIONS
    """Keyword arguments of your own tracker."""

    def __post_init__(self) -> None:
        _check_options("tracker_options", self.tracker_options, self.tracker)


def _check_options(key: str, options: str, method: str) -> None:
    expected = f"none, because only your own code takes options, and not {method}"
    require(options == NO_OPTIONS or is_custom(method), key, options, expected)


def reach_from_end(radius: int, windows: str) -> int:
    """Count the frames through which the points of a video's first or last frame are tracked.

    A radius includes frames for the moving average, and a shifted window needs them on one side.

    >>> reach_from_end(25, "reflected"), reach_from_end(25, "shifted")
    (25, 45)
    """
    return 2 * radius - min(radius // 5, MAX_OVERHANG) if windows == "shifted" else radius


@dataclass(frozen=True, config=STRICT)
class SamplesConfig:
    """Training samples: quads of frames with their flow and tracks."""

    quads: PositiveInt
    """Quads of frames per step; four frames each."""
    quad_gaps: Annotated[tuple[PositiveInt, ...], Field(min_length=1)]
    """Gaps between the two frames of a pair. Each quad samples one of them."""
    quad_offset: PositiveInt
    """Frames between the pairs of a quad."""
    batches: Literal["independent", "shuffled", "frames"]
    """How a step samples: independent quads, shuffled epochs of quads, or single frames."""
    flip: Share
    """Probability of mirroring a quad."""
    flow_size: Size
    """Height and width in px at which the flow loss is evaluated."""
    flow_clip: PositiveFloat
    """Flow is clipped to this many px of an 854 x 480 frame."""
    flow_centre: Literal["none", "median"]
    """What is subtracted from a frame's flow before it is clipped."""
    track_count: PositiveInt
    """Tracks sampled per frame and step."""
    track_visibility: Share
    """Fraction of the window in which a track must be visible."""
    track_floor: Share
    """Lower visibility that is accepted where a frame has fewer than track_least tracks."""
    track_least: PositiveInt
    """Minimum number of tracks. A frame with fewer has no track losses."""
    track_filter: PositiveInt
    """Length in frames of the moving average along a track; an odd number."""
    context: PositiveInt
    """Frames in each direction that the track losses use, f."""
    boundary: Literal["paper", "released", "auto"]
    """Whether windows are reflected (paper) or shifted (released) at the ends of a video.

    auto shifts them if tracks.windows is shifted, and those tracks are long enough.
    """
    neighbours: Annotated[int, Field(ge=0, le=1)]
    """With 1, tracks queried in the two adjacent frames are used too."""
    augment: bool = False
    """Whether to crop, paste and recolour images; only for pseudo-labels without motion.

    A network on stored features keeps its frames and their motion, and gets extra views instead.
    """
    filter_in_window: bool = False
    """Whether the moving average stops at the window's ends, so that shorter tracks suffice."""
    flows_per_image: Annotated[int, Field(ge=1, le=2)] = 1
    """With 2, the flow loss is averaged with that of a second gap, as the authors' code allows."""
    window_survival: Share = 0.0
    """Above 0, a frame's window ends where fewer than this fraction of its tracks are visible.

    This and window_sides are ignored if losses.smoothness or losses.track_use is released.
    """
    window_sides: Literal["both", "one"] = "both"
    """With one, each sample uses only the past or only the future of its frame."""
    moving_share: Annotated[float, Field(ge=0, lt=1)] = 0.0
    """Fraction of the tracks sampled in proportion to their speed relative to the camera."""
    excerpts: NonNegativeInt = 0
    """Above 0, training reads this many quads of each video, in place of all frames.

    A video whose motion is brief gets fewer. The workflow then computes features, flow and
    tracks only there. It ignores this setting for the pseudo-labels of a single experiment,
    trackers that follow stored flow, and built-in networks without stored features.
    Self-training has `self_training.clips` instead.
    """

    def __post_init__(self) -> None:
        floor, share = self.track_floor, self.track_visibility
        require(floor <= share, "track_floor", floor, f"at most track_visibility, {share}")
        require(self.track_filter % 2 == 1, "track_filter", self.track_filter, "an odd number")

    def reach(self, track_use: str) -> int:
        """Frames either way of a frame in which tracks that are queried there are looked at.

        Those of the window, of neighbours' windows and of the moving average, or those over which
        the released code (`track_use`) counts visibility.
        """
        window = self.context + self.neighbours
        return max(window + self.margin, RELEASED_REACH if track_use == "released" else 0)

    @property
    def shifted_reach(self) -> int:
        """Frames after a video's first that its shifted window and the moving average read."""
        return 2 * self.context + self.margin

    @property
    def fits_window(self) -> bool:
        """Whether each sample has a window of its own length."""
        return bool(self.window_survival) or self.window_sides == "one"

    @property
    def margin(self) -> int:
        """Frames beyond each end of the window that the moving average reads."""
        return 0 if self.filter_in_window else self.track_filter // 2


def choose_decoder(network: str, decoder: str) -> str:
    """Resolve `auto`. DINO's maps lack a row and a column, which only `released` pads."""
    if decoder != "auto":
        return decoder
    return "released" if network == "maskformer_dino" else "paper"


@dataclass(frozen=True, config=STRICT)
class NetworkConfig:
    """The segmentation network."""

    network: Annotated[str, OneOfOrCustom(NETWORKS)]
    """The architecture."""
    width: PositiveInt
    """Channels of the first level. A refiner narrower than 64 has a coarse correction head."""
    components: Components
    """Segments predicted per frame, K."""
    input_size: Size
    """Height and width in px of the network's input."""
    resize: Literal["area", "released"]
    """How images are resized to that size. dino_decoder always uses area."""
    decoder: Literal["paper", "released", "auto"]
    """MaskFormer's upsampling layers: as in the paper, or as in the authors' code.

    auto is released for maskformer_dino, whose masks paper stretches, and otherwise paper.
    """
    backbone_weights: Path | None = None
    """The pretrained weights of the backbone, if there is one."""
    window: PositiveInt = 7
    """Frames that a refiner corrects together, or that `layered` takes in a training step."""
    exemplars: Annotated[int, Field(ge=3)] = 10
    """Exemplar frames per object that a refiner uses."""
    background: PositiveInt = 4
    """Number of a refiner's background queries."""
    draws_by: Literal["maps", "shares", "places"] = "maps"
    """The corrector's mask head: attention maps of the object queries, their feature shares, or
    correspondences with the exemplar frames."""
    judges_by: Literal["errors", "scores"] = "errors"
    """Whether the selector predicts error maps or a score per mask."""
    composes: bool = True
    """Whether a refiner is also trained to reconstruct the features (Eq. 7)."""
    encoded_fraction: EncodedFraction = 1.0
    """Smallest fraction of a frame's patches that DINOv2 encodes for `dino_decoder`'s inference.

    Below 1, the features of the other patches follow the flow from the previous frame. Training,
    and frames of fewer than 256 patches, always have exact features.
    """
    key_noise: NonNegativeFloat = 0.0
    """Standard deviation of the noise that `dino_decoder` adds to its keys during training."""
    logit_range: NonNegativeFloat = 0.0
    """At inference, `dino_decoder` scales up a frame's logits until some pixel's span this range.

    Eq. 4 alone leaves masks so faint that no component passes 0.5. Confident masks do not change.
    """
    stored_features: bool = False
    """Whether your own network also takes DINOv2's stored keys."""
    network_options: Options = NO_OPTIONS
    """Keyword arguments of your own network."""
    inference_scale: Annotated[float, Field(ge=1, le=4)] = 1.5
    """Factor on each side of `input_size` at inference, for a network on stored features."""

    def __post_init__(self) -> None:
        _check_options("network_options", self.network_options, self.network)
        object.__setattr__(self, "decoder", choose_decoder(self.network, self.decoder))
        multiple = network_entry(self.network).multiple
        fits = all(side % multiple == 0 for side in self.input_size)
        require(fits, "input_size", self.input_size, f"multiples of {multiple} px")

    @property
    def reads(self) -> tuple[str, ...]:
        """The network's inputs, among frames, features, flow and masks."""
        return network_in(vars(self)).reads

    @property
    def frame_size(self) -> tuple[int, int]:
        """The size to which frames are resized. A frozen DINOv2 takes more than its decoder."""
        height, width = self.input_size
        if "features" in self.reads:
            return height // CELL * PATCH, width // CELL * PATCH
        return height, width

    @property
    def output_size(self) -> tuple[int, int]:
        """The size of the predicted components."""
        height, width = self.input_size
        return (height // 2, width // 2) if "features" in self.reads else (height, width)

    @property
    def at_inference(self) -> "NetworkConfig":
        """These settings with the input size of inference, which is larger on stored features.

        The flow's halo teaches it that a patch which touches an object is part of it. Smaller
        patches make that error thinner.
        """
        if "features" not in self.reads or "masks" in self.reads:
            return self
        height, width = (16 * round(self.inference_scale * side / 16) for side in self.input_size)
        return replace(self, input_size=(height, width))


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
    """Weight of the truncated reconstruction loss, 1/px^2."""
    perspective_weight: NonNegativeFloat
    """Weight of the perspective loss, 1/px^2."""
    track_flow_weight: NonNegativeFloat
    """Weight of the flow loss applied to track displacements, 1/px^2."""
    target_weight: NonNegativeFloat
    """Weight of the cross-entropy with pseudo-labels, no unit."""
    flow_loss: Literal["released", "paper", "gwm_paper"]
    """The variant of the flow loss: of the authors' code, the LRTL paper or the GWM paper."""
    flow_model: Literal["constant", "affine", "quadratic"]
    """The parametric motion model that is fitted to each segment's flow."""
    over_components: Literal["mean", "sum"]
    """Whether track losses are averaged or summed over the components."""
    smoothness: Literal["paper", "released"]
    """The variant of the temporal smoothness loss: of the paper, or of the authors' code."""
    smoothness_ramp: NonNegativeInt
    """Steps over which the smoothness weight ramps up from a thousandth; 0 disables the ramp."""
    rank: PositiveInt
    """Singular values that are not penalised."""
    track_use: Literal["exact", "released"]
    """How masks are sampled at tracks and visibility measured: exactly, or as the authors' code."""
    target_confidence: Share = 0.0
    """Minimum |2 p - 1| of a pseudo-label p. Above 0, flickering labels are ignored too."""
    track_scale: NonNegativeFloat = 0.0
    """Above 0, each image's tracks are scaled to this trajectory loss as one segment, in px."""
    polynomial_basis: bool = False
    """Whether the unpenalised singular vectors of Eq. 3 and 4 are polynomials of position."""
    flow_scale: NonNegativeFloat = 0.0
    """Above 0, each image's flow is scaled to this flow loss as one segment, in px^2."""
    custom_loss: Annotated[str, OneOfOrCustom(["none"])] = "none"
    """Your own loss, as module:name."""
    custom_weight: NonNegativeFloat = 0.0
    """Weight of your own loss."""
    loss_options: Options = NO_OPTIONS
    """Keyword arguments of your own loss."""
    custom_reads_tracks: bool = True
    """Whether your own loss reads tracks. If no loss does, none are computed."""

    def __post_init__(self) -> None:
        _check_options("loss_options", self.loss_options, self.custom_loss)
        is_named = self.custom_loss != "none"
        expected = "a weight above 0 for custom_loss" if is_named else "0 without a custom_loss"
        require(is_named == bool(self.custom_weight), "custom_weight", self.custom_weight, expected)
        weights = {key: value for key, value in vars(self).items() if key.endswith("_weight")}
        require(any(weights.values()), "loss weights", weights, "one above 0")

    @property
    def reads_flow(self) -> bool:
        """Whether the flow loss has a weight."""
        return bool(self.flow_weight)

    @property
    def reads_tracks(self) -> bool:
        """Whether a loss of tracks has a weight: all but those of flow and targets are."""
        return weighs_tracks(vars(self))


def weighs_tracks(losses: Mapping[str, Any]) -> bool:
    """Tell whether the section `losses` gives a weight to a loss of tracks."""
    others = ["flow_weight", "target_weight"]
    others += [] if losses.get("custom_reads_tracks", True) else ["custom_weight"]
    return any(losses[key] for key in losses if key.endswith("_weight") and key not in others)


@dataclass(frozen=True, config=STRICT)
class TrainConfig:
    """Optimisation: steps, learning rate and averaging."""

    steps: NonNegativeInt
    """Optimisation steps; 0 for a network without training."""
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
    """Exponent of the EMA decay."""
    ema_warmup: NonNegativeInt
    """Steps during which the EMA weights are a plain copy."""
    ema_every: NonNegativeInt
    """Steps between updates of the EMA weights; 0 keeps the last weights."""
    # float16 would need its gradients scaled.
    precision: Literal["auto", "float32", "bfloat16", "network"]
    """Precision of the network, or of MaskFormer's frozen backbone. auto is bfloat16 if faster.

    In a config, network is float32 for U-Nets, AR's networks and your own, and else auto.
    """
    checkpoint_every: PositiveInt
    """Steps between resume checkpoints."""
    workers: NonNegativeInt
    """Processes that load batches; with 0 the training process loads them."""
    optimizer: Literal["adamw", "muon"] = "adamw"
    """Optimiser of matrices and kernels. Norms, biases and embeddings always use AdamW."""
    ema_cap: Annotated[float, Field(ge=0, lt=1)] = 0.9999
    """Largest decay of the EMA weights per update."""

    def __post_init__(self) -> None:
        require(self.decay_steps >= self.steps, "decay_steps", self.decay_steps, "at least steps")


PACE = ("checkpoint_every", "workers")  # of these, what a training's result does not depend on


@dataclass(frozen=True, config=STRICT)
class SelfTrainingConfig:
    """Training on the masks of an experiment's `teachers`."""

    clips: NonNegativeInt = 8
    """Clips of 24 frames that the teachers segment in each video, with two training frames each.

    0 takes the number from `samples.excerpts`.
    """
    fixed_camera_steps: NonNegativeInt = 0
    """Training steps of a further small network for fixed cameras; with 0 there is none."""
    max_videos: NonNegativeInt = 0
    """Videos of a user's folder that are trained on; a larger dataset is sampled evenly.

    Of a long video, only the clips are read. Above 50 videos, `training.steps` grows in proportion.
    All this holds for the teachers too. With 0, all videos are prepared whole.
    """


@dataclass(frozen=True, config=STRICT)
class MergeConfig:
    """Merging components to foreground and background."""

    affinity: Annotated[str, OneOf(AFFINITIES)]
    """The cue by which components are grouped, or chosen as foreground."""
    affinity_floor: Annotated[float, Field(gt=0, lt=1)]
    """Smallest cosine between components' DINO keys, no unit."""
    grouping: Literal["correlation_clustering", "normalised_cut"]
    """The algorithm that splits the components into two groups."""
    decision: Literal["video", "frame"]
    """Whether components are grouped once per video or in every frame."""
    refinement: Annotated[str, OneOf(REFINEMENTS)]
    """Appearance-based correction of the masks; probe is a linear probe on DINOv2 features."""
    outlines: Annotated[str, OneOf(OUTLINES)]
    """The method of boundary refinement."""
    steady: NonNegativeInt
    """Radius in frames of temporal smoothing along the flow; 0 disables it."""
    proposed: Share
    """Weight with which the proposals are blended into the foreground."""
    parallax: Literal["kept", "background"] = "kept"
    """Whether static objects that appear to move by parallax are kept or become background."""
    affinity_weights: Path | None = None
    """DINO's pretrained weights, if its features are compared."""
    refinement_weights: Path | None = None
    """DINOv2's pretrained weights, if a probe refines the foreground."""
    outline_weights: Path | None = None
    """The pretrained weights of the boundary refinement, if it has any."""
    proposals: Path | None = None
    """The proposer's components, if they choose the foreground."""
    field_of_view: Literal["whole", "detect"] = "whole"
    """With detect, the static surround of an endoscope, fisheye lens or vignette is ignored."""
    fixed_camera: Literal["ignore", "detect"] = "ignore"
    """With detect, a background model corrects the masks wherever the camera is fixed."""
    tracking: Annotated[str, OneOf(TRACKING)] = "none"
    """sam2 segments and tracks each object with SAM 2.1, which was trained on annotated masks."""
    tracking_weights: Path | None = None
    """SAM 2.1's pretrained weights, if it tracks the objects."""
    features: Path | None = None
    """The feature store, whose attention or keys help to choose components. A probe reads it."""
    tracking_side: Annotated[int, Field(ge=64, le=1024, multiple_of=32)] = 448
    """Side in px of the crops that SAM 2.1 takes as input; it was trained on 1024."""
    tracking_stride: PositiveInt = 3
    """SAM 2.1 segments one of this many frames, and flow propagates its masks to the others."""
    prior_weights: Path | None = None
    """The weights of the bundled LRTL network, which tells the probe what can move. Without a
    refinement, the probe is applied to the proposals that are blended in, on stored features."""
    fixed_camera_weights: Path | None = None
    """A self-trained run's network for fixed cameras, which replaces background subtraction."""


@dataclass(frozen=True, config=STRICT)
class ObjectsConfig:
    """Linking foreground masks into objects with persistent ids."""

    smallest: Annotated[float, Field(ge=0, lt=1)]
    """Minimum area of a region as a fraction of the frame, or a tenth of the largest if less."""
    gap: PositiveInt
    """Frames for which an object may be occluded or missed and keep its id."""
    overlap: Annotated[float, Field(gt=0, le=1)]
    """Minimum overlap of a region with an object, as a fraction of the smaller one."""
    shortest: PositiveInt
    """Minimum number of frames in which an object has a region of its own."""
    touching: Literal["components", "crf"]
    """How touching objects are separated: by a network's components, or a dense CRF on them."""
    count: NonNegativeInt = 0
    """The number of individuals before a fixed camera; 0 has them counted."""


SECTIONS = {
    "flow": FlowConfig,
    "tracks": TracksConfig,
    "samples": SamplesConfig,
    "network": NetworkConfig,
    "losses": LossConfig,
    "training": TrainConfig,
    "self_training": SelfTrainingConfig,
    "merge": MergeConfig,
    "objects": ObjectsConfig,
    "movi": MoviConfig,
    "feasibility": FeasibilityConfig,
}
