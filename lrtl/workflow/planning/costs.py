"""Estimate the time, disk space and memory of a job from the amount of its work.

`costs.csv` has the cost of one unit of work per subcommand, method and device, with its source. Its
FLOPs and GPU memory are traced on meta tensors by `python -m bench.device.costs`. The method
`start` is the time until a job begins its work, `update` is that of one of RAFT's updates, and
`tracks` is that of the losses on tracks. `second_look` is added to that of components.
`fixed_camera` is the further network of self-training, and `checkpoint` is the scoring of a single
converted network. The cost of a frame is for 854 x 480 pixels, and `pixels` is that of each further
megapixel in the prepared frames. `1080p` is the work on those frames of DAVIS.
`calibration.py` adapts CPU times to a processor.
"""

import csv
import math
from collections.abc import Callable, Hashable, Iterable, Mapping
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from lrtl.datasets import davis_1080p
from lrtl.settings.excerpts import Excerpts
from lrtl.settings.stages import reach_from_end
from lrtl.settings.subcommands import STEPS, step_of
from lrtl.workflow.inputs.params import PerJob
from lrtl.workflow.jobs import Command, Job, split_words
from lrtl.workflow.planning.lengths import (
    USUAL_PIXELS,
    Footage,
    count_frames,
    footage_of,
    with_own_footage,
)

# CoTracker2's work that does not grow with the query points is as large as that of this many.
# It depends on the auxiliary grids.
FIXED_POINTS = {"released": 2130, "paper": 890, "none": 85}
PAPER_POINTS = 25620
# With `queries: shared`, these values of `coverage` leave these fractions of its FLOPs.
SHARED_WORK = (0.8, 0.95, 1.0), (0.14, 0.28, 1.0)
# The work of a frame that a shifted window adds, relative to the mean of a window's stored frames.
SHIFTED_WORK = 0.83
# Fast motion, whole frames and flow add this much to the `encoded_fraction` of features.
UPDATING_WORK = 0.2
KEY_FRAME_MARGIN = 8  # frames by which key frames and the gap in a quad extend its windows
SAVED = 0.75  # the largest fraction of a cost that small frames save
TIME_MARGIN, START_MINUTES, MAX_MINUTES = 3, 15, 24 * 60
# Jobs verify the checksums of all frames that they open. A shared disk reads about 100 MB a second.
READING_SECONDS_PER_MEGAPIXEL = 0.003
FULL_HD, FRAMES_PER_HOUR = 1920 * 1088, 108_000
MIDDLE_FRAMES = 100  # a video of this length is halfway between two levels of priority
MB_PER_HOUR = 300  # of the names, checksums and packed objects of frames


class Cost(NamedTuple):
    """The cost of one unit of work. A field is None where nothing is known."""

    seconds: float | None
    megabytes: float | None  # on disk
    gflop: float | None
    gpu_gb: float | None  # GPU memory that does not depend on the settings
    gpu_gb_per_load: float | None  # and per unit of `load`
    source: str


class Estimate(NamedTuple):
    """What a job will take. A field is None where nothing is known."""

    hours: float | None
    disk_gb: float | None
    memory_gb: float
    gpu_memory_gb: float | None
    known_from: str


Costs = dict[tuple[str, str, str], Cost]  # by subcommand, method and device
Slowdown = Callable[[Command | None], float]  # see `lrtl.workflow.planning.calibration.slowdown`


@cache
def read_costs() -> Costs:
    """Read `costs.csv`, and add the steps that state their one cost themselves."""
    stated = {
        (name, "any", "CPU"): Cost(*step.cost[:2], None, None, None, step.cost[2])
        for name, step in STEPS.items()
        if step.cost
    }
    with open(Path(__file__).with_name("costs.csv"), newline="") as file:
        return stated | {
            (row["verb"], row["method"], row["device"]): Cost(
                *(float(row[name]) if row[name] else None for name in Cost._fields[:-1]),
                source=row["source"],
            )
            for row in csv.DictReader(file)
        }


def estimate_job(
    job: Job, folder: Path = Path(), costs: Costs | None = None, slowdown: Slowdown | None = None
) -> Estimate:
    """Estimate a job on the device that it asks for. `slowdown` adapts the time to a CPU."""
    memory, costs = int(job.resources.get("mem_mb", 0)) / 1000, costs or read_costs()
    footage = footage_of(job, folder)
    parts = _parts(job, "GPU" if job.uses_gpu else "CPU", footage, costs)
    if not parts:
        return Estimate(None, None, memory, None if job.uses_gpu else 0.0, "unknown")
    seconds = [work * cost.seconds for work, cost in parts if cost.seconds is not None]
    if slowdown and seconds and not job.uses_gpu:
        seconds = [slowdown(job.command) * seconds[0], slowdown(None) * sum(seconds[1:])]
    disk = parts[0][0] * (parts[0][1].megabytes or 0) / 1000
    if start := costs.get((job.command.family, "start", "CPU")):
        disk += (start.megabytes or 0) / 1000
    if by_size := costs.get((job.command.family, "pixels", "CPU")):
        further = _further_megapixels(job, footage)
        speed = slowdown(None) if slowdown and not job.uses_gpu else 1
        seconds.append(max(speed * further * (by_size.seconds or 0), -SAVED * sum(seconds)))
        disk += max(further * (by_size.megabytes or 0) / 1000, -SAVED * disk)
    if job.step.copies_clips:  # as if their frames were prepared
        written = {**job.wildcards, "sequence": "@" + job.command.value("out").partition("/@")[2]}
        copy = job._replace(wildcards=written, resources={}, command=Command("prepare", {}))
        disk = estimate_job(copy, folder, costs).disk_gb if job.outputs else 0.0
    on_gpu = [
        cost.gpu_gb + (cost.gpu_gb_per_load or 0) * load(job.command)
        for _, cost in parts
        if cost.gpu_gb is not None
    ]
    gpu_memory = max(on_gpu, default=None) if job.uses_gpu else 0.0
    hours = sum(seconds) / 3600 if seconds else None
    return Estimate(hours, disk, memory, gpu_memory, parts[0][1].source)


def map_estimates[T](estimate: Callable[[Job], T], jobs: Iterable[Job]) -> list[T]:
    """Estimate each of a call's jobs, and those on a sequence only once for all seeds."""
    known: dict[Hashable, T] = {}

    def of(job: Job) -> T:
        if "seed" not in job.wildcards or "sequence" not in job.wildcards:
            return estimate(job)
        key = job.rule, len(job.outputs), *{**job.wildcards, "seed": ""}.items()
        if key not in known:
            known[key] = estimate(job)
        return known[key]

    return [*map(of, jobs)]


def count_gflop(job: Job, folder: Path) -> float:
    """Count the arithmetic of a GPU job. It is 0 where that was not traced."""
    parts = _parts(job, "GPU", footage_of(job, folder), read_costs())
    return sum(work * (cost.gflop or 0) for work, cost in parts)


def hours_without_gpu(job: Job, gflops_per_core: float, threads: int) -> float:
    """Estimate how long a GPU job takes on a CPU of a given speed."""
    costs, footage = read_costs(), footage_of(job, Path())
    if gflop := count_gflop(job, Path()):
        return gflop / (gflops_per_core * threads) / 3600
    return (
        sum(work * (cost.seconds or 0) for work, cost in _parts(job, "CPU", footage, costs)) / 3600
    )


def _parts(job: Job, device: str, footage: list[Footage], costs: Costs) -> list[tuple[float, Cost]]:
    """List the amounts of a job's work with their costs, its main work first."""
    command = job.command._replace(verb=job.command.family)
    frames = sum(one.frames for one in footage)
    method = command.value(command.step.method).rpartition("/")[2]
    if "checkpoint" in job.wildcards:  # one network, in place of a run's snapshots
        method = "checkpoint"
    if command.value("davis_frames") == davis_1080p.LEVEL:
        method = davis_1080p.LEVEL
    main = costs.get((command.verb, method, device)) or costs.get((command.verb, "any", device))
    if main is None:
        return []
    if command.step.unit == "point" and main.seconds and main.gflop:
        factor = _tracking_factor(command, frames)
        main = main._replace(seconds=factor * main.seconds, gflop=factor * main.gflop)
    if method == davis_1080p.LEVEL and main.seconds and main.gflop:  # only the store has `size`
        factor = math.prod(davis_1080p.SIZE) / _pixels(command, "size")
        main = main._replace(seconds=factor * main.seconds, gflop=factor * main.gflop)
    if method == "long_dis" and main.seconds:  # its time is that of the frames in its windows
        tracked = _stored_frames(job, frames, 2 * command.number("radius") + KEY_FRAME_MARGIN)
        points = _stored_frames(job, frames) * _points(command) * (2 * command.number("radius") + 1)
        main = main._replace(seconds=main.seconds * tracked * _pixels(command, "size") / points)
    if command.step.unit == "picture" and main.seconds:
        encoded = float(command.value("encoded_fraction", "1")) + UPDATING_WORK
        main = main._replace(seconds=min(encoded, 1) * main.seconds)
    if method.startswith("raft") and (update := costs.get((command.verb, "update", device))):
        updating = command.number("updates") * (update.seconds or 0)
        main = main._replace(seconds=(main.seconds or 0) + updating)
    work = _amount(job, frames)
    parts = [(work, main)]
    if "adapt" in command.flags:  # test-time adaptation comes first
        videos = len(footage) if command.step.output == "components" else 1
        parts.append((videos * command.number("adapt"), costs["adapt", "any", device]))
    if "second_look" in command.flags:
        parts.append((work, costs.get(("components", "second_look", device), main)))
    for step in map(command.value, ("refinement", "outlines", "tracking")):  # on top of merging
        if cost := costs.get(("merge", step, device)) or costs.get(("merge", step, "CPU")):
            parts.append((work, cost))
    if "tracks" in command.flags and (losses := costs.get((command.verb, "tracks", device))):
        parts.append((command.number("steps"), losses))
    if small := costs.get((command.verb, "fixed_camera", "CPU")):
        parts.append((int(command.value("fixed_camera_steps", "0")), small))
    if start := costs.get((command.verb, "start", device)):
        parts.append((1, start))
    return parts


def _tracking_factor(command: Command, frames: int) -> float:
    """Relate a learned tracker's work per stored point to that of the paper's setting."""
    fixed = FIXED_POINTS[command.value("auxiliary", "released")]
    factor = (1 + fixed / _points(command)) / (1 + FIXED_POINTS["released"] / PAPER_POINTS)
    if command.value("queries") == "shared":  # these tracks are long enough for shifted windows
        return factor * float(np.interp(float(command.value("coverage")), *SHARED_WORK))
    radius = command.number("radius")
    further = max(min(reach_from_end(radius, command.value("windows")), frames - 1) - radius, 0)
    added = further * (further + 1)  # frames, over all windows at both ends
    return factor * (1 + SHIFTED_WORK * added / (frames * (2 * radius + 1)))


def amount(job: Job, folder: Path = Path()) -> float:
    """Count a job's work in the units of `costs.csv`."""
    return _amount(job, count_frames(job, folder))


def _amount(job: Job, frames: int) -> float:
    command = job.command
    share = 1 / int(command.value("part", "1/1").partition("/")[2])
    match command.step.unit:
        case "pair":
            stored = _stored_frames(job, frames)
            ways = 0.5 if stored < frames else 1  # a quad's frame has one
            if ways < 1 and "only_quads" in command.flags:  # two of its frames have each gap
                ways = 2 / len(Excerpts.parse(command.value("excerpts")).frames)
            return share * stored * ways * len(command.flags["gaps"]) * load(command)
        case "picture":
            return _stored_frames(job, frames) * load(command)
        case "point":
            window = 2 * command.number("radius") + 1
            return share * _stored_frames(job, frames) * _points(command) * window / 1e6
        case "batch":
            grows = command.value("network").startswith(("unet", "maskformer_dinov2"))
            wider = max(command.number("width") / 16, 1) ** 2 if grows and not job.uses_gpu else 1
            return command.number("steps") * load(command) * wider
        case "step":
            return command.number("steps")
        case unit:
            return frames if unit == "frame" else 1


def _further_megapixels(job: Job, footage: list[Footage]) -> float:
    """Sum by how much the frames that a job works on exceed the usual size; it may be negative."""
    frames = sum(one.frames for one in footage)
    further = sum(one.frames * (one.pixels - USUAL_PIXELS) for one in footage) / 1e6
    worked_on = _stored_frames(job, frames) / max(frames, 1) if job.step.writes_store else 1
    return further * worked_on / int(job.command.value("part", "1/1").partition("/")[2])


def _stored_frames(job: Job, frames: int, around: int = 0) -> int:
    """Count the frames that a store holds, with some further ones `around` each excerpt."""
    if "excerpts" not in job.command.flags:
        return frames
    excerpts = Excerpts.parse(job.command.value("excerpts"))
    return min(excerpts.number * (len(excerpts.frames) + around), frames)


def load(command: Command) -> float:
    """Measure what a job holds at once: megapixels of a frame or batch, or thousands of points."""
    match command.step.unit:
        case "pair" | "picture":
            return _pixels(command, "size") / 1e6
        case "point":
            return min(_points(command), int(command.value("points_per_call", "32768"))) / 1e3
        case "batch":
            return 4 * command.number("quads") * _pixels(command, "input_size") / 1e6
        case _:
            return 0.0


def _pixels(command: Command, flag: str) -> int:
    return math.prod(map(int, command.flags[flag]))


def _points(command: Command) -> float:
    return _pixels(command, "size") / command.number("stride") ** 2


def time_limit(
    verb: str,
    flags: PerJob | None = None,
    gpu: PerJob | int | None = None,
    parts: int = 1,
    *,
    least: PerJob | int = 0,
    has_gpu: bool = False,
    datasets: Mapping[str, Any] | None = None,
) -> Callable[..., int]:
    """Resource: minutes for a job, a multiple of its estimate and of the attempt's number.

    A job that keeps its partial work gets at most a day, and its retry goes on from there.

    Args:
        verb: the job's subcommand.
        flags: the flags of its settings, if its cost depends on any.
        gpu: whether it asks for a GPU, if that does not follow from its `Step` and `has_gpu`.
        parts: the number of jobs that share its sequence, if it is one of them.
        least: the shortest limit, in place of that of its `Step`.
        has_gpu: whether the preset uses a GPU.
        datasets: those of the config. Without them, only prepared sequences have a known size.
    """
    step = step_of(verb)
    gpu, least = int(has_gpu and step.gpu) if gpu is None else gpu, least or step.minutes

    @cache
    def command_with(settings: str, is_part: bool) -> Command:
        part = [f"--part=1/{parts}"] if is_part else []
        return Command.from_words([verb, *part, *split_words(settings)])

    def minutes(wildcards: Any, input: Iterable[str] = (), attempt: int = 1) -> int:
        is_part = "part" in wildcards.keys()  # noqa: SIM118
        command = command_with(flags(wildcards) if flags else "", is_part)
        resources = {"gpu": gpu if isinstance(gpu, int) else gpu(wildcards)}
        job = Job(verb, dict(wildcards.items()), resources, command, (*map(str, input),))
        own = with_own_footage(job, datasets or {}).lengths
        # Small frames make as many files as others, and a shared disk is slow to open them.
        known = {name: Footage(n, max(size, USUAL_PIXELS)) for name, (n, size) in own.items()}
        job = job._replace(lengths=known)
        limit = least if isinstance(least, int) else least(wildcards)
        if (hours := estimate_job(job).hours) is not None:
            read = sum(frames * pixels for frames, pixels in footage_of(job, Path())) / 1e6
            work = 60 * hours + read * READING_SECONDS_PER_MEGAPIXEL / 60
            limit = max(limit, START_MINUTES + 5 * math.ceil(TIME_MARGIN * work / 5))
        limit = attempt * (limit or MAX_MINUTES)
        return min(limit, MAX_MINUTES) if step.resumes else limit

    return minutes


def long_first(level: int, datasets: Mapping[str, Any] | None = None) -> Callable[..., float]:
    """Priority: between `level` and the next, and higher for a longer video.

    So no long video starts last while the other cards idle. `datasets` is that of `time_limit`.
    """

    def of(wildcards: Any, input: Iterable[str] = ()) -> float:
        job = Job("", dict(wildcards.items()), {}, Command("", {}), (*map(str, input),))
        frames = count_frames(with_own_footage(job, datasets or {}), Path())
        return level + frames / (frames + MIDDLE_FRAMES)

    return of


def frame_memory(megabytes: int, datasets: Mapping[str, Any] | None = None) -> Callable[..., int]:
    """Resource: MB for a job that holds frames at their full size, times the attempt's number.

    Args:
        megabytes: enough for a short video in Full HD. Larger or longer ones get more.
        datasets: as for `time_limit`.
    """

    def of(wildcards: Any, input: Iterable[str] = (), attempt: int = 1) -> int:
        job = Job("", dict(wildcards.items()), {}, Command("", {}), (*map(str, input),))
        footage = footage_of(with_own_footage(job, datasets or {}), Path())
        size = max([1, *(one.pixels / FULL_HD for one in footage)])
        hours = sum(one.frames for one in footage) // FRAMES_PER_HOUR
        return attempt * round(size * (megabytes + MB_PER_HOUR * hours))

    return of
