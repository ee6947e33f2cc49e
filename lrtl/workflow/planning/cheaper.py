"""Name cheaper targets, if a call would take very long or fill much of a disk."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from lrtl.datasets.registry import folders_of, is_benchmark
from lrtl.datasets.sparse import split_part
from lrtl.machine.timings import read_timings
from lrtl.settings.resolve import SELF_TRAINED, resolve, run_of
from lrtl.workflow.inputs.job_settings import JobSettings
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.planning.costs import Estimate
from lrtl.workflow.planning.graph import JobGraph
from lrtl.workflow.planning.lengths import with_own_footage


class Total(NamedTuple):
    """What some jobs take together."""

    hours: float
    disk_gb: float


LIMITS = Total(10, 20)
LIMIT_NAMES = "ten hours", "20 GB of disk"
MAX_FRACTION = 0.8  # of the call's cost, for a target that counts as cheaper
MAX_SLOWDOWN = 4  # of a processor, relative to that of `costs.csv`
NETWORK_PER_VIDEO = Total(0.1, 0.2)  # an upper bound, beyond reading the video once


def advise(
    jobs: Sequence[Job], rough: Sequence[Estimate], config: dict[str, Any]
) -> tuple[str, list[str]] | None:
    """Say which limits some jobs exceed, and how to stay lower. None if nothing is cheaper.

    `rough` has the jobs' estimates, not yet adapted to this machine.
    """
    is_quick = MAX_SLOWDOWN * sum(one.hours or 0 for one in rough) < LIMITS.hours
    if is_quick and sum(one.disk_gb or 0 for one in rough) < LIMITS.disk_gb:
        return None
    datasets = sorted({job.wildcards.get("dataset", "") for job in jobs} & {*folders_of(config)})
    total = _without_cpu_hours(jobs, rough)
    if datasets or total.hours <= LIMITS.hours or read_timings(Path()):
        total = _total(jobs)
    if not (exceeded := [n for n, limit in enumerate(LIMITS) if total[n] > limit]):
        return None
    remedies: list[str] = []
    for dataset in datasets:
        with suppress(ValueError):  # a misnamed video, for instance, would stop those targets
            for text, cost in _targets(jobs, config, dataset):
                remedies += [text] * any(cost[n] < MAX_FRACTION * total[n] for n in exceeded)
    remedies += _presets(jobs, config["preset"])
    limits = " and ".join(f"more than {LIMIT_NAMES[n]}" for n in exceeded)
    return (f"This call needs {limits}.", remedies) if remedies else None


def _without_cpu_hours(jobs: Sequence[Job], rough: Sequence[Estimate]) -> Total:
    """Sum what is known without measuring this processor, which takes some seconds."""
    pairs = zip(jobs, rough, strict=True)
    whole = [(job, one) for job, one in pairs if "part" not in job.command.flags]
    hours = sum(one.hours or 0 for job, one in whole if job.uses_gpu)
    return Total(hours, sum(one.disk_gb or 0 for _, one in whole))


def _total(jobs: Sequence[Job]) -> Total:
    from lrtl.workflow.planning.estimates import tabulate  # a slow import

    table = tabulate([*jobs], Path())
    return Total(table["hours"].sum(), table["disk_gb"].sum())


def _targets(jobs: Sequence[Job], config: dict[str, Any], name: str) -> Iterator[tuple[str, Total]]:
    """Describe and estimate the targets of a folder that store no frames."""
    paths, (source, experiment) = JobSettings(config), run_of(config, name, SELF_TRAINED)
    run = f"results/runs/{source}/{experiment}/"
    training = [n for n, j in enumerate(jobs) if j.step.self_trains and j.name.startswith(run)]
    is_trained = not training and any(Path(run).glob("*/weights.safetensors"))

    def on_videos(verb: str, dataset: str, uses_gpu: bool = False) -> list[Job]:
        each = ({"dataset": dataset, "sequence": one} for one in paths.sequences(dataset))
        made = (Job(verb, one, {"gpu": uses_gpu}, Command(verb, {})) for one in each)
        return [with_own_footage(job, paths.datasets) for job in made]

    network = _total([jobs[index] for index in JobGraph(jobs).needed_by(training)])
    if not (training or is_trained):
        most = resolve(config, source, experiment)["self_training"].get("max_videos")
        if not most:  # all frames of all videos would be prepared
            return
        passes = on_videos("condense", source)
        each = (one / len(passes) for one in _total(passes))
        count = min(most, len(passes))
        network = Total(*(count * (a + b) for a, b in zip(each, NETWORK_PER_VIDEO, strict=True)))
    if not is_trained:
        yield f"`snakemake {name}_network` only trains the recommended network.", network
    merged = (job.wildcards for job in jobs if job.step.output == "masks")
    if any(one["dataset"] == name and not split_part(one["sequence"])[0] for one in merged):
        masks = _total(on_videos("predict-video", name, any(job.uses_gpu for job in jobs)))
        text = f"`snakemake {name}_predicted` applies the recommended network to every video."
        yield text, Total(network.hours + masks.hours, network.disk_gb + masks.disk_gb)


def _presets(jobs: Sequence[Job], preset: str) -> Iterator[str]:
    """Name presets for a benchmark. They save nothing for sure once its motion is stored."""
    own = [job for job in jobs if is_benchmark(job.wildcards.get("dataset", ""))]
    on_gpu = {job.command.verb for job in own if job.uses_gpu}
    if preset == "paper" and "tracks" in on_gpu:
        yield "`--config preset=gpu` has the papers' networks, sparser tracks and one seed."
    if (
        preset in ("paper", "gpu")
        and on_gpu & {"flow", "tracks"}
        and any(j.uses_gpu and j.step.trains for j in own)
    ):
        yield "`--config preset=laptop` has a small network, and needs no GPU."
