"""`lrtl predict`: apply a trained network to new images and videos."""

import logging
import os
from pathlib import Path
from typing import Annotated

from cyclopts import Parameter
from pydantic import NonNegativeInt, PositiveInt

from lrtl.clips.clip_masks import WORK
from lrtl.clips.failures import Failures
from lrtl.clips.finding import find_all_clips, is_results
from lrtl.clips.folder import PREDICTED, OutputFolder, is_output_folder
from lrtl.clips.networks import find_networks
from lrtl.clips.predicted import name_outputs, write_prediction
from lrtl.clips.prediction import Predictor
from lrtl.clips.qualities import Options
from lrtl.clips.survey import WHOLE, Selection
from lrtl.clips.timing import Timing, parse_frames
from lrtl.clips.waiting import expect, settle
from lrtl.commands.shot_loop import segment_shots, work_groups
from lrtl.compat.outputs import FIRST_RUN
from lrtl.inference.runs import WEIGHTS, folder_of
from lrtl.machine.cores import usable_cores
from lrtl.machine.device import using_device
from lrtl.media import pictures, videos
from lrtl.media.contents import check_there
from lrtl.media.decoding import content_of, is_image
from lrtl.settings.methods import PHOTO_NETWORK
from lrtl.settings.resolve import SELF_TRAINED
from lrtl.settings.user import bundled_run

logger = logging.getLogger(__name__)


def predict_paths(
    run: Path | None = None,
    paths: list[Path] | None = None,
    out: Annotated[Path | None, Parameter(name=["--out", "-o"])] = None,
    backbone_weights: Path | None = None,
    adapt: NonNegativeInt = 0,
    *,
    frames: str = ":",
    times: str | None = None,
    every: PositiveInt = 1,
    fps: float | str | None = None,
) -> None:
    """Apply a trained network to images and videos. It needs no motion.

    `lrtl predict photo.jpg -o out` uses the bundled network, which marks what can move: people,
    animals and vehicles. It was trained on DAVIS, whose README names both CC BY and CC BY-NC.

    Each input gets a folder with one mask per frame, and an overlay. A folder's images are the
    frames of a clip if they are one series of one size, and otherwise single photos. Black bars are
    cropped.

    Args:
        run: the output folder of an `lrtl segment` call that trained a network, a run's folder, or
            its weights file. A project stands for its run of lrtl_self_trained, or its only run.
            Leave it out for the bundled network.
        paths: images, videos, folders of frames, or folders that hold them at any depth.
        out: the output folder, which is required. It must not contain an input.
        backbone_weights: the pretrained weights of the backbone, in place of a download.
        adapt: steps of test-time adaptation to the motion of each clip; GWM uses 20.
        frames: use only the frames FIRST:END of each clip, such as 0:100. END is exclusive.
        times: use only the times START-END of each clip, such as 10-25.5 in seconds, or 1:30-2:00.
        every: use only every Nth frame.
        fps: the frames per second of clips without timestamps.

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
    selection = Selection(*parse_frames(frames, timing), every)
    failures, out, contents = Failures(), Path(out), {}
    for clip in find_all_clips(paths, out, failures, min_frames=1):
        with failures.caught():
            contents[clip] = content_of(clip)
    with using_device():
        names, predictor = name_outputs(contents, out), Predictor(find_run(run), backbone_weights)
        written = {}
        expect(out, contents if len(contents) > 1 else ())  # a single input fails as a whole
        for clip, content in contents.items():
            with failures.caught(clip=clip):
                part, rate = WHOLE, None
                if not is_image(clip):
                    part, rate = timing.select_in(clip, selection), timing.rate_of(clip)
                masks = out / names[clip]
                written[clip] = write_prediction(predictor, clip, content, masks, adapt, part, rate)
    finished = (clip for clip in contents if (out / names[clip] / PREDICTED).exists())
    settle(out, finished, failures.by_clip)
    if kept := [*written.values()].count(False):
        logger.info(f"Kept {kept} of {len(contents)} results from an earlier call in {out}")
    failures.raise_any(len(written))


def _is_input(path: Path) -> bool:
    """Tell an image, a video or a folder with any from a network, which may be unfinished."""
    suffixes = {*pictures.SUFFIXES, *videos.SUFFIXES}
    if not path.is_dir():
        is_other = path.is_file() and path.suffix not in (".safetensors", ".pth", ".pt", ".yaml")
        return path.suffix.lower() in suffixes or is_other
    if is_output_folder(path) or (path / WEIGHTS).exists() or _runs_folder(path):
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
    if len(chosen := recommended or found) != 1:
        remedy = f"name one of {', '.join(map(str, found))}" if found else "train one first"
        raise ValueError(f"{path} has {len(found)} trained networks; {remedy}")
    logger.info(f"Using the network {chosen[0]}")
    return chosen[0]


def find_run(path: Path) -> Path:
    """Find the run that a path means, which may be an output folder of `lrtl segment`.

    The first release always trained, into a run called `lrtl`. That path still works: it means the
    network in its work folder, and if there is none, one is trained on the folder's clips.

    Raises:
        ValueError: an output folder holds no network or several.
    """
    path, runs = folder_of(path), f"results/runs/clips/*/seed0/{WEIGHTS}"
    if (path / WORK).is_dir() and is_output_folder(path):
        found = find_networks(path / WORK)
        if len(found) != 1:
            again = "run it with --quality lrtl, and without --keep-nothing"
            remedy = f"name one of {', '.join(map(str, found))}" if found else again
            raise ValueError(f"lrtl segment left {len(found)} trained networks in {path}; {remedy}")
        return found[0]
    if path.is_dir() and not (path / WEIGHTS).exists() and (folder := _runs_folder(path)):
        return _only_run(path, folder)
    if path.exists() or not path.match(f"{WORK}/*/results/runs/{FIRST_RUN}"):
        return path
    work = path.parents[4]
    if not any(work.glob(runs)) and work.name == "together" and is_output_folder(work.parents[1]):
        _train(OutputFolder(work.parents[1]))
    return max(work.glob(runs), key=os.path.getmtime, default=path / WEIGHTS).parent


def _train(folder: OutputFolder) -> None:
    """Train a network on the shots of an output folder, and leave their masks as they are."""
    options, failures = Options("fast", cores=usable_cores()), Failures()
    if shots := folder.recorded_shots():
        logger.warning(
            f"{folder.path} has no trained network, so one is trained as by --quality fast"
        )
        groups = {"together": work_groups(shots, options)["together"]}
        segment_shots(groups, shots, None, lambda *_: None, folder.work, options, failures)
        failures.raise_any()
