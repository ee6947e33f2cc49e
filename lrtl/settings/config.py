"""`config.yaml` as a whole: what may stand in it, and whether it fits together.

A section is checked as the stage's own settings; what presets, data sets and experiments state is
checked as an overlay of them, so that a slip is named where it stands.
"""

from collections.abc import Iterator
from dataclasses import fields
from itertools import chain, product
from pathlib import Path
from typing import Annotated, Any, Literal

import yaml
from pydantic import BaseModel, ConfigDict, Field, NonNegativeInt, PositiveInt, ValidationError

from lrtl.datasets.registry import DATASETS
from lrtl.datasets.stills import BENCHMARKS
from lrtl.settings.methods import RIGID
from lrtl.settings.planned import check_run
from lrtl.settings.resolve import run_of
from lrtl.settings.stages import SECTIONS
from lrtl.settings.types import OneOf, explain, require

Overlay = dict[str, Any]  # some settings of a section; see `check`
Names = Annotated[list[str], Field(min_length=1)]
Name = Annotated[str, Field(pattern="^[a-z0-9_]+$")]
Seeds = Annotated[list[NonNegativeInt], Field(min_length=1)]
OneOfStills = Annotated[str, OneOf(BENCHMARKS)]
OneOfDatasets = Annotated[str, OneOf(DATASETS)]
UNTRAINED = (
    "network",
    "losses",
    "training",
    "start",
    "targets",
    "consensus",
    "unseen",
    "joint_with",
)


class Strict(BaseModel):
    """Settings among which an unknown one is a slip."""

    model_config = ConfigDict(extra="forbid", use_attribute_docstrings=True)


class Learnt(Strict):
    """Settings from training on that differ."""

    samples: Overlay = {}
    network: Overlay = {}
    losses: Overlay = {}
    training: Overlay = {}
    merge: Overlay = {}
    objects: Overlay = {}


class Sections(Learnt):
    """Settings of stages that differ from the defaults."""

    flow: Overlay = {}
    tracks: Overlay = {}
    movi: Overlay = {}
    feasibility: Overlay = {}


class Preset(Sections):
    """The scale of a run."""

    seeds: Seeds
    gpu: bool = False
    """Whether jobs that use a GPU ask the cluster for one."""


class Dataset(Sections):
    """What a data set needs."""

    seeds: Seeds | None = None


class AtPreset(Learnt):
    """What differs for an experiment at a preset."""

    adapt: PositiveInt | None = None


class Experiment(Learnt):
    """A row of tables: what its network is trained on and with, and how it is merged."""

    of: str | None = None
    """The experiment whose networks it merges; it trains none."""
    trained_on: str | None = None
    """The data set that they are trained on, if it is another one."""
    joint_with: list[OneOfDatasets] = []
    """Further data sets whose sequences it is trained on, at the gaps of each."""
    unseen: bool = False
    """Whether it is trained on none of the sequences that are scored."""
    adapt: NonNegativeInt = 0
    """Steps that its network learns from each sequence before it segments that."""
    targets: str | None = None
    """The experiment whose masks its training learns from, see `losses.target_weight`."""
    consensus: Seeds | None = None
    """The seeds of `targets` whose mean it learns; by default the first seed's masks alone."""
    mirrored: bool = False
    """Whether components are the mean of those of a frame and of its mirror image."""
    start: str | None = None
    """The experiment whose weights its training begins with."""
    refines: str | None = None
    """The experiment whose objects its network makes better."""
    flow: str | None = None
    """The store of flow it is trained on: an estimator, or a name under `stores`."""
    tracks: str | None = None
    """The store of tracks it is trained on: a tracker, or a name under `stores`."""
    presets: dict[str, AtPreset] = {}
    """What differs for it at some presets."""


class Stores(Strict):
    """Flow and tracks other than a data set's own, by name: what differs."""

    flow: dict[Name, Overlay]
    tracks: dict[Name, Overlay]
    """`flow` is the store that a tracker follows, if it is not the data set's."""


class PaperTable(Strict):
    """A table of a paper, repeated."""

    datasets: Names
    """On which its experiments are run."""
    rows: dict[str, str]
    """Name of a row to the experiment that repeats it."""
    each: Literal["dataset", "sequence", "benchmark", "object", "selection"] = "dataset"
    """What a row has figures of; benchmarks are of still images, objects one by one, a selection is
    that of an object's good masks."""


class Config(Sections):
    """All of `config.yaml`, with what `workflow/papers/` adds."""

    preset: str
    """The scale of a run, a key of `presets`."""
    mirror: str | None
    """Folder or http(s) URL that holds archives and weights under their published names."""
    split: PositiveInt
    """Jobs that share the flow, and the tracks, of one sequence."""
    sequences: Names | str | None
    """Sequences to restrict a data set to, a list or names joined by commas; null for all."""
    clips: list[str]
    """Names of somebody's own clips, described in resources/clips/."""
    seeds: Seeds | NonNegativeInt | Annotated[str, Field(pattern="^[0-9]+(,[0-9]+)*$")] | None
    """Seeds of every training, also as 0,1,2; null for the data set's or the preset's."""
    stills: list[OneOfStills]
    """Benchmarks of still images that tables try networks on."""
    movi_source: str | None
    """Folder of MOVi-F's TFRecords, or of exported videos."""
    movi_methods: Annotated[
        list[Literal["kmeans", "ssc", "lrr", "lsr", "lrtl"]], Field(min_length=1)
    ]
    """Methods that segment videos by exact trajectories, a row of a table each."""
    movi_videos: PositiveInt
    """Videos of MOVi-F and movi_mini that are segmented."""
    stores: Stores
    experiments: dict[Name, Experiment]
    paper_merge: Overlay | None
    """How a paper merges, by which its figures are compared with ours; null: as the experiment."""
    presets: dict[str, Preset]
    datasets: dict[Annotated[str, OneOf((*DATASETS, *RIGID))], Dataset]
    tables: dict[str, Names]
    """Data set to the experiments its result table shows, a row each, in this order."""
    paper_tables: dict[Name, PaperTable]


def read_config(root: Path) -> dict:
    """`config.yaml` of a checkout on top of what its papers state, as the workflow has them."""
    config: dict = {}
    for path in [*sorted((root / "workflow/papers").glob("*.yaml")), root / "config.yaml"]:
        config = _joined(config, yaml.safe_load(path.read_text()))
    return config


def _joined(config: Any, above: Any) -> Any:
    """Settings with others on top, key by key where both have keys, as Snakemake joins files."""
    if not (isinstance(config, dict) and isinstance(above, dict)):
        return above
    return config | {key: _joined(config.get(key), value) for key, value in above.items()}


def check(config: dict) -> None:
    """Stop at the first setting that is not right.

    Args:
        config: the loaded `config.yaml` with what papers and the command line add.

    Raises:
        ValueError: the setting is named, with what is expected. Of the rows of papers' tables only
            the names are looked up: `check_run` is for those that are planned.
    """
    try:
        Config(**config)
    except ValidationError as error:
        fault = error.errors(include_url=False)[0]
        quotes = "; text that reads as something else is quoted once more, KEY='\"TEXT\"'"
        remedy = quotes if fault["type"] == "string_type" else ""
        raise ValueError(f"config.{explain(error)}{remedy}") from error
    for where, section, overlay in _overlays(config):
        _check_overlay(f"config.{where}", SECTIONS[section], config[section] | overlay, overlay)
    for name, stated in config["experiments"].items():
        said, where = {*stated, *chain(*stated.get("presets", {}).values())}, f"experiments.{name}"
        useless, where = [key for key in UNTRAINED if key in said], f"config.{where}"
        expected = "none of these beside `of`, by which no network is trained"
        require(not (stated.get("of") and useless), where, useless, expected)
        adapts = "adapt" not in said or "adapt" in stated
        require(adapts, f"{where}.adapt", None, "a number of steps, as a preset changes it")
        unknown = sorted(stated.get("presets", {}).keys() - config["presets"].keys())
        require(not unknown, f"{where}.presets", unknown, f"some of {', '.join(config['presets'])}")
    mirror = config["mirror"]
    if mirror and "://" not in mirror and not Path(mirror).is_dir():
        raise ValueError(f"config.mirror: there is no folder {mirror}; give a folder or a URL")
    for dataset, names in config["tables"].items():
        for experiment in names:
            check_run(config, dataset, experiment)
    for name, table in config["paper_tables"].items():
        if table.get("each") in ("sequence", "benchmark") and len(table["datasets"]) != 1:
            where, expected = f"config.paper_tables.{name}.datasets", "one, as `each` is given"
            require(False, where, table["datasets"], expected)
        for dataset, experiment in product(table["datasets"], table["rows"].values()):
            run_of(config, dataset, experiment)


def _overlays(config: dict) -> Iterator[tuple[str, str, dict]]:
    """Where settings of a section are stated, the section, and they themselves."""
    for section in SECTIONS:
        yield section, section, config[section]
    for group in ("presets", "datasets", "experiments"):
        for name, layer in config[group].items():
            for section in SECTIONS.keys() & (layer or {}).keys():
                if isinstance(layer[section], dict):
                    yield f"{group}.{name}.{section}", section, layer[section]
    for name, experiment in config["experiments"].items():
        for preset, layer in experiment.get("presets", {}).items():
            for section in SECTIONS.keys() & layer.keys():
                yield f"experiments.{name}.presets.{preset}.{section}", section, layer[section]
    for kind, stores in config["stores"].items():
        for name, overlay in stores.items():
            stated = {key: value for key, value in overlay.items() if key != "flow"}
            yield f"stores.{kind}.{name}", kind, stated
    yield "paper_merge", "merge", config["paper_merge"] or {}


def _check_overlay(where: str, stage: Any, settings: dict, overlay: dict) -> None:
    """Stop at a setting of an overlay that its section does not know, or of a wrong value.

    Whether settings fit together is for the layers that are used together.
    """
    files = {field.name for field in fields(stage) if field.default is None}
    require(not files & overlay.keys(), where, sorted(overlay), f"none of {files}, which jobs give")
    try:
        stage(**settings)
    except ValidationError as error:
        faults = [f for f in error.errors() if f["loc"]]
        if faults and (faults[0]["loc"][0] in overlay or "missing" in faults[0]["type"]):
            raise ValueError(f"{where}.{explain(error)}") from error
