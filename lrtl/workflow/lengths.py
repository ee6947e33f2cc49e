"""The number of frames that a planned job will work on."""

import json
import re
import sys
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from lrtl.datasets import clips, davis, folder_rules
from lrtl.datasets.registry import DATASETS, extent_of
from lrtl.datasets.sparse import ANNOTATED, CLIP_FRAMES, FRAMES_PER_CLIP, split_part
from lrtl.settings.excerpts import FEW_VIDEOS, MIN_WITH_FEW
from lrtl.workflow.jobs import Job

MAX_NAMED = 3  # sequences in a message


def with_lengths(jobs: Sequence[Job]) -> list[Job]:
    """Give jobs the lengths of the user's videos and folders that some of them will prepare."""
    lengths: dict[str, dict[str, int]] = defaultdict(dict)
    for job in jobs:
        dataset, source = job.command.value("dataset"), Path(job.command.value("archive"))
        is_copy = dataset == davis.NAME and source.is_dir()
        if job.command.verb == "prepare" and (is_copy or dataset not in DATASETS):
            from lrtl.datasets.listing import frames_in
            from lrtl.media.videos import video_length

            with suppress(OSError, ValueError):  # the job itself reports this
                count = len(frames_in(source)) if source.is_dir() else video_length(source)
                lengths[dataset][job.command.value("sequence")] = count

    def of(job: Job) -> dict[str, int]:
        known = lengths[job.wildcards.get("dataset", "")]
        wholes = (split_part(name)[1] for name in _sequences(job))
        return {name: known[name] for name in wholes if name in known}

    return [job._replace(lengths=of(job)) for job in jobs]


def count_frames(job: Job, folder: Path) -> int:
    """Count the frames of a job's sequences. An unknown length is its dataset's average."""
    average = DATASETS.get(job.wildcards.get("dataset", ""), folder_rules).LENGTH
    return sum(min(_length(job, folder, name) or average, _most(name)) for name in _sequences(job))


def _most(name: str) -> int:
    """Bound the frames of a sequence by its subfolder, which may state a number of excerpts."""
    found = re.match("@(clips|frames)([0-9]+)/", name)
    each = CLIP_FRAMES if found and found[1] == "clips" else FRAMES_PER_CLIP
    return each * int(found[2]) if found else sys.maxsize


def describe_guesses(jobs: Sequence[Job], folder: Path) -> list[str]:
    """Say what the estimates of jobs assume about their sequences."""
    named = {(j.wildcards.get("dataset", ""), j.wildcards.get("sequence", "")): j for j in jobs}
    unknown: dict[str, list[str]] = defaultdict(list)
    for (dataset, name), job in sorted(named.items()):
        if name and not split_part(name)[0] and not _length(job, folder, name):
            unknown[dataset].append(name)
    lines = []
    for dataset, names in unknown.items():
        more = f" and {len(names) - MAX_NAMED} more" if len(names) > MAX_NAMED else ""
        length = DATASETS.get(dataset, folder_rules).LENGTH
        lines.append(
            f"The plan assumes {length} frames for each sequence of "
            f"{dataset} whose length is not known yet: {', '.join(names[:MAX_NAMED])}{more}."
        )
    if any(name and dataset not in DATASETS for dataset, name in named):
        lines.append("The costs of frames and masks are for 854 x 480 pixels, and grow with size.")
    if any(map(_has_more_excerpts, jobs)):
        lines.append(
            f"With fewer than {FEW_VIDEOS} videos, training reads {MIN_WITH_FEW} excerpts of each. "
            "More videos can therefore take less time."
        )
    return lines


def _has_more_excerpts(job: Job) -> bool:
    """Tell whether a training reads more excerpts than `samples.excerpts` asks for."""
    if job.command.verb != "train" or "positions" in job.command.flags:
        return False
    excerpts, videos = int(job.command.value("excerpts", "0")), job.command.flags["sequences"]
    return 0 < excerpts < MIN_WITH_FEW and len(videos) < FEW_VIDEOS


def _sequences(job: Job) -> list[str]:
    if job.command.verb == "score-snapshots":
        folder = f"results/datasets/{job.wildcards.get('dataset')}/"
        return [path.removeprefix(folder) for path in job.command.flags["sequences"]]
    names = job.command.value("names")
    return names.split(",") if names else [job.wildcards.get("sequence", "")]


def _length(job: Job, folder: Path, name: str) -> int | None:
    dataset = job.wildcards.get("dataset", "")
    part, whole = split_part(name)
    if part not in ("", ANNOTATED):
        name = whole
    if name in job.lengths:
        return job.lengths[name]
    if dataset == clips.NAME and (folder / clips.archive_of(name)).exists():
        return clips.Shot.open(folder / clips.archive_of(name)).length
    about = folder / "results/datasets" / dataset / name / "sequence.json"
    if about.exists():
        return len(json.loads(about.read_text())["frames"])
    extent = extent_of(dataset, name.removeprefix(ANNOTATED))
    return max(extent.masks if name.startswith(ANNOTATED) else extent.frames) if extent else None
