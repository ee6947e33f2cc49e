"""The stages of the pipeline as command lines, on a sequence of eight small frames."""

import shlex
from dataclasses import dataclass, field
from pathlib import Path

from lrtl.settings.flags import to_flags
from lrtl.settings.resolve import resolve
from tests.small import read_config

ROOT = Path(__file__).parents[2]
FRAMES, SIZE = 8, [64, 80]
TINY = {
    "flow": {"size": SIZE},
    "tracks": {"size": SIZE, "radius": 7, "stride": 4, "auxiliary": "none"},
    "network": {"width": 4, "components": 3, "input_size": SIZE},
    "samples": {
        **{"flow_size": SIZE, "track_count": 64, "context": 2, "quads": 1, "quad_offset": 2},
        **{"track_visibility": 0.0, "track_floor": 0.0, "track_least": 16},
    },
    "training": {"steps": 20, "checkpoint_every": 5},
    "merge": {"affinity": "motion"},
    "objects": {"gap": 2},
}
RUN = "davis/lrtl/seed0"


def flags(*sections: str, **changed: dict) -> list[str]:
    """Settings of config.yaml, with those of `TINY` and then the `changed`, as flags."""
    settings = resolve(read_config(preset="fast"), "demo", "lrtl")
    values = [settings[name] | TINY.get(name, {}) | changed.get(name, {}) for name in sections]
    return shlex.split(" ".join(map(to_flags, values)))


@dataclass(frozen=True)
class Stage:
    """A command line, relative to its folder, and the function called once a unit of its work."""

    name: str
    command: str
    settings: tuple[str, ...]
    inputs: tuple[str, ...]
    products: tuple[str, ...]
    unit: str = "lrtl.__main__.main"  # the product itself
    calls: int = 1  # of the function in a unit
    changed: dict = field(default_factory=dict)  # settings, by section

    @property
    def arguments(self) -> list[str]:
        """What follows `lrtl` on the command line."""
        return [*self.command.split(), "--threads", "1", *flags(*self.settings, **self.changed)]


ARCHIVE, SEQUENCE, FLOW, TRACKS = "DAVIS-data.zip", "datasets/dog", "flow.zarr", "tracks.zarr"
SCORES = f"scores/{RUN}.csv"
TABLES = tuple(
    f"{name}.{kind}" for name in ("table", "sequences", "differences") for kind in ("csv", "html")
)
COMPONENTS, BOXES = "components/dog.zarr", "boxes"
_STAGES = (
    Stage(
        "fetch",
        f"fetch --name {ARCHIVE} --out {ARCHIVE} --mirror mirror",
        (),
        ("mirror",),
        (ARCHIVE,),
    ),
    Stage(
        "prepare",
        f"prepare --dataset davis --sequence dog --archive {ARCHIVE} --out {SEQUENCE}",
        (),
        (ARCHIVE,),
        (SEQUENCE,),
    ),
    Stage(
        "flow",
        f"flow --sequence {SEQUENCE} --out {FLOW}",
        ("flow",),
        (SEQUENCE,),
        (FLOW,),
        "lrtl.motion.flow.FlowStore.write",
    ),
    Stage(
        "tracks",
        f"tracks --source {FLOW} --out {TRACKS}",
        ("tracks",),
        (FLOW,),
        (TRACKS,),
        "lrtl.motion.tracks.TrackStore.write",
    ),
    Stage(
        "train",
        f"train --sequences {SEQUENCE} --flow {FLOW} --tracks {TRACKS} --out {RUN} --seed 0",
        ("samples", "network", "losses", "training"),
        (SEQUENCE, FLOW, TRACKS),
        (RUN,),
        "lrtl.train.segmenter.loss_terms",
        TINY["training"]["checkpoint_every"],
    ),
    Stage(
        "components",
        f"components --weights {RUN}/weights.safetensors --sequence {SEQUENCE} --out {COMPONENTS}",
        (),
        (SEQUENCE, RUN),
        (COMPONENTS,),
        "lrtl.models.components.ComponentStore.write",
    ),
    Stage(
        "merge",
        f"merge --components {COMPONENTS} --sequence {SEQUENCE} --flow {FLOW} --out masks/dog",
        ("merge",),
        (COMPONENTS, SEQUENCE, FLOW),
        ("masks/dog",),
    ),
    Stage(
        "objects",
        f"objects --sequence {SEQUENCE} --masks masks/dog --tracks {TRACKS} --out objects/dog",
        ("objects",),
        (SEQUENCE, "masks/dog", TRACKS),
        ("objects/dog",),
    ),
    Stage(
        "score",
        "score masks --dataset davis --data datasets --names dog --components components "
        f"--experiment lrtl --seed 0 --network unet --out {SCORES}",
        (),
        (SEQUENCE, "masks/dog", COMPONENTS),
        (SCORES,),
    ),
    Stage(
        "table",
        f"table --dataset davis --scores {SCORES} --table table.csv --sequences sequences.csv "
        "--differences differences.csv",
        (),
        (SCORES,),
        TABLES,
    ),
)
_BRIEF = {"steps": 4, "checkpoint_every": 1}
_SMALL = {"width": 8, "components": 4, "input_size": [32, 48], "window": 2, "exemplars": 3}
_REFINEMENT = (
    *(
        Stage(
            network,
            f"train-synthetic --out {network} --seed 0",
            ("network", "training"),
            (),
            (network,),
            "lrtl.train.learner.take_step",
            changed={"network": _SMALL | {"network": network}, "training": _BRIEF},
        )
        for network in ("layered", "refiner_descriptors")
    ),
    Stage(
        "adapt",
        f"adapt --start refiner_descriptors/weights.safetensors --sequences {SEQUENCE} "
        f"--masks {BOXES} --out adapted --seed 0",
        ("training",),
        ("refiner_descriptors", SEQUENCE, BOXES),
        ("adapted",),
        "lrtl.train.learner.take_step",
        changed={"training": _BRIEF},
    ),
    Stage(
        "refine",
        f"components --weights adapted/weights.safetensors --sequence {SEQUENCE} "
        f"--masks {BOXES} --adapt 2 --out refined.zarr",
        (),
        ("adapted", SEQUENCE, BOXES),
        ("refined.zarr",),
        "lrtl.models.components.ComponentStore.write",
    ),
)
STAGES = {stage.name: stage for stage in (*_STAGES, *_REFINEMENT)}
