"""`lrtl segment`: somebody's own clips to masks and pictures, by the rules of the workflow."""

from collections.abc import Iterable
from pathlib import Path
from typing import Literal

import torch
from pydantic import PositiveInt

from lrtl.commands.clip_masks import WORK
from lrtl.commands.delivery import check_unchanged, claim_names, remark, remove_former, write_page
from lrtl.commands.instant import AT_ONCE, INSTANT, Instant, record_of, write_shot
from lrtl.commands.jobs import LOCK, alone
from lrtl.commands.workflow_run import empty, train_on
from lrtl.datasets.clips import Shot, check_apart, find_clips, find_shots, read_shots
from lrtl.machine.cores import usable_cores
from lrtl.media.paths import name_of
from lrtl.settings.stages import CLUSTERED, MULTIPLES
from lrtl.settings.types import require

TRAINED = "none where no network is trained; choose another quality, as fast"


def segment_clips(
    clips: list[Path],
    *,
    out: Path,
    quality: Literal["instant", "raft", "sam", "fast", "dino", "cpu", "paper"] = "instant",
    refine: bool = False,
    drop_parallax: bool = False,
    frames: str = ":",
    every: PositiveInt = 1,
    each: bool = False,
    components: int | None = None,
    size: tuple[int, int] | None = None,
    mirror: str | None = None,
    keep_nothing: bool = False,
    threads: int | None = None,
) -> None:
    """Segment what moves in your own clips: masks, overlay videos and contact sheets.

    Args:
        clips: videos, folders of frames, or folders of both.
        out: folder for masks and pictures, also -o: a new one, or that of an earlier call.
        quality: instant, or raft, which trains nothing either but has better flow, or sam, whose
            masks Segment Anything draws anew, or fast, dino, cpu, paper, which train a network on
            the clips.
        refine: correct the masks of instant, raft or sam by DINOv2's features (88 MB of weights):
            adds parts that rest and drops reflections and wakes, in 2 to 3 times the time.
        drop_parallax: leave out what moves as a still thing near a travelling camera would.
        frames: FIRST:END of every clip, END left out.
        every: use one frame in so many of every clip, where motion is below a pixel a frame.
        each: train a network on every clip alone.
        components: segments predicted before merging, K.
        size: height and width of the network's input, multiples of 32 px, of dino's 64.
        mirror: a folder or URL with weights under their published names; searched first.
        keep_nothing: remove what masks were made from: frames, flow, tracks, trained networks.
        threads: cores to use; by default all that this process may use.
    """
    first, _, end = frames.partition(":")
    if ":" not in frames or not all(part == "" or part.isdigit() for part in (first, end)):
        raise ValueError(f"--frames is {frames!r}, expected FIRST:END, for instance 0:100")
    span = int(first or 0), int(end) if end else None
    cores = threads or usable_cores()
    settings = clip_settings(components, size, quality, refine, drop_parallax)
    require(not each or quality not in AT_ONCE, "--each", "given", TRAINED)
    fetches = refine or quality != "instant"
    require(fetches or not mirror, "--mirror", "given", "none: instant needs no weights")
    kept = not keep_nothing
    segment_shots(clips, out, quality, span, settings, cores, mirror, each, every, kept)


def segment_shots(
    paths: list[Path],
    out: Path,
    quality: str,
    frames: tuple[int, int | None],
    settings: dict,
    cores: int,
    mirror: str | None = None,
    each: bool = False,
    every: int = 1,
    kept: bool = True,
) -> list[Shot]:
    """Segment what moves in some clips.

    Writes to `out` per shot: `{shot}.mp4`, the overlay; `{shot}.png`, the contact sheet;
    `{shot}_motion.png`, flow and tracks; `{shot}/`, an indexed PNG per frame; `{shot}_objects/`,
    the same with ids of objects; and `index.html`, a page with all of them. What they are made from
    stays in `out/pipeline`, so that a call that trains goes on where an earlier one stopped.

    Args:
        paths: videos, folders of frames, or folders of both.
        out: a new or empty folder, or that of an earlier call; it holds no clip.
        quality: a preset of `config.yaml`.
        frames: the first frame of every clip to use, and the one before which to stop, if any.
        settings: sections of `config.yaml` in which these clips differ.
        cores: of this machine.
        mirror: a folder or URL with weights under their published names; searched first.
        each: train a network on the shots of every clip, in place of one on all of them.
        every: of these frames, one in so many is used.
        kept: keep what masks are made from; else every shot's is removed when it is done.

    Raises:
        ValueError: a clip cannot be read, or its own training failed, which is said after the
            others are done unless a network learns from all; or `out` holds something else.
        Stopped: a ValueError too; a job of the workflow failed, or it was stopped.
    """
    if quality == "paper" and not torch.cuda.is_available():
        raise ValueError("quality paper takes days without a GPU; use fast or cpu")
    faults: list[str] = []
    clips = [clip for path in paths for clip in find_clips(path, faults=faults)]
    _check_out(out, [*paths, *clips])
    _check_names((name_of(clip), clip) for clip in clips)  # before all are read
    shots = _find_all(clips, frames, every, faults)
    if faults and not (shots and (each or quality in AT_ONCE)):  # a network learns from all
        raise ValueError("\n".join(faults))
    _check_names((shot.name, shot.clip) for shot in shots)
    for shot in shots if every > 1 else ():
        print(f"{shot.name}: one frame in {shot.every} is used, {shot.length} in all")
    claim_names(shots, out)
    if quality in AT_ONCE:
        preset = Instant.read(quality, **settings.get("merge", {}))
        done = _segment_at_once(shots, out, preset, cores, mirror, kept, faults)
    else:
        done = train_on(shots, out, quality, settings, cores, mirror, each, kept, faults)
    remove_former(shots, done, out)
    if not (shots := done):
        raise ValueError("\n".join(faults))
    write_page(out)
    print(f"Done: {', '.join(f'{out / shot.name}.mp4' for shot in shots)}; {out / 'index.html'}")
    for line in filter(None, [remark(shot.name, out) for shot in shots]):
        print(line)
    if faults:
        count = len({shot.clip for shot in shots}) + len(faults)
        raise ValueError("\n".join([f"{len(faults)} of {count} were not done:", *faults]))
    return shots


def _find_all(
    clips: list[Path], frames: tuple[int, int | None], every: int, faults: list[str]
) -> list[Shot]:
    """The shots of some clips; what is wrong with those that cannot be read joins `faults`."""
    shots = []
    for clip in clips:
        try:
            shots += find_shots(clip, *frames, every)
        except ValueError as error:
            faults.append(str(error))
    return shots


def _segment_at_once(
    shots: list[Shot],
    out: Path,
    settings: Instant,
    cores: int,
    mirror: str | None,
    kept: bool,
    faults: list[str],
) -> list[Shot]:
    """Write what a quality of `AT_ONCE` makes of some shots.

    Where something is wrong with one, that joins `faults`, and the others go on; those return.
    """
    failed = []
    work = out.resolve() / WORK / INSTANT
    with alone(work):
        left = [shot for shot in shots if not settings.is_made(shot, out, work)]
        if len(left) < len(shots):
            print(f"{len(shots) - len(left)} of {len(shots)} were there from an earlier call")
        settings = settings.ready(work, mirror) if left else settings
        for shot, frames in read_shots(left):
            try:
                check_unchanged([shot], out)
                record_of(shot, work).unlink(missing_ok=True)
                write_shot(shot, frames, out, settings, cores)
                settings.record(shot, work)
            except ValueError as error:
                failed.append(shot)
                faults.append(f"{shot.name}: {error}")
        if not kept:
            empty(work)
    return [shot for shot in shots if shot not in failed]


def clip_settings(
    components: int | None,
    size: tuple[int, int] | None,
    quality: str = "fast",
    refine: bool = False,
    drop_parallax: bool = False,
) -> dict:
    """Sections of the config in which clips differ by the arguments of `segment_clips`."""
    network, samples = {}, {}
    if quality in AT_ONCE:
        require(components is None, "components", components, TRAINED)
        require(size is None, "size", size, TRAINED)
    else:
        require(not refine, "quality", quality, f"one of {', '.join(AT_ONCE)} to refine its masks")
    if components is not None:
        most = 255 if quality == "fast" else CLUSTERED
        require(2 <= components <= most, "components", components, f"2 to {most}")
        network["components"] = components
    if size is not None:
        multiple = MULTIPLES["unet_dino"] if quality == "dino" else 32
        fits = all(side > 0 and side % multiple == 0 for side in size)
        require(fits, "size", size, f"multiples of {multiple} px")
        network["input_size"] = list(size)
        if quality != "dino":  # its masks are learnt at a quarter of that, where flow is as it was
            samples["flow_size"] = list(size)
    merge = {"refinement": "probe"} if refine else {}
    merge |= {"parallax": "background"} if drop_parallax else {}
    return {"network": network, "samples": samples} | ({"merge": merge} if merge else {})


def _check_out(out: Path, inputs: list[Path]) -> None:
    """Stop before a file that is not ours is replaced."""
    check_apart(inputs, out)
    ours = any((out / WORK).glob(f"*/{LOCK}"))
    if out.is_dir() and any(out.iterdir()) and not ours:
        raise ValueError(f"{out} holds other files; name a new or empty folder with -o")


def _check_names(named: Iterable[tuple[str, Path | str]]) -> None:
    """Stop unless every clip, or shot of one, has a name of its own."""
    known: dict[str, Path | str] = {}
    for name, clip in named:
        if name in known:
            both = f"{known[name]} and {clip}"
            raise ValueError(f"two clips or shots are called {name}, of {both}; rename one clip")
        if name == WORK:
            raise ValueError(f"a clip cannot be called {WORK} here; rename {clip}")
        known[name] = clip
