"""`lrtl predict`: apply a trained network to new images and videos."""

import logging
import os
from contextlib import suppress
from pathlib import Path
from typing import Annotated

from cyclopts import Parameter
from pydantic import NonNegativeInt, PositiveInt

from lrtl.clips.clip_masks import WORK
from lrtl.clips.finding import is_results
from lrtl.clips.folder import is_output_folder
from lrtl.clips.ignored import Ignored
from lrtl.clips.networks import find_networks
from lrtl.clips.prediction import Predictor, stated_for
from lrtl.clips.qualities import Options, stated_count
from lrtl.clips.timing import Timing, parse_frames
from lrtl.commands.segment import segment_paths
from lrtl.files.outputs import outputs_in
from lrtl.inference.runs import WEIGHTS, folder_of
from lrtl.machine.cores import usable_cores
from lrtl.masks.shares import find_shares
from lrtl.media import pictures, videos
from lrtl.media.contents import check_there
from lrtl.settings.methods import PHOTO_NETWORK
from lrtl.settings.resolve import SELF_TRAINED
from lrtl.settings.user import bundled_run

TEACHER = "lrtl_rescaled"  # the experiment that is trained before the recommended one

logger = logging.getLogger(__name__)


def predict_paths(
    run: Path | None = None,
    paths: list[Path] | None = None,
    out: Annotated[Path | None, Parameter(name=["--out", "-o"])] = None,
    backbone_weights: Path | None = None,
    adapt: NonNegativeInt = 0,
    *,
    count: PositiveInt | None = None,
    frames: str = ":",
    times: str | None = None,
    every: PositiveInt = 1,
    fps: float | str | None = None,
    ignore: Path | None = None,
    no_masks: bool = False,
    skip_damaged: bool = False,
    no_cuts: bool = False,
    threads: Annotated[int | None, Parameter(show=False)] = None,  # every subcommand lists it
) -> None:
    """Apply a trained network to images and videos. It needs no motion.

    `lrtl predict photo.jpg -o out` uses the bundled network, which marks what can move: people,
    animals and vehicles. It was trained on DAVIS, whose README names both CC BY and CC BY-NC.

    The output is that of `lrtl segment`: masks, object ids, overlays and `index.html`. After an
    interruption, the same command continues. A folder's images are the frames of a clip if they are
    one series of one size, and otherwise single photos. Black bars are cropped. The settings
    `objects` and `repeated_frames` are those of the run's project, or of `config.yaml` here.

    Args:
        run: a project, a run's folder, or its weights file. A project stands for its run of
            lrtl_self_trained, or its only run. Leave it out for the bundled network.
        paths: images, videos, folders of frames, or folders that hold them at any depth.
        out: the output folder, which is required. It must not contain an input.
        backbone_weights: the pretrained weights of the backbone, in place of a download.
        adapt: steps of test-time adaptation to the motion of each clip; GWM uses 20.
        count: the number of individuals before a fixed camera, if you know it.
        frames: use only the frames FIRST:END of each clip, such as 0:100. END is exclusive.
        times: use only the times START-END of each clip, such as 10-25.5 in seconds, or 1:30-2:00.
        every: use only every Nth frame.
        fps: the frames per second of clips without timestamps.
        ignore: an image that marks a region to ignore, in white on black or on a transparent layer.
        no_masks: write no PNG files and no overlay for videos, as in lrtl segment.
        skip_damaged: continue past damaged frames. They are reported, and get no masks.
        no_cuts: let objects keep their ids, however suddenly the picture changes.
        threads: cores to use; by default all that this process may use.

    Raises:
        ValueError: the run is not finished; or some inputs failed, after the others are done.
    """
    if run is None or _is_input(Path(run)):
        run, paths = bundled_run(Path.cwd()), [*filter(None, [run]), *(paths or [])]
    if not paths or out is None:
        if not paths:
            check_there(Path(run))
        missing = "the output folder" if paths else "an image or a video"
        raise ValueError(f"{missing} is missing; the call is lrtl predict [RUN] PATHS -o FOLDER")
    if run == PHOTO_NETWORK:
        logger.info("Using the bundled network, which marks what can move, even if it stands still")
    timing = Timing.parse(times, fps)
    first, end = parse_frames(frames, timing)
    ignored, cores = Ignored.read(Path(ignore)) if ignore else None, threads or usable_cores()
    network = Predictor(run := find_run(run), backbone_weights, adapt)
    config, unread = stated_for(run, Path.cwd())
    options = Options(
        overrides=stated_count(count),
        user_config=config,
        cores=cores,
        ignored=ignored,
        unread_config=unread,
        timing=timing,
        network=network,
    )
    segment_paths(
        paths, Path(out), options, first, end, every, skip_damaged, no_cuts, no_masks=no_masks
    )


def _is_input(path: Path) -> bool:
    """Tell an image, a video or a folder with any from a network, which may be unfinished."""
    suffixes = {*pictures.SUFFIXES, *videos.SUFFIXES}
    if not path.is_dir():
        is_other = path.is_file() and path.suffix not in (".safetensors", ".pth", ".pt", ".yaml")
        return path.suffix.lower() in suffixes or is_other
    if is_output_folder(path):  # the user's own files may lie beside the outputs
        own = {*path.iterdir()} - outputs_in(path)
        return not find_networks(path / WORK) and any(p.suffix.lower() in suffixes for p in own)
    if (path / WEIGHTS).exists() or _runs_folder(path):
        return False
    files = (name for *_, names in os.walk(path, followlinks=True) for name in names)
    return any(Path(name).suffix.lower() in suffixes for name in files)


def _runs_folder(path: Path) -> Path | None:
    """Find the runs that a project, its results, or a folder between those and a run stands for."""
    if (path / "results/runs").exists() or (
        is_results(path / "results") and (path / "Snakefile").exists()
    ):
        return path / "results/runs"
    if is_results(path):
        return path / "runs"
    above = [path.resolve(), *path.resolve().parents][:3]
    return path if any(one.name == "runs" and is_results(one.parent) for one in above) else None


def _only_run(path: Path, runs: Path) -> Path:
    """Choose the one run in a folder, or else the one of the recommended experiment."""
    found = sorted(file.parent for file in runs.rglob(WEIGHTS))
    recommended = [run for run in found if run.parent.name == SELF_TRAINED]
    if found and all(map(_teaches, found)):
        target = f"{found[0].parent.parent.name}_network"
        raise ValueError(
            f"the training of {SELF_TRAINED} in {path} is unfinished, and {found[0]} is only its "
            f"teacher; in the project, run: snakemake --cores all {target}"
        )
    if len(chosen := recommended or found) != 1:
        remedy = f"name one of {', '.join(map(str, found))}" if found else "train one first"
        raise ValueError(f"{path} has {len(found)} trained networks; {remedy}")
    logger.info(f"Using the network {chosen[0]}")
    return chosen[0]


def _teaches(run: Path) -> bool:
    """Tell whether a run is a teacher of self-training that was not made ready to predict."""
    with suppress(ValueError):
        return not find_shares(run)
    return run.parent.name == TEACHER


def find_run(path: Path) -> Path:
    """Find the run that a path means, which may be an output folder of `lrtl segment`.

    Raises:
        ValueError: an output folder holds no network or several.
    """
    path = folder_of(path)
    if (path / WORK).is_dir() and is_output_folder(path):
        found = find_networks(path / WORK)
        if len(found) != 1:
            again = "to train one, run `lrtl init`"
            remedy = f"name one of {', '.join(map(str, found))}" if found else again
            raise ValueError(f"lrtl segment left {len(found)} trained networks in {path}; {remedy}")
        return found[0]
    if path.is_dir() and not (path / WEIGHTS).exists() and (folder := _runs_folder(path)):
        return _only_run(path, folder)
    return path
