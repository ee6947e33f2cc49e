"""`lrtl.segment`, `lrtl.predict`, `lrtl.predict_objects` and `lrtl.load_network`."""

import logging
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext
from functools import wraps
from itertools import islice
from numbers import Integral
from os import PathLike
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from lrtl.clips.clip_masks import WORK
from lrtl.clips.failures import Failures
from lrtl.clips.finding import find_one_clip
from lrtl.clips.frame_clock import at_rate
from lrtl.clips.qualities import DEFAULT_QUALITY, Options, stated_count, stated_settings
from lrtl.clips.segmentation import Segmentation
from lrtl.clips.shots import ShotReader
from lrtl.clips.summary import describe_bars
from lrtl.clips.survey import Selection, Surveys
from lrtl.clips.timing import NO_TIMING, Timing, parse_frames
from lrtl.clips.training_free import Pictures
from lrtl.commands.shot_loop import Source, segment_shots
from lrtl.datasets.clips import Shot
from lrtl.files.packed import Packed
from lrtl.machine.clock import Clock
from lrtl.machine.cores import usable_cores
from lrtl.media.arrays import as_frames
from lrtl.media.decoding import read_frames
from lrtl.media.spans import spread_over
from lrtl.objects.tracklets import MAX_OBJECTS
from lrtl.postprocess.doubts import doubts_of_ids, doubts_of_network, find_doubts
from lrtl.postprocess.notes import NOTES
from lrtl.postprocess.scene import frames_of
from lrtl.settings.types import require
from lrtl.settings.user import bundled_run, find_mirror, read_refusal

if TYPE_CHECKING:
    import torch

    from lrtl.clips.prediction import Predictor

Frames = np.ndarray | Sequence[np.ndarray]
# These are evaluated lazily, so that reading a signature needs no torch.
type Device = str | torch.device
type Module = torch.nn.Module

logger = logging.getLogger(__name__)


class Segmented(NamedTuple):
    """The moving objects in the F frames of a clip.

    Masks are compressed in memory. `masks[t]` unpacks one frame, and `np.asarray(masks)` all.
    """

    masks: Packed
    """(F, H, W) bool, the foreground."""
    objects: Packed
    """(F, H, W) uint16 ids from 1 on, stable over time. Brief or tiny regions have none."""
    soft: Packed
    """(F, H, W) float32 probabilities, above 0.5 in `masks`."""
    stability: float | None
    """Temporal stability of the least stable shot, 0 to 1; below 0.4 the masks are doubtful."""
    timings: dict[str, float]
    """CPU seconds of each stage."""


def _frames_as_span(segment: Callable[..., Segmented]) -> Callable[..., Segmented]:
    """Let `frames=` name a range, as in the command, if the clip is passed by position.

    The first parameter of `lrtl.segment` has that name, and programs may pass the clip by it.
    """

    @wraps(segment)
    def call(*arguments: Any, **named: Any) -> Segmented:
        if arguments and "frames" in named and "span" not in named:
            named["span"] = named.pop("frames")
        return segment(*arguments, **named)

    return call


@_frames_as_span
def segment(
    frames: str | Path | Frames,
    quality: str = DEFAULT_QUALITY,
    *,
    cores: int | None = None,
    mirror: str | None = None,
    refine: bool = False,
    drop_parallax: bool = False,
    span: str | slice | range | tuple[int, int | None] = ":",
    times: str | tuple[float | None, float | None] | None = None,
    fps: float | str | None = None,
    every: int = 1,
    device: Device | None = None,
    no_cuts: bool = False,
    count: int | None = None,
) -> Segmented:
    """Segment the moving objects in a clip, as `lrtl segment` does.

    Of a `config.yaml` in the current folder, only `mirror` and `pretrained_lrtl` are read.
    It draws from no global random generator, and leaves thread counts, the default dtype and the
    TF32 setting as they were. It also works in a thread, and in a forked process.

    Args:
        frames: a video, a folder of frames, an RGB array (F, H, W, 3) uint8, or a list of frames.
        quality: `instant` or `sam2`.
        cores: the number to use; by default all that this process may use.
        mirror: a folder or URL that is searched for pretrained weights first.
        refine: correct the masks with DINOv2 features.
        drop_parallax: remove static objects that appear to move because of camera parallax.
        span: use only the frames FIRST:END, such as `"0:100"` or `slice(0, 100)`. If the clip is
            passed by position, this may be written `frames="0:100"`, as in the command.
        times: use only the times START-END, such as `"1:30-2:00"` or `(90, 120)` in seconds.
        fps: the frames per second of a clip without timestamps: a raw stream, a folder of frames
            or an array.
        every: use one of this many frames.
        device: such as `cpu` or `cuda:1`; by default a usable GPU, else the CPU.
        no_cuts: take the clip for one shot, however suddenly its picture changes.
        count: the number of individuals before a fixed camera, if you know it.

    Raises:
        ValueError: the frames have another shape or type, or the file cannot be read.
    """
    overrides = stated_settings(refine, drop_parallax, count)
    timing = Timing.parse(times, fps, prefix="")
    config = read_refusal(Path.cwd())
    options = Options(
        quality, overrides, config, cores or usable_cores(), find_mirror(mirror), timing=timing
    )
    require(isinstance(every, Integral) and every > 0, "every", every, "1 or more")
    selection = Selection(
        *parse_frames(span, timing, "the range of frames"), int(every), no_cuts=no_cuts
    )._replace(keep_repeats=options.keeps_repeats)
    with _using_device(device) if device is not None else nullcontext():
        return _segment(frames, selection, timing, options)


def predict(
    run: str | Path | Frames | None = None,
    frames: str | Path | Frames | None = None,
    backbone_weights: str | Path | None = None,
) -> np.ndarray:
    """Apply a trained network to each frame by itself.

    A run that has a network for fixed cameras takes them for a clip, as `predict_objects` does.
    `predict(frames)` uses the bundled network, which marks what can move. It was trained on DAVIS,
    whose README names both CC BY and CC BY-NC.

    Args:
        run: a project, a run's folder, or its weights.
        frames: an RGB array (F, H, W, 3) uint8, a list of frames, or an image's or a clip's path.
        backbone_weights: the pretrained weights that the network was built on, if it was.

    Returns:
        (F, H, W) bool, the foreground.

    Raises:
        ValueError: the frames have another shape or type, or the run is not finished.
    """
    from lrtl.inference.components import BATCH  # `segment` does not need it

    with _using_device():
        network, clip = _open(run, frames, backbone_weights)
        if isinstance(clip, Path):
            pictures, masks = (frame.picture for frame in read_frames(clip)), []
        else:
            pictures, masks = iter(clip), [np.zeros((0, *clip.shape[1:3]), bool)]
        if network.fixed_camera and (isinstance(clip, Path) or len(clip)):
            return np.asarray(_stream(network, clip).masks)
        while batch := [*islice(pictures, BATCH)]:
            masks.append(network.foreground(batch))
    return np.concatenate(masks)


def predict_objects(
    run: str | Path | Frames | None = None,
    frames: str | Path | Frames | None = None,
    backbone_weights: str | Path | None = None,
    *,
    count: int | None = None,
) -> Segmented:
    """Apply a trained network to a clip and link its objects, as `lrtl predict` does.

    The arguments and errors are those of `predict`, and `count` is that of `segment`. On a video,
    it is several times faster.
    """
    with _using_device():
        return _stream(*_open(run, frames, backbone_weights), count)


def _using_device(name: Device | None = None) -> AbstractContextManager:
    """Call `using_device`, whose module imports torch. An arena needs neither."""
    from lrtl.machine.device import using_device

    return using_device(name)


def _open(
    run: str | Path | Frames | None,
    frames: str | Path | Frames | None,
    backbone_weights: str | Path | None,
) -> tuple["Predictor", Path | np.ndarray]:
    """Load the network and find the frames that the arguments of `predict` name."""
    from lrtl.clips.prediction import Predictor
    from lrtl.commands.predict import find_run

    if frames is None:
        run, frames = None, run
    if frames is None or not isinstance(run, str | PathLike | None):
        raise ValueError("expected predict(frames), or predict(run, frames) with the path of a run")
    clip = find_one_clip(Path(frames)) if isinstance(frames, str | Path) else as_frames(frames)
    folder = bundled_run(Path.cwd()) if run is None else find_run(Path(run))
    return Predictor(folder, Path(backbone_weights) if backbone_weights else None), clip


def _stream(network: "Predictor", clip: Path | np.ndarray, count: int | None = None) -> Segmented:
    from lrtl.clips.prediction import stated_for

    options = Options(
        overrides=stated_count(count),
        user_config=stated_for(network.run)[0],
        cores=usable_cores(),
        network=network,
    )
    selection = Selection(keep_repeats=options.keeps_repeats, whole=True)
    return _segment(clip, selection, NO_TIMING, options)


def _segment(
    frames: str | Path | Frames, selection: Selection, timing: Timing, options: Options
) -> Segmented:
    with TemporaryDirectory(prefix="lrtl-", ignore_cleanup_errors=True) as work:
        surveys = Surveys(selection, Path(work))
        shots, read = _shots_of(frames, surveys, timing)
        return _collect(shots, Source(surveys.of, read), Path(work, "out", WORK), options)


def load_network(
    run: str | Path | None = None, backbone_weights: str | Path | None = None
) -> Module:
    """Load the network of a run, on the CPU and in evaluation mode.

    It maps RGB frames (B, 3, H, W) in 0..255 to the logits (B, K, h, w) of its components. A
    network on DINOv2 features takes sides that are multiples of 14, and encodes the frames itself.
    For `lrtl_self_trained` and the bundled network, the last half of the components is foreground.

    Args:
        run: as for `predict`. The default is the bundled network, which was trained on DAVIS.
        backbone_weights: the pretrained weights that the network was built on, if it was.

    Raises:
        ValueError: the run is not finished, or has your own network that `LRTL_TRUSTED` lacks.
    """
    from lrtl.clips.prediction import backbone_of
    from lrtl.commands.predict import find_run
    from lrtl.inference.runs import WEIGHTS, load_run
    from lrtl.machine.device import without_opening_gpu

    with without_opening_gpu():
        folder = bundled_run(Path.cwd()) if run is None else find_run(Path(run))
        backbone = Path(backbone_weights).absolute() if backbone_weights else backbone_of(folder)
        return load_run(folder / WEIGHTS, backbone)[0]


def _shots_of(
    frames: str | Path | Frames, surveys: Surveys, timing: Timing
) -> tuple[list[Shot], Pictures]:
    """Find the shots of a clip and a reader for them."""
    if isinstance(frames, str | Path):
        return timing.find_shots(find_one_clip(Path(frames)), surveys), ShotReader().pictures
    array = as_frames(frames)
    least = 1 if surveys.selection.whole else 2
    require(len(array) >= least, "number of frames", len(array), f"{least} or more")
    part = Surveys(timing.select(surveys.selection, "the array", None), surveys.folder, timing.fps)
    shots = at_rate(part.cut_array(array), timing.fps)
    return shots, lambda _shot, numbers: (array[t] for t in numbers)


def _collect(shots: list[Shot], source: Source, work: Path, options: Options) -> Segmented:
    """Segment shots, and join their results with ids that continue from shot to shot."""
    masks, objects, measured, highest = Packed(), Packed(), list[float](), 0

    def deliver(shot: Shot, result: Segmentation) -> None:
        nonlocal highest
        areas = [float(result.masks[t].mean()) for t in spread_over(shot.length, 9)]
        doubts = find_doubts(result.stability, result.scene, shot.length, median(areas))
        for doubt in doubts_of_network(result.scene, areas) if options.network else doubts:
            logger.warning(f"The masks of {shot.name} are doubtful: {doubt}")
        if fell_back := frames_of(result.scene, "fell_back"):
            logger.info(NOTES["fell_back"].format(f"{len(fell_back)} frames of {shot.name}"))
        if any(shot.bars):
            logger.info(f"{shot.name}: {describe_bars(shot.bars)}")
        offset = highest
        for t, ids in enumerate(result.objects):
            highest = max(highest, offset + int(ids.max()))
            ids = ids.astype(np.min_scalar_type(highest), copy=False)  # bytes are quick to pack
            require(highest <= MAX_OBJECTS, "number of objects", highest, "at most 65,535")
            masks.append(result.soft[t] if result.soft else result.masks[t].astype(np.uint8) * 255)
            objects.append((ids + offset) * (ids > 0) if offset else ids)
        for doubt in doubts_of_ids(result.scene, highest - offset):
            logger.warning(f"The ids of {shot.name} are doubtful: {doubt}")
        measured.extend([] if result.stability is None else [result.stability])

    failures, clock = Failures(), Clock()
    segment_shots(shots, shots, source, deliver, work, options, failures, clock)
    if failures:
        raise failures[0]
    soft = masks.through(_as_share)
    stability = min(measured, default=None)
    ids = objects.through(_as_ids)
    return Segmented(masks.through(_is_foreground), ids, soft, stability, clock.seconds)


# Pickled results refer to these functions by name.


def _is_foreground(soft: np.ndarray) -> np.ndarray:
    return soft > 127


def _as_ids(ids: np.ndarray) -> np.ndarray:
    return ids.astype(np.uint16)


def _as_share(soft: np.ndarray) -> np.ndarray:
    return soft / np.float32(255)
