"""`config.yaml` as a whole: what may stand in it, and whether it fits together.

A section is checked as the stage's own settings; what presets, data sets and experiments state is
checked as an overlay of them, so that a slip is named where it stands.
"""

import os
from collections.abc import Iterator
from dataclasses import fields
from functools import cache
from itertools import chain, product
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import (
    BaseModel,
    ConfigDict,
    Field,
    NonNegativeInt,
    PositiveInt,
    TypeAdapter,
    ValidationError,
)

from lrtl.compat.config import expand_merges, name_teachers, without_merges
from lrtl.datasets.registry import DATASETS, folders_of
from lrtl.datasets.stills import BENCHMARKS
from lrtl.settings.custom import KEYS, is_custom, store_name
from lrtl.settings.layers import CONFIG, layered
from lrtl.settings.methods import RIGID, SYNTHETIC, TRACKERS
from lrtl.settings.planned import check_run
from lrtl.settings.resolve import SELF_TRAINED, run_of
from lrtl.settings.stages import SECTIONS
from lrtl.settings.types import OneOf, explain, require

Overlay = dict[str, Any]  # some settings of a section; see `check`
Names = Annotated[list[str], Field(min_length=1)]
Name = Annotated[str, Field(pattern="^[a-z0-9_]+$")]
Seeds = Annotated[list[NonNegativeInt], Field(min_length=1)]
OneOfStills = Annotated[str, OneOf(BENCHMARKS)]
DatasetName = Annotated[str, Field(pattern="^[A-Za-z0-9][A-Za-z0-9_-]*$")]
FOLDER_ROWS = ("proposals", "lrtl")  # of the table of a folder, unless `tables` states others
UNTRAINED = (
    "network",
    "losses",
    "training",
    "self_training",
    "start",
    "targets",
    "teachers",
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
    self_training: Overlay = {}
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
    """Whether jobs that run a network ask for a GPU."""
    like: str | None = None
    """The preset whose settings an experiment takes if it states none for this one."""


class Dataset(Sections):
    """The settings in which a dataset differs."""

    seeds: Seeds | None = None
    folder: str | None = None
    """Your dataset, with videos or `JPEGImages/` and any `Annotations/`, or an unpacked `davis`."""
    motion: str | None = None
    """The folder with `Flows_gapN/` and `Tracks/` for imported motion; by default `folder`."""


class AtPreset(Learnt):
    """The settings in which an experiment differs at one preset."""

    adapt: PositiveInt | None = None


class Experiment(Learnt):
    """A row of a table: how its network is trained, and how its components are merged."""

    of: str | None = None
    """The experiment whose trained networks it reuses; it then trains none."""
    trained_on: str | None = None
    """The dataset that its networks are trained on, if that is another one."""
    joint_with: list[str] = []
    """Further datasets that it is trained on, each at its own gaps."""
    unseen: bool = False
    """Whether the scored sequences are held out of its training, and that of its teachers."""
    adapt: NonNegativeInt = 0
    """Steps of test-time adaptation on each sequence."""
    targets: str | Names | None = None
    """The experiment whose masks are its pseudo-labels; see `losses.target_weight`.

    A list is read as `teachers`.
    """
    teachers: Names | None = None
    """The experiments whose masks it is self-trained on, with no other loss."""
    mirrored: bool = False
    """Whether components are the mean of those of a frame and of its mirror image."""
    second_look: bool = False
    """Whether the network is applied again, to a crop that its own components give."""
    start: str | None = None
    """The experiment whose weights initialise its network."""
    refines: str | None = None
    """The experiment whose object masks its network refines."""
    flow: str | None = None
    """The store of flow it is trained on: an estimator, or a name under `stores`."""
    tracks: str | None = None
    """The store of tracks it is trained on: a tracker, or a name under `stores`."""
    presets: dict[str, AtPreset] = {}
    """Its settings at particular presets."""


class Stores(Strict):
    """Named flow and tracks whose settings differ from the dataset's."""

    flow: dict[Name, Overlay]
    tracks: dict[Name, Overlay]
    """The key `flow` names the store that a tracker follows, if not the dataset's."""


class PaperTable(Strict):
    """A table of a paper, reproduced."""

    datasets: Names
    """The datasets that its experiments run on."""
    rows: dict[str, str]
    """Maps the label of each row to its experiment."""
    each: Literal["dataset", "sequence", "benchmark", "object", "selection"] = "dataset"
    """The unit that a row scores: datasets, sequences, still-image benchmarks, single objects, or
    the selection of exemplar frames."""


class Config(Sections):
    """A user's `config.yaml` together with the defaults under it."""

    preset: str
    """The scale of a run, a key of `presets`."""
    upgrade: bool = False
    """Whether a call may replace outputs of an earlier release because a default has changed."""
    mirror: str | None
    """Folder or http(s) URL that holds archives and weights under their published names."""
    split: PositiveInt
    """Jobs that share the flow, and the tracks, of one sequence."""
    sequences: Names | str | None
    """Sequences to restrict a dataset to, a list or names joined by commas; null for all.

    A name applies to every dataset that has it, and DATASET/NAME to that dataset alone.
    """
    preflight: bool = True
    """Whether a failed preflight check stops the run. If not, it is a warning."""
    complete_stores: bool = False
    """Whether flow has gaps that no job reads, and scores come from masks of all frames."""
    excerpt_choice: Literal["events", "even"] = "events"
    """With even, excerpts are spread over any change, and fewer than 16 videos get 8 or more."""
    repeated_frames: Literal["skip", "keep"] = "skip"
    """With skip, motion in your own videos is measured between distinct pictures."""
    no_masks: bool = False
    """Whether the videos of a collection get no PNG files, as with `lrtl predict --no-masks`."""
    pretrained_lrtl: bool = True
    """Whether anything may use the bundled LRTL network, which was trained on DAVIS."""
    seeds: (
        Seeds | NonNegativeInt | Annotated[str, Field(pattern="^ *[0-9]+( *, *[0-9]+)* *$")] | None
    )
    """Seeds to train with, also as 0,1,2; null for those of the dataset or the preset."""
    stills: list[OneOfStills]
    """Still-image benchmarks on which networks are scored."""
    movi_source: str | None
    """Folder of MOVi-F's TFRecords, or of exported videos."""
    movi_methods: Annotated[
        list[Literal["kmeans", "ssc", "lrr", "lsr", "lrtl"]], Field(min_length=1)
    ]
    """Methods that segment videos by ground-truth trajectories; each is a row of the table."""
    movi_videos: PositiveInt
    """Videos of MOVi-F and movi_mini that are segmented."""
    stores: Stores
    """Named flow and tracks that experiments can select."""
    experiments: dict[Name, Experiment]
    """Experiments by name. Each states how it differs from the dataset's settings."""
    paper_merge: Overlay | str | None
    """The paper's merging, with which its tables are also scored; null skips that."""
    presets: dict[str, Preset]
    """Presets by name. Each states how it differs from the top-level sections."""
    datasets: dict[DatasetName, Dataset]
    """The settings in which each dataset differs from the preset, and the `folder` of your own."""
    tables: dict[str, Names]
    """Maps each dataset to the experiments that are the rows of its table, in order."""
    paper_tables: dict[Name, PaperTable]
    """The tables under results/tables/, by name."""
    merges: dict[Name, Overlay] = {}
    """Named ways of merging, of format version 1: `lrtl.NAME` is `lrtl` merged in that way."""
    evaluation: dict[Literal["crf"], Literal["none", "gwm"]] = {}
    """Of format version 1; it has no effect."""
    defaults: Any = None
    """Of versions 0.8.0 to 0.10.0; it has no effect."""


def read_config(root: Path) -> dict:
    """Read the config of a checkout as its workflow has it, without checking it."""
    return layered(root, [root / CONFIG])


def check(config: dict) -> None:
    """Check a config, and replace its values by the checked ones, as `"2"` by 2.

    Args:
        config: all layers put together; see `lrtl.settings.layers`.

    Raises:
        ValueError: the setting is named, with what is expected. Of the rows of papers' tables only
            the names are looked up: `check_run` is for those that are planned.
    """
    try:
        config |= Config(**without_merges(config)).model_dump(exclude_unset=True)
    except TypeError:
        odd = [key for key in config if not isinstance(key, str)]
        raise ValueError(f"config.{odd[0]} is unknown") from None
    except ValidationError as error:
        fault = error.errors(include_url=False)[0]
        quotes = "; put text in quotes, and after --config quote it twice: KEY='\"TEXT\"'"
        remedy = quotes if fault["type"] == "string_type" else ""
        if fault["type"] == "model_type" and fault["loc"][:-1] == ("datasets",):
            remedy = f"; name a folder as `{fault['loc'][-1]}: {{folder: PATH}}`"
        raise ValueError(f"config.{explain(error)}{remedy}") from error
    _check_datasets(config)
    name_teachers(config)
    aliases = expand_merges(config)
    _add_custom_stores(config)
    for where, section, overlay in _overlays(config):
        follows = ["flow"] if where.startswith("stores.tracks.") else []
        stated = {key: value for key, value in overlay.items() if key not in follows}
        _check_overlay(f"config.{where}", SECTIONS[section], config[section] | stated, stated)
        overlay |= {key: converted(section, key, value) for key, value in stated.items()}
    for name, stated in config["experiments"].items():
        said, where = {*stated, *chain(*stated.get("presets", {}).values())}, f"experiments.{name}"
        useless, where = [key for key in UNTRAINED if key in said], f"config.{where}"
        expected = "none of these with `of`, which reuses a trained network"
        require(not (stated.get("of") and useless), where, useless, expected)
        adapts = "adapt" not in said or "adapt" in stated
        require(adapts, f"{where}.adapt", None, "a number of steps, because a preset overrides it")
        unknown = sorted(stated.get("presets", {}).keys() - config["presets"].keys())
        require(not unknown, f"{where}.presets", unknown, f"some of {', '.join(config['presets'])}")
    for name, preset in config["presets"].items():
        like, expected = preset.get("like"), f"one of {', '.join(config['presets'])}"
        require(like in (None, *config["presets"]), f"config.presets.{name}.like", like, expected)
    config["experiments"] |= aliases
    for key in ("mirror", "movi_source"):
        config[key] = config[key] and os.path.expanduser(config[key])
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


def _check_datasets(config: dict) -> None:
    """Stop at a dataset that is neither built in nor a folder, and give each folder a table."""
    folders, built_in = folders_of(config), (*DATASETS, *RIGID)
    for name in config["datasets"]:
        where = f"config.datasets.{name}"
        if name in folders and name in (*built_in, SYNTHETIC):
            raise ValueError(
                f"{where} is a built-in dataset, and of these only davis takes a `folder`; use "
                "`mirror` for its archive and `motion` for its flow and tracks. Under another "
                f"name, the folder is scored on all annotated frames, not by the protocol of {name}"
            )
        expected = f"a built-in dataset ({', '.join(built_in)}), or `{name}: {{folder: PATH}}`"
        require(name in (*folders, *built_in), where, name, expected)
    spellings: dict[str, str] = {}
    for name in folders:
        if (other := spellings.setdefault(name.casefold(), name)) != name:
            raise ValueError(f"config.datasets.{name} and {other} differ only in case; rename one")
    known = [*DATASETS, *folders]
    for name, stated in config["experiments"].items():
        for index, other in enumerate(stated.get("joint_with", [])):
            where = f"config.experiments.{name}.joint_with.{index}"
            require(other in known, where, other, f"one of {', '.join(known)}")
    rows = [*FOLDER_ROWS, *([SELF_TRAINED] if config["preset"] == "laptop" else [])]
    for name in folders:
        config["tables"].setdefault(name, [*rows])


def custom_settings(config: dict) -> Iterator[tuple[dict, str]]:
    """Yield each section that names a user's code, with the key of that name."""
    for _, section, overlay in _overlays(config):
        if section in KEYS and is_custom(overlay.get(KEYS[section])):
            yield overlay, KEYS[section]


def _add_custom_stores(config: dict) -> None:
    """Give each of a user's trackers a store, whose name suits a file."""
    names = [section[key] for section, key in custom_settings(config) if key == "tracker"]
    for stated in config["experiments"].values():
        if is_custom(name := stated.get("tracks")):
            names.append(name)
            stated["tracks"] = store_name(name)
    for name in names:
        store = config["stores"]["tracks"].setdefault(store_name(name), {"tracker": name})
        if store.get("tracker") != name or store_name(name) in TRACKERS:
            raise ValueError(f"config: {name} would share the store {store_name(name)}; rename it")


def converted(section: str, key: str, value: Any) -> Any:
    """Convert a setting that has passed its check to its declared type, with lists for tuples."""
    adapter = _adapter(section, key)
    return adapter.dump_python(adapter.validate_python(value), mode="json")


@cache
def _adapter(section: str, key: str) -> TypeAdapter:
    return TypeAdapter(SECTIONS[section].__annotations__[key])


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
            yield f"stores.{kind}.{name}", kind, overlay
    for name, overlay in config.get("merges", {}).items():
        yield f"merges.{name}", "merge", overlay
    yield "paper_merge", "merge", config["paper_merge"] or {}


def _check_overlay(where: str, stage: Any, settings: dict, overlay: dict) -> None:
    """Stop at a setting of an overlay that its section does not know, or of a wrong value.

    Whether settings fit together is for the layers that are used together.
    """
    files = {field.name for field in fields(stage) if field.default is None}
    require(
        not files & overlay.keys(),
        where,
        sorted(overlay),
        f"none of {files}, which the workflow sets",
    )
    try:
        stage(**settings)
    except ValidationError as error:
        faults = [f for f in error.errors() if f["loc"]]
        if faults and (faults[0]["loc"][0] in overlay or "missing" in faults[0]["type"]):
            raise ValueError(f"{where}.{explain(error)}") from error
