"""Settings of the stages on videos with exact trajectories."""

from typing import Annotated, Literal

from pydantic import Field, NonNegativeFloat, NonNegativeInt, PositiveFloat, PositiveInt
from pydantic.dataclasses import dataclass

from lrtl.settings.types import STRICT, Components, Share, require


@dataclass(frozen=True, config=STRICT)
class MoviConfig:
    """Segmenting single videos by exact trajectories."""

    every: PositiveInt
    """Only every Nth frame is segmented."""
    components: Components
    """Segments predicted by the U-Net, K."""
    width: PositiveInt
    """Channels of the U-Net's first level."""
    steps: PositiveInt
    """Optimisation steps per video."""
    batch: PositiveInt
    """Frames per step."""
    tracks: PositiveInt
    """Tracks sampled per frame and step."""
    rank: PositiveInt
    """Singular values that are not penalised."""
    learning_rate: PositiveFloat
    """Learning rate of AdamW."""
    weight_decay: NonNegativeFloat
    """Weight decay of AdamW."""
    clusters: Annotated[tuple[Components, ...], Field(min_length=1)]
    """Numbers of clusters that the baselines try."""
    stride: PositiveInt
    """Spacing in px of the trajectories that subspace clustering uses."""
    ssc_alpha: PositiveFloat = 100.0
    """Weight of the fit in sparse subspace clustering."""
    ssc_subspaces: Literal["affine", "linear"] = "affine"
    """Subspace model of sparse subspace clustering; its authors use affine for motion."""
    lrr_penalty: PositiveFloat = 0.2
    """Weight of the errors in the low-rank representation, lambda."""
    lrr_growth: Annotated[float, Field(gt=1)] = 1.01
    """Growth per iteration of the low-rank representation's penalty, rho."""
    lrr_iterations: PositiveInt = 10_000
    """Maximum number of iterations of the low-rank representation."""
    lsr_penalty: PositiveFloat = 0.01
    """Regularisation of least squares regression, lambda."""

    def __post_init__(self) -> None:
        require(self.tracks > self.rank, "tracks", self.tracks, "more than rank")


@dataclass(frozen=True, config=STRICT)
class FeasibilityConfig:
    """The trajectory loss of corrupted ground-truth masks."""

    video: NonNegativeInt
    """Index of the video."""
    frame: NonNegativeInt
    """Index of the frame in that video."""
    tracks: PositiveInt
    """Pixels sampled from the frame."""
    rank: PositiveInt
    """Singular values that are not penalised."""
    trials: PositiveInt
    """Random draws per configuration."""
    logit: PositiveFloat
    """Logit of a pixel's own segment; others have 0."""
    noise: Annotated[tuple[Share, ...], Field(min_length=1)]
    """Probabilities eta that a pixel's label is drawn at random."""
    temperature: Annotated[tuple[PositiveFloat, ...], Field(min_length=1)]
    """Temperatures tau of the softmax."""
    structure: Annotated[tuple[int, ...], Field(min_length=1)]
    """Structural changes s. Below 0, objects merge into the background; above 0, they split."""

    def __post_init__(self) -> None:
        require(self.tracks > self.rank, "tracks", self.tracks, "more than rank")
