"""The qualities that train a network on the clips, by running the workflow."""

import json
import logging
import os
import shutil
from collections.abc import Callable, Collection, Generator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import IO, NamedTuple

import numpy as np
import pandas as pd
import torch
import yaml

from lrtl.clips.excerpts import EXCERPT_FRAMES, FINE_TUNING_FRAMES, Choice, choose_excerpts
from lrtl.clips.familiarity import choose_start
from lrtl.clips.folder import remove
from lrtl.clips.ignored import Ignored
from lrtl.clips.networks import SETTINGS, run_in
from lrtl.clips.qualities import Config, Options
from lrtl.clips.segmentation import Segmentation
from lrtl.commands.jobs import ROOT, TOLD, Failed, Stopped, run
from lrtl.commands.plan import read_dry_run
from lrtl.commands.progress import Progress
from lrtl.datasets.clips import EXCERPT_MARK, Shot, archive_of
from lrtl.datasets.layout import Sequence
from lrtl.files.images import read_ids
from lrtl.files.packed import Packed
from lrtl.files.whole import checked, whole_file
from lrtl.inference.runs import WEIGHTS
from lrtl.machine.clock import Clock
from lrtl.machine.cores import CHOSEN_DEVICE, FETCH_MIRROR
from lrtl.machine.gpu import probe
from lrtl.machine.timings import FOLDER as TIMINGS
from lrtl.machine.timings import read_timings
from lrtl.masks.shares import copy_shares, find_shares
from lrtl.objects.labels import OBJECTS_FILE
from lrtl.postprocess.static_scene import MOTION_FILE
from lrtl.proposer.proposals import QUICK_FLOW
from lrtl.settings.layers import CONFIG, PACKAGE, overlay, read_yaml
from lrtl.settings.pretrained import KEY
from lrtl.workflow.estimates import describe_total, tabulate
from lrtl.workflow.preflight import HEADING
from lrtl.workflow.replacing import RESULTS

SIZES = (("flow", "size"), ("tracks", "size"), ("samples", "flow_size"), ("network", "input_size"))

logger = logging.getLogger(__name__)


class Training(NamedTuple):
    """A planned call of the workflow."""

    arguments: list[str]  # of Snakemake
    plan: pd.DataFrame  # see `tabulate`
    settings: Config  # as they are once the initial weights are chosen


def choose_gpus(quality: str) -> int:
    """Count the GPUs that jobs may use, without opening one in this process.

    Raises:
        ValueError: the chosen device cannot train, or the quality needs a GPU.
    """
    chosen, count = os.environ.get(CHOSEN_DEVICE, ""), torch.cuda.device_count()
    if chosen.startswith("mps"):
        raise ValueError(f"training needs float64, which {chosen} lacks; use --device cpu")
    if chosen:
        count = int(chosen != "cpu")
    if count and (error := probe(chosen)[0]):
        if chosen:
            raise ValueError(f"device {chosen} cannot be used ({error}); use --device cpu")
        logger.warning(f"Using the CPU, because the GPU cannot be used ({error})")
        count = 0
    if quality == "paper" and not count:
        raise ValueError("--quality paper would take days without a GPU; use --quality lrtl")
    return count


def plan_training(shots: list[Shot], work: Path, options: Options, gpus: int) -> Training:
    """Prepare a locked work folder for training on shots, and estimate the work that is left.

    Raises:
        Failed: this machine lacks something that the jobs need.
    """
    options = choose_start(shots, work, options)
    arguments = snakemake_arguments(shots, work, options, gpus)
    jobs, notices = read_dry_run(arguments, work)
    for notice in (one for one in notices if one.startswith(HEADING)):
        lines = [line.rstrip(",") for line in notice.splitlines()[1:] if "`--" not in line]
        if any(line.startswith("- ") and not line.startswith("- Warning") for line in lines):
            raise Failed("\n".join(["training cannot start:", *lines]))
        logger.warning("\n".join(lines))
    machine = ["--cores", str(options.cores), "--resources", f"gpu={gpus}"]
    settings = options.flat_settings | {"fine-tuned": bool(options.fine_tuning)}
    return Training([*arguments, *machine], tabulate(jobs, work), settings)


def announce(trainings: Collection[Training]) -> None:
    """Log one line with the estimate for all networks of a call."""
    if plans := [one.plan for one in trainings if not one.plan.empty]:
        networks = f"{len(trainings)} networks" if len(trainings) > 1 else "one network"
        logger.info(f"In total: {describe_total(pd.concat(plans))}, with {networks}")


def complete_run(run: Path) -> None:
    """Give a run of an earlier release the file that it needs to predict elsewhere."""
    with suppress(ValueError):
        copy_shares(find_shares(run), run)


def train_on(
    training: Training, work: Path, options: Options, lock: IO, clock: Clock | None = None
) -> Callable[[Shot], Segmentation]:
    """Train or restore a network in a locked work folder, continuing the work of earlier calls.

    Returns:
        A function that reads the result of a shot.

    Raises:
        Failed: a job failed.
        Stopped: the training was interrupted.
    """
    network = run_in(work, options.experiment)
    if "train" in training.plan["rule"].to_numpy() and (network / WEIGHTS).exists():
        logger.warning(
            "This call replaces the network of an earlier one. That network is kept, and "
            "repeating its command restores it."
        )
    try:
        with _mirror_in_environment(options.mirror), Progress(training.plan) as progress:
            run(training.arguments, work, lock, progress.follow)
    except Stopped as error:
        raise type(error)(f"{error}\nRun the same command again to continue.") from error
    forget_paths(work)
    if clock:
        for timing in sorted(read_timings(work), key=lambda timing: timing.arguments):
            clock.spent.append((timing.arguments[0], timing.cpu_seconds or timing.seconds))
    name = f"clips/{options.applied_by or options.experiment}/seed0"
    copy_shares(work / RESULTS / f"foreground/{name}.csv", network)

    def result_of(shot: Shot) -> Segmentation:
        result = read_result(shot, work / RESULTS, name, options.ignored)
        return result._replace(settings=training.settings)

    return result_of


def forget_paths(work: Path) -> None:
    """Remove the user's paths from a finished work folder. The next training writes them again."""
    for path in (work / archive_of("")).parent.glob("*.json"):
        with suppress(ValueError):
            shot = Shot.open(path)
            replace(shot, clip=Path(shot.clip).name).save(path.parent)
    for path in (work / TIMINGS).glob("*.json"):  # they name the bundled weights
        path.write_text(path.read_text().replace(json.dumps(f"{PACKAGE.parent}/")[1:-1], ""))
    config = read_yaml(work / CONFIG)
    for dataset in config.get("datasets", {}).values():
        dataset |= {
            key: Path(dataset[key]).name for key in ("folder", "motion") if dataset.get(key)
        }
    _write_yaml(work / CONFIG, config)
    for name in (TOLD, ".snakemake/log", ".snakemake/metadata", ".snakemake/iocache"):
        remove(work / name)


def snakemake_arguments(
    shots: list[Shot], work: Path, options: Options, gpus: int = 0
) -> list[str]:
    """Write the shots and the settings into a work folder, and return Snakemake's arguments."""
    overrides = options.overrides
    length = FINE_TUNING_FRAMES if options.fine_tuning else EXCERPT_FRAMES
    choice = Choice.of(work, options.user_config)
    excerpts = choose_excerpts(shots, length, choice) if options.applied_by else []
    if excerpts:
        used, total = (sum(shot.length for shot in some) for some in (excerpts, shots))
        logger.info(f"The network is trained on {used} of {total} frames, and segments all")
        spans = (f"{e.first} to {e.last} of {e.name.rpartition(EXCERPT_MARK)[0]}" for e in excerpts)
        logger.info(f"Its excerpts are the frames {', '.join(spans)}")
    for shot in (*shots, *excerpts):
        shot.save((work / archive_of(shot.name)).parent)
    stores = {}
    if sum(shot.upright for shot in shots) > len(shots) / 2:
        turned = {s: {key: sorted(options.settings[s][key], reverse=True)} for s, key in SIZES}
        overrides = overlay(overrides, turned)
        stores = {"flow": {"instant": {"size": QUICK_FLOW.size[::-1]}}} if excerpts else {}
    call: Config = {
        "preset": str(options.quality),
        "presets": {str(options.quality): {"gpu": gpus > 0}},
        "clips": [shot.name for shot in (*shots, *excerpts)],
        "stores": stores,
        "datasets": {"clips": overrides},
        "tables": {"clips": [options.applied_by or options.experiment]},
        "seeds": [0],
        "sequences": None,
    }
    if options.from_scratch:  # no job of the workflow may then use the bundled network
        call[KEY] = False
    # The mirror may hold a password, and is passed in the environment.
    own = {key: value for key, value in options.user_config.items() if key != "mirror"}
    _write_yaml(work / CONFIG, overlay(options.fine_tuning, own))
    _write_yaml(work / SETTINGS, call)
    where = ["--snakefile", str(ROOT / "Snakefile"), "--directory", str(work)]
    where += ["--workflow-profile", str(ROOT / "profiles/default")]  # not the current folder's
    return ["clips", *where, "--configfile", str(work / SETTINGS)]


def read_result(
    shot: Shot, results: Path, run: str, ignored: Ignored | None = None
) -> Segmentation:
    """Read the masks that the workflow made of a shot, with its letterbox, less any region."""
    masks, objects = (checked(results / kind / run / shot.name) for kind in ("masks", "objects"))

    visible = ~ignored.at((shot.height, shot.width)) if ignored else np.True_

    def read(folder: Path) -> Packed:
        images = (shot.bars.put_back(read_ids(folder / f"{name}.png")) for name in shot.names())
        return Packed(image * visible for image in images)

    frames = results / "datasets/clips" / shot.name
    about = json.loads((objects / OBJECTS_FILE).read_text("utf-8"))
    return Segmentation(
        read(masks).through(lambda mask: mask > 0),
        read(objects),
        about["stability"],
        partial(_copy, results / f"pictures/clips/motion/{shot.name}.png"),
        notes={path.name: path.read_bytes() for path in masks.glob(MOTION_FILE)},
        scene=about.get("scene", {}),
        uncertain=lambda _names: about.get("uncertain"),
        repeats=Sequence.distinct(frames).repeats if frames.exists() else None,
    )


@contextmanager
def _mirror_in_environment(mirror: str | None) -> Generator[None]:
    before = os.environ.get(FETCH_MIRROR)
    if mirror:  # jobs run in the work folder
        os.environ[FETCH_MIRROR] = (
            mirror if "://" in mirror else str(Path(mirror).expanduser().resolve())
        )
    try:
        yield
    finally:
        os.environ.pop(FETCH_MIRROR, None)
        os.environ.update({FETCH_MIRROR: before} if before else {})


def _copy(source: Path, path: Path) -> None:
    with whole_file(path, record=False) as temporary:
        shutil.copyfile(source, temporary)


def _write_yaml(path: Path, config: Config) -> None:
    with whole_file(path, record=False) as temporary:
        plain = json.loads(json.dumps(config))  # no tuples, no aliases
        temporary.write_text(yaml.safe_dump(plain), "utf-8")
