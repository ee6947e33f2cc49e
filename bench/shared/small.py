"""Settings, sequences and stores of a training run that takes seconds."""

from pathlib import Path

from lrtl.datasets import demo
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.motion.store import FlowStore
from lrtl.settings import config
from lrtl.settings.stages import LossConfig, NetworkConfig, SamplesConfig, TracksConfig, TrainConfig
from lrtl.synthetic.render import SIZE


def read_config(**changes) -> dict:
    """The config of this checkout as the workflow has it, some of it changed."""
    return config.read_config(Path(__file__).parents[2]) | changes


def _of(section: str, **changes) -> dict:
    return read_config()[section] | changes


NETWORK = NetworkConfig(
    **_of("network", network="unet", width=4, components=3, input_size=(48, 80))
)
SAMPLES = SamplesConfig(
    **_of("samples", quads=1, quad_gaps=(1,), flow_size=(48, 80), context=6, neighbours=0)
    | {"track_count": 64, "track_visibility": 0.7, "track_floor": 0.3}
    | {"track_least": 16, "track_filter": 3, "boundary": "paper"}
)
LOSSES = LossConfig(**_of("losses", smoothness_ramp=0))  # so that it counts within a few steps
TRAINING = TrainConfig(
    **_of("training", steps=12, learning_rate=1e-3, weight_decay=1e-4, gradient_clip=5.0)
    | {"warmup_steps": 4, "decay_steps": 100, "ema_warmup": 4, "ema_every": 2}
    | {"checkpoint_every": 5, "workers": 0}
)


def tracks_config(radius: int, stride: int, **changes) -> TracksConfig:
    """Settings of tracks, by chained flow unless changed."""
    settings = {
        "tracker": "chained_flow",
        "size": SIZE,
        "queries": "every_frame",
        "coverage": 0.95,
        "auxiliary": "none",
        "points_per_call": 1000,
        "precision": "float32",
    }
    return TracksConfig(radius=radius, stride=stride, **settings | changes)


def first_frames(sequence: Sequence, count: int, out: Path) -> Sequence:
    """A sequence of the first frames of another one."""
    names = sequence.frames[:count]
    frames = [(name, (sequence.folder / "frames" / f"{name}.jpg").read_bytes()) for name in names]
    masks = [(name, sequence.mask(index)) for index, name in enumerate(names)]
    write_sequence(out, sequence.dataset, sequence.name, frames, masks, {})
    return Sequence.open(out)


def write_exact_flow(
    sequence: str, path: Path, length: int | None = None, gaps: tuple[int, ...] = (-1, 1)
) -> None:
    """Write a store of the exact flow of a rendered sequence's first frames."""
    scene = demo.scene(sequence)
    length = length or scene.length
    about = {"gaps": [*gaps], "estimator": "exact", "weights_sha256": None, "updates": 1}
    store = FlowStore.build(path, length, SIZE, about)
    for t in range(length):
        for index, gap in enumerate(gaps):
            if 0 <= t + gap < length:
                store.write(index, t, scene.flow(t, gap))
    store.finish()
