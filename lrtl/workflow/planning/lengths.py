"""The number and size of the frames that a planned job will work on."""

import json
import os
import re
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from lrtl.datasets import davis, folder_rules
from lrtl.datasets.registry import DATASETS, extent_of
from lrtl.datasets.sparse import ANNOTATED, CLIP_FRAMES, FRAMES_PER_CLIP, WINDOW, split_part
from lrtl.files.digests import remembered
from lrtl.settings.excerpts import FEW_VIDEOS, MIN_WITH_FEW
from lrtl.workflow.jobs import Job
from lrtl.workflow.joint.jobs import SET

MAX_NAMED = 3  # sequences in a message
USUAL_PIXELS = 854 * 480  # of DAVIS, and of a frame whose size is unknown
FRAMES_OF_CLIP = {"condensed": WINDOW, "clips": CLIP_FRAMES, "frames": FRAMES_PER_CLIP}
HEADER_ONLY = {"probesize": "32", "skip_frame": "all"}  # FFmpeg then decodes no frame
MAX_COUNTED_BYTES = 10**6  # a larger video's length is taken from its duration, or from its start
MIN_COUNTED_FRAMES = 250  # the usual distance between key frames, which are large


class Footage(NamedTuple):
    """The length and size of a sequence."""

    frames: int
    pixels: int = USUAL_PIXELS  # of one frame


def with_lengths(jobs: Sequence[Job]) -> list[Job]:
    """Give jobs the `Footage` of the user's videos and folders that some of them will read."""
    sources: dict[tuple[str, str], Path] = {}
    for job in jobs:
        command, dataset = job.command, job.wildcards.get("dataset", "")
        source = command.value("archive" if command.step.output == "sequence" else "recording")
        is_copy = (
            dataset == davis.NAME and command.step.output == "sequence" and Path(source).is_dir()
        )
        if source and "davis_frames" not in command.flags and (is_copy or dataset not in DATASETS):
            sources[dataset, job.wildcards["sequence"]] = Path(source)
    return [_with_footage(job, lambda *key: sources.get(key)) for job in jobs]


def with_own_footage(job: Job, datasets: Mapping[str, Any]) -> Job:
    """Give one job the `Footage` of those of its sequences that are in the user's `datasets`."""
    if job.wildcards.get("dataset") in DATASETS:
        return job

    def source_of(dataset: str, name: str) -> Path | None:
        with suppress(KeyError):  # the job's inputs report an unknown sequence
            return datasets[dataset].recording(name)
        return None

    return _with_footage(job, source_of)


def _with_footage(job: Job, source_of: Callable[[str, str], Path | None]) -> Job:
    dataset, found = job.wildcards.get("dataset", ""), {}
    for _, name in map(split_part, _sequences(job)):
        if (source := source_of(dataset, name)) and (footage := _read(source, _probe)):
            found[name] = footage
    return job._replace(lengths=found)


def footage_of(job: Job, folder: Path) -> list[Footage]:
    """Describe each of a job's sequences. An unknown length is its dataset's average."""
    average = Footage(DATASETS.get(job.wildcards.get("dataset", ""), folder_rules).LENGTH)
    return [_cut(_footage(job, folder, name) or average, name, job) for name in _sequences(job)]


def count_frames(job: Job, folder: Path) -> int:
    """Count the frames of a job's sequences."""
    return sum(one.frames for one in footage_of(job, folder))


def _cut(whole: Footage, name: str, job: Job) -> Footage:
    """Bound a sequence by its subfolder, which may state a number of clips."""
    if not (found := re.match("@([a-z]+)([0-9]+)/", name)):
        return whole
    clips, pixels = int(found[2]), whole.pixels
    if whole.frames > clips * WINDOW and job.wildcards.get("dataset") not in DATASETS:
        from lrtl.activity.condensing import MAX_AREA  # a slow import

        pixels = min(pixels, MAX_AREA)
    return Footage(min(whole.frames, clips * FRAMES_OF_CLIP[found[1]]), pixels)


def describe_guesses(jobs: Sequence[Job], folder: Path) -> list[str]:
    """Say what the estimates of jobs assume about their sequences."""
    named = {(j.wildcards.get("dataset", ""), j.wildcards.get("sequence", "")): j for j in jobs}
    unknown: dict[str, list[str]] = defaultdict(list)
    for (dataset, name), job in sorted(named.items()):
        if name and not name.startswith("@") and not _footage(job, folder, name):
            unknown[dataset].append(name)
    lines = []
    for dataset, names in unknown.items():
        more = f" and {len(names) - MAX_NAMED} more" if len(names) > MAX_NAMED else ""
        length = DATASETS.get(dataset, folder_rules).LENGTH
        lines.append(
            f"The plan assumes {length} frames of 854 x 480 pixels for each sequence of "
            f"{dataset} whose length is not known yet: {', '.join(names[:MAX_NAMED])}{more}."
        )
    if any(job.step.output == "prediction" for job in jobs):
        lines.append("The time of `predict` is for moving cameras. Fixed ones take much less.")
    if any(map(_has_more_excerpts, jobs)):
        lines.append(
            f"With fewer than {FEW_VIDEOS} videos, training reads {MIN_WITH_FEW} excerpts of each. "
            "More videos can therefore take less time."
        )
    return lines


def _has_more_excerpts(job: Job) -> bool:
    """Tell whether a training reads more excerpts than `samples.excerpts` asks for."""
    if job.step.learns_from != "motion" or "positions" in job.command.flags:
        return False
    excerpts, videos = int(job.command.value("excerpts", "0")), job.command.flags["sequences"]
    return 0 < excerpts < MIN_WITH_FEW and len(videos) < FEW_VIDEOS


def _sequences(job: Job) -> list[str]:
    """Name the sequences of a job. Unless it states some, they are those among its inputs."""
    if names := job.command.flags.get("names"):
        return ",".join(names).split(",")
    name = job.wildcards.get("sequence")
    if name and job.command.verb != "teaching-frames" and not SET.search(name):
        return [name]
    dataset = re.escape(job.wildcards.get("dataset", ""))
    for place in (f"datasets/{dataset}", f"masks/{dataset}/[^/]+/[^/]+"):
        found = map(re.compile(f"results/{place}/(.+)").search, job.inputs)
        if names := [one[1] for one in found if one]:
            return [*dict.fromkeys(names)]
    return []


def _footage(job: Job, folder: Path, name: str) -> Footage | None:
    dataset, known = job.wildcards.get("dataset", ""), job.lengths
    part, whole = split_part(name)
    if part != ANNOTATED and whole in known:
        return Footage(*known[whole])
    names = [name]
    if part not in ("", ANNOTATED):
        names += [re.sub("^@(?:clips|frames)", "@condensed", name), whole]
    for stored in names:
        about = f"{folder}/results/datasets/{dataset}/{stored}/sequence.json"  # `Path` is slow
        if footage := _read(about, _prepared):
            return footage
    if not (extent := extent_of(dataset, whole)):
        return None
    frames = max(extent.masks if part == ANNOTATED else extent.frames)
    return Footage(frames, extent.size[0] * extent.size[1] if extent.size else USUAL_PIXELS)


def _read(path: Path | str, reader: Callable[[Path, str], Footage | None]) -> Footage | None:
    """Call a reader with a stamp, by which it reads each version of a file only once."""
    try:
        stat = os.stat(path)
    except OSError:
        return None
    return reader(Path(path).absolute(), f"{stat.st_size} {stat.st_mtime_ns} {stat.st_ctime_ns}")


@cache
def _prepared(path: Path, _stamp: str) -> Footage | None:
    with suppress(OSError, ValueError, KeyError):  # the job that reads it reports this
        about = json.loads(path.read_text())
        pixels = about.get("height", 0) * about.get("width", 0)
        return Footage(len(about["frames"]), pixels or USUAL_PIXELS)
    return None


@cache
def _probe(source: Path, stamp: str) -> Footage | None:
    """Measure a video or a folder of frames by its headers. Later calls find the result."""
    with suppress(OSError, ValueError):  # the job that reads it reports this
        measure = _measure_frames if source.is_dir() else _measure_video
        frames, pixels = remembered(f"footage {source}", stamp, lambda: measure(source))
        return Footage(frames, pixels or USUAL_PIXELS) if frames else None
    return None


def _measure_frames(folder: Path) -> tuple[int, int]:
    from lrtl.datasets.listing import frames_in
    from lrtl.files.images import UNREADABLE, open_image

    frames = frames_in(folder)
    with suppress(IndexError, *UNREADABLE), open_image(frames[0]) as image:
        return len(frames), image.height * image.width
    return len(frames), 0


def _measure_video(path: Path) -> tuple[int, int]:
    from lrtl.media.streams import BOUNDED, UNDECODABLE, open_video, shown_stream
    from lrtl.media.videos import MAX_RATE, video_length

    pixels = stated = 0
    for options in (BOUNDED | HEADER_ONLY, BOUNDED):
        with suppress(*UNDECODABLE), open_video(path, options) as container:
            stream = shown_stream(container, path)
            pixels = stream.codec_context.height * stream.codec_context.width
            rate = float(stream.average_rate or 0)
            stated = round((container.duration or 0) / 1e6 * rate) if rate <= MAX_RATE else 0
            if pixels and abs(stream.frames - stated) < stated / 10:
                return stream.frames, pixels
    size = path.stat().st_size
    if size <= MAX_COUNTED_BYTES:  # counting reads all of it
        return video_length(path), pixels
    return stated or _extrapolate_length(path, size), pixels


def _extrapolate_length(path: Path, size: int) -> int:
    """Estimate the frames of a video without a duration, from those in its first bytes."""
    from lrtl.media.streams import UNDECODABLE, open_video, shown_stream

    count = read = 0
    with suppress(IndexError, *UNDECODABLE), open_video(path) as container:
        stream = shown_stream(container, path)
        for packet in container.demux():
            count += packet.size and packet.stream_index == stream.index
            if (read := read + packet.size) > MAX_COUNTED_BYTES and count > MIN_COUNTED_FRAMES:
                return round(count * size / read)
    return count
