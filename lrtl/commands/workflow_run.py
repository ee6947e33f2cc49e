"""The qualities that train a network on the clips, by running the workflow."""

import json
import logging
import os
import shutil
from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import IO

import numpy as np
import pandas as pd
import torch
import yaml

from lrtl.clips.excerpts import choose_excerpts
from lrtl.clips.ignored import Ignored
from lrtl.clips.qualities import Config, Options
from lrtl.clips.segmentation import Segmentation
from lrtl.commands.jobs import ROOT, Stopped, run
from lrtl.commands.plan import as_text, estimate
from lrtl.commands.progress import Progress
from lrtl.datasets.clips import Shot, archive_of
from lrtl.files.images import read_ids
from lrtl.files.packed import Packed
from lrtl.files.whole import checked, whole_file
from lrtl.inference.runs import WEIGHTS
from lrtl.machine.clock import Clock
from lrtl.machine.cores import FETCH_MIRROR
from lrtl.objects.linking import OBJECTS_FILE
from lrtl.postprocess.static_scene import MOTION_FILE
from lrtl.proposer.proposals import QUICK_FLOW
from lrtl.settings.layers import CONFIG, overlay
from lrtl.workflow.replacing import REPLACED, RESULTS

SETTINGS = "clips.yaml"  # in a work folder: the settings of the call
SIZES = (("flow", "size"), ("tracks", "size"), ("samples", "flow_size"), ("network", "input_size"))

logger = logging.getLogger(__name__)


def train_on(
    shots: list[Shot], work: Path, options: Options, lock: IO, clock: Clock | None = None
) -> Callable[[Shot], Segmentation]:
    """Train a network on shots in a locked work folder, continuing the work of earlier calls.

    Returns:
        A function that reads the result of a shot.

    Raises:
        Failed: a job failed.
        Stopped: the training was interrupted.
    """
    if options.quality == "paper" and not torch.cuda.is_available():
        raise ValueError("--quality paper would take days without a GPU; use fast or cpu")
    arguments, name = snakemake_arguments(shots, work, options), f"clips/{options.experiment}/seed0"
    plan = estimate(arguments, work)
    logger.info(as_text(plan))
    shares, weights = f"foreground/{name}.csv", work / RESULTS / "runs" / name / WEIGHTS
    if (
        "train" in plan["rule"].to_numpy()
        and weights.exists()
        and (work / RESULTS / shares).exists()
    ):
        # The workflow keeps the network that it replaces, and `lrtl predict` needs this with it.
        _copy(work / RESULTS / shares, work / REPLACED / shares)
    machine = ["--cores", str(options.cores), "--resources", f"gpu={torch.cuda.device_count()}"]
    try:
        with _mirror_in_environment(options.mirror), Progress(plan) as progress:
            run([*arguments, *machine], work, lock, progress.follow)
    except Stopped as error:
        raise type(error)(f"{error}\nThe same command continues from {work}") from error
    if clock:
        for path in sorted(work.glob("benchmarks/*/**/*.tsv")):
            seconds = pd.read_csv(path, sep="\t")["cpu_time"].sum()  # short jobs have none
            clock.spent.append((path.relative_to(work).parts[1], float(seconds)))
    if options.applied_by:  # `lrtl predict` looks for the shares under the name of the run
        name = f"clips/{options.applied_by}/seed0"
        _copy(work / RESULTS / f"foreground/{name}.csv", work / RESULTS / shares)
    return lambda shot: read_result(shot, work / RESULTS, name, options.ignored)


def snakemake_arguments(shots: list[Shot], work: Path, options: Options) -> list[str]:
    """Write the shots and the settings into a work folder, and return Snakemake's arguments."""
    excerpts, overrides = choose_excerpts(shots) if options.applied_by else [], options.overrides
    if excerpts:
        used, total = (sum(shot.length for shot in some) for some in (excerpts, shots))
        logger.info(f"The network is trained on {used} of {total} frames, and segments all")
    for shot in (*shots, *excerpts):
        shot.save((work / archive_of(shot.name)).parent)
    stores = {}
    if sum(shot.upright for shot in shots) > len(shots) / 2:
        turned = {s: {key: sorted(options.settings[s][key], reverse=True)} for s, key in SIZES}
        overrides = overlay(overrides, turned)
        stores = {"flow": {"instant": {"size": QUICK_FLOW.size[::-1]}}} if excerpts else {}
    call = {
        "preset": str(options.quality),
        "clips": [shot.name for shot in (*shots, *excerpts)],
        "stores": stores,
        "datasets": {"clips": overrides},
        "tables": {"clips": [options.applied_by or options.experiment]},
        "seeds": [0],
        "sequences": None,
    }
    # The mirror may hold a password, and is passed in the environment.
    _write_yaml(work / CONFIG, {k: v for k, v in options.user_config.items() if k != "mirror"})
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

    about = json.loads((objects / OBJECTS_FILE).read_text("utf-8"))
    return Segmentation(
        read(masks).through(lambda mask: mask > 0),
        read(objects),
        about["stability"],
        partial(_copy, results / f"pictures/clips/motion/{shot.name}.png"),
        notes={path.name: path.read_bytes() for path in masks.glob(MOTION_FILE)},
        scene=about.get("scene", {}),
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
