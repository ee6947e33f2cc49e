"""Check a user's corrections while a call is planned, and say which of them are trained on."""

from collections import defaultdict
from collections.abc import Collection, Iterator
from functools import cache, partial
from pathlib import Path
from typing import Any

from lrtl.datasets.folder_rules import CORRECTIONS, LayoutError
from lrtl.datasets.registry import datasets_of, folders_of
from lrtl.files.digests import remembered, stamp_of
from lrtl.settings.resolve import run_of
from lrtl.workflow.jobs import Job

AROUND = -24, -8, 8, 24  # the frames that show what changes in a corrected one
MISFIT = (
    "Not used, because their frames show no such shape in that place. They may be inverted, "
    "or of another video or frame; mend or remove them"
)


@cache
def fits_frame(mask: Path, recording: Path) -> bool:
    """Tell whether a correction was drawn on the frame that it is named after.

    Raises:
        LayoutError: it or that frame cannot be read, or they differ in size.
    """
    sources = [*recording.glob("*")] if recording.is_dir() else [recording]
    stamp = stamp_of(map(str, [mask, *sources]))
    try:
        return remembered(f"fit of {mask}", stamp, partial(_compare, mask, recording))
    except ValueError as error:
        raise LayoutError(f"The correction {mask} cannot be used: {error}") from error


def _compare(mask: Path, recording: Path) -> bool:
    from lrtl.activity.mask_fit import fits  # these import the decoders, which is slow
    from lrtl.datasets.recording import Recording
    from lrtl.media.edited_masks import read_edited

    source, painted = Recording(recording), read_edited(mask)[1]
    own = source.number_of(mask.stem)
    near = (min(max(own + n, 0), source.length - 1) for n in AROUND)
    frames = {one.number: one.picture for one in source.intact([own, *near])}
    if (frame := frames.pop(own, None)) is None:
        raise ValueError(f"{recording} has no readable frame {mask.stem}; rename or remove it")
    if frame.shape[:2] != painted.shape:
        sizes = "it has {1} x {0} pixels, and its frame {3} x {2}"
        raise ValueError(f"{sizes.format(*painted.shape, *frame.shape)}; resize or remove it")
    return fits(painted, frame, [*frames.values()])


def describe_corrections(
    config: dict[str, Any], jobs: Collection[Job], planned: Collection[Job]
) -> list[str]:
    """Count the corrections that a call's trainings read, and name the others.

    The list is empty if all are used by networks that are finished.
    """
    trainings = [job for job in jobs if job.step.self_trains]
    used = {path for job in trainings for path in job.command.flags.get("corrections", ())}
    unused = defaultdict[str, list[Path]](list)
    for name in folders_of(config):
        runs = {run_of(config, name, job.wildcards["experiment"]) for job in trainings}
        runs &= {(job.wildcards["dataset"], job.wildcards["experiment"]) for job in trainings}
        for home in sorted({dataset for dataset, _ in runs})[:1]:
            for reason, mask in _unused(config, name, home, used):
                unused[reason].append(mask)
    if not (unused or (used and any(job.step.self_trains for job in planned))):
        return []
    total = len(used) + sum(map(len, unused.values()))
    lines = [f"Training uses {len(used)} of {total} corrections."]
    for reason, masks in unused.items():
        lines += [f"- {reason}:", *(f"    {mask}" for mask in masks)]
    return ["\n".join(lines)]


def _unused(
    config: dict[str, Any], name: str, home: str, used: Collection[str]
) -> Iterator[tuple[str, Path]]:
    """Explain why the network of the dataset `home` does not read some corrections of another."""
    from lrtl.datasets.recording import is_readable  # a slow import

    folder = datasets_of(config)[name]
    try:
        found = folder.corrections
    except LayoutError as error:
        yield f"Not used, because {error}", folder.root / CORRECTIONS
        return
    for place, sequence in folder.misplaced_corrections():
        yield f"Not used; move these masks to {folder.root / CORRECTIONS / sequence}/", place
    for sequence, masks in found.items():
        recording = folder.recording(sequence)
        for mask in (mask for mask in masks if str(mask) not in used):
            if name == home:
                is_misfit = is_readable(recording) and not fits_frame(mask, recording)
                yield MISFIT if is_misfit else f"Not used, as {sequence} is not trained on", mask
            elif home in folders_of(config):
                target = datasets_of(config)[home]
                yield (
                    f"Not used, because the network of {name} is trained on {home}. Copy "
                    f"{recording} to {target.frames / sequence}{recording.suffix}, and move these "
                    f"masks to {target.root / CORRECTIONS / sequence}/",
                    mask,
                )
            else:
                yield f"Not used, because {name} has the network of {home}; see `trained_on`", mask
