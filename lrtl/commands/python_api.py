"""`lrtl.segment`: in Python what `lrtl segment` does, of a file or of frames at hand."""

import json
import shlex
import shutil
from collections.abc import Iterator, Sequence
from itertools import islice, pairwise
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp
from typing import NamedTuple

import numpy as np
import pandas as pd
from PIL import Image

from lrtl.commands.clip_masks import OBJECTS, WORK
from lrtl.commands.instant import AT_ONCE, Instant
from lrtl.commands.jobs import Stopped
from lrtl.commands.segment import clip_settings, segment_shots
from lrtl.datasets.clips import find_clips, find_cuts
from lrtl.files.images import read_mask
from lrtl.files.packed import Packed
from lrtl.machine.clock import Clock
from lrtl.machine.cores import usable_cores
from lrtl.masks.objects import ABOUT, Linking
from lrtl.media.arrays import as_frames
from lrtl.media.bars import Lit
from lrtl.media.decoding import decode
from lrtl.settings.flags import to_flags
from lrtl.settings.types import require


class Segmented(NamedTuple):
    """What moves in the F frames of a clip.

    Masks take little memory until they are looked at: `masks[t]` is that of a frame, and
    `np.asarray(masks)` an array of all.
    """

    masks: Packed
    """(F, H, W) bool."""
    objects: Packed
    """(F, H, W) uint16, ids from 1 on that stay the same; what moves too briefly has none."""
    soft: Packed | None
    """(F, H, W) float32, above 0.5 in `masks`; None where a network was trained on the clip."""
    stability: float | None
    """0 to 1, of the least steady shot, below 0.4 doubtful; None where no point was followed."""
    timings: dict[str, float]
    """Seconds of a core that each stage took, in all threads and processes.

    Where a network was trained, flow and tracks are not among them, which Snakemake does not time.
    """


def segment(
    frames: str | Path | np.ndarray | Sequence[np.ndarray],
    quality: str = "instant",
    components: int | None = None,
    size: tuple[int, int] | None = None,
    cores: int | None = None,
    mirror: str | None = None,
    refine: bool = False,
    drop_parallax: bool = False,
) -> Segmented:
    """Segment what moves in a clip.

    Args:
        frames: a video or a folder of frames; or an array (F, H, W, 3) uint8, RGB, of two or more,
            or a list of such frames (H, W, 3).
        quality: `instant`, `raft` or `sam`, which train nothing on them, or a preset of
            `config.yaml`.
        components: segments that a network trained on them predicts before merging, K.
        size: height and width in px of its input.
        cores: of this machine; by default all that this process may use.
        mirror: a folder or URL with published weights, which each call fetches anew otherwise.
        refine: correct the masks of `instant`, `raft` or `sam` by DINOv2's features.
        drop_parallax: leave out what moves as a still thing near a travelling camera would.

    Raises:
        ValueError: frames of another shape or type, or a file that cannot be read.
        Stopped: a ValueError too; a job failed. What was made is kept, the error says where.
    """
    settings = clip_settings(components, size, quality, refine, drop_parallax)
    cores = cores or usable_cores()
    if isinstance(frames, str | Path):
        clips = find_clips(Path(frames))
        require(len(clips) == 1, f"number of clips in {frames}", len(clips), "one")
        once, again = decode(clips[0]), decode(clips[0], lambda _: None)
    else:
        array = as_frames(frames)
        once, again = iter(array), iter(array)
    if quality in AT_ONCE:
        with TemporaryDirectory() as weights:
            preset = Instant.read(quality, **settings.get("merge", {}))
            found, lit = preset.ready(Path(weights), mirror), Lit()
            bounds = find_cuts(lit.watch(once))
            return _find_at_once(bounds, again, lit, found, cores)
    return _train_on(once, quality, settings, cores, mirror)


def _find_at_once(
    bounds: list[int], frames: Iterator[np.ndarray], lit: Lit, settings: Instant, cores: int
) -> Segmented:
    """What moves in frames, of which it is known where shots begin, see `find_cuts`."""
    require(bounds[-1] > 1, "number of frames", bounds[-1], "2 or more")
    soft, objects, known, steady, clock = Packed(), Packed(), 0, [], Clock()
    for first, end in pairwise(bounds):
        shot, linking = islice(frames, end - first), Linking(settings.objects)
        link = clock.timed("objects", linking.add)
        for one in settings.find(shot, cores, clock, lit.bars(first, end)):
            soft.append(np.ceil(255 * one.soft.clip(0, 1) - 0.5).astype(np.uint8))
            link(one.soft > 0.5, one.points)
        before = known
        for ids in linking.objects():
            objects.append(_numbered_from(before, ids))
            known = max(known, before + int(ids.max()))
        steady.append(linking.steady.value)
    masks, shares = soft.through(_is_foreground), soft.through(_as_share)
    return Segmented(masks, objects, shares, _least(steady), clock.seconds)


def _train_on(
    frames: Iterator[np.ndarray], quality: str, settings: dict, cores: int, mirror: str | None
) -> Segmented:
    """What a network finds that the workflow trains on frames (H, W, 3), in a new folder."""
    folder = Path(mkdtemp(prefix="lrtl-"))
    clip, out = folder / "clip", folder / "out"
    masks, objects, steady = Packed(), Packed(), []
    count = known = 0
    try:
        clip.mkdir()
        for count, frame in enumerate(frames, 1):
            Image.fromarray(frame).save(clip / f"{count - 1:05d}.png")
        require(count > 1, "number of frames", count, "2 or more")
        for shot in segment_shots([clip], out, quality, (0, None), settings, cores, mirror):
            parts, before = out / f"{shot.name}{OBJECTS}", known
            for index in shot.numbers:
                masks.append(read_mask(out / shot.name / f"{index:05d}.png"))
                objects.append(_numbered_from(before, read_mask(parts / f"{index:05d}.png")))
                known = max(known, int(objects[-1].max()))
            steady.append(json.loads((parts / ABOUT).read_text())["stability"])
        timings = _timings(out / WORK)
    except Stopped as end:
        network = settings["network"]
        given = {"components": network.get("components"), "size": network.get("input_size")}
        given |= {"quality": quality, "mirror": mirror, "drop_parallax": "merge" in settings}
        flags = to_flags({name: value for name, value in given.items() if value})
        command = f"lrtl segment {shlex.join([str(clip), '-o', str(out)])} {flags}"
        kept = f"frames, logs and what was made are kept in {folder}; to go on, {command}"
        raise Stopped(f"{end.__cause__}\n{kept}") from end
    except BaseException:
        shutil.rmtree(folder, ignore_errors=True)
        raise
    shutil.rmtree(folder)
    return Segmented(masks.through(_is_marked), objects, None, _least(steady), timings)


# Functions with names, as what a user is given may be sent to another process.


def _is_foreground(soft: np.ndarray) -> np.ndarray:
    return soft > 127


def _as_share(soft: np.ndarray) -> np.ndarray:
    return soft / np.float32(255)


def _is_marked(mask: np.ndarray) -> np.ndarray:
    return mask > 0


def _timings(work: Path) -> dict[str, float]:
    """Seconds of a core that the jobs of every rule took, as Snakemake measured them."""
    timings: dict[str, float] = {}
    for path in sorted(work.glob("*/benchmarks/**/*.tsv")):
        rule = path.relative_to(work).parts[2]
        spent = pd.read_csv(path, sep="\t")["cpu_time"].sum()  # short jobs have none
        timings[rule] = timings.get(rule, 0.0) + float(spent)
    return timings


def _least(steady: list[float | None]) -> float | None:
    """That of the shots in which something was found."""
    return min((value for value in steady if value is not None), default=None)


def _numbered_from(known: int, ids: np.ndarray) -> np.ndarray:
    """Ids (H, W) of a shot, which go on from those of shots before it."""
    return np.where(ids, ids.astype(np.uint16) + known, 0).astype(np.uint16)
