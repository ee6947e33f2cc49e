"""Check, before any job starts, that this machine has what the planned jobs need."""

import math
import os
import re
import shlex
import shutil
import time
from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np
from threadpoolctl import threadpool_limits

from lrtl.datasets.registry import is_benchmark
from lrtl.files.sources import recorded, recorded_sha256
from lrtl.machine import gpu
from lrtl.machine.cores import CHOSEN_DEVICE, FETCH_MIRROR, bound_cores
from lrtl.machine.idle import describe_refusal
from lrtl.machine.packages import TRACKER_CODE
from lrtl.settings.custom import KEYS, is_custom, why_missing
from lrtl.settings.layers import FROM_CHECKOUT, ROOT
from lrtl.settings.subcommands import step_of
from lrtl.workflow.inputs.large_frames import missing_large_frames
from lrtl.workflow.jobs import Job
from lrtl.workflow.planning.cheaper import advise
from lrtl.workflow.planning.costs import Estimate, estimate_job, hours_without_gpu, map_estimates
from lrtl.workflow.planning.gpus import CUDA_CONTEXT_GB, Gpus, find_gpus
from lrtl.workflow.planning.graph import JobGraph
from lrtl.workflow.planning.sources import missing_files, missing_packages

HEADING = "The preflight check found:"
FIRST_STEP = (
    'Begin with the first of the "Five steps to the table" in docs/cluster.md. In a checkout, '
    "this checks the GPU in 8 minutes:\n  python -m bench.device --minutes 8"
)
CUDA_BUILD = re.compile(r"\bcu\d{3}\b")
MAX_CPU_HOURS = 48
BFLOAT16_CAPABILITY = 8.0  # Ampere
NETWORK_EFFICIENCY = 0.5  # the speed of a network relative to a large matrix product


class Finding(NamedTuple):
    """Something that the planned jobs lack."""

    problem: str
    fix: str
    fatal: bool = True  # else the run goes on with a warning
    lacks_gpu: bool = False  # jobs that go on all the same use the CPU
    is_advice: bool = False  # nothing is missing, but something else is cheaper


def preflight(
    jobs: Sequence[Job],
    on_cluster: bool = False,
    conda: bool = False,
    config: dict | None = None,
    starts_now: bool = False,
) -> list[Finding]:
    """Check packages, downloads, GPU and disk, and look for a cheaper target.

    No job needs shared memory.

    Args:
        jobs: those that will run.
        on_cluster: the jobs run on other machines, whose GPUs cannot be checked here.
        conda: the jobs run in conda environments, which bring their own packages.
        config: the call's, from which cheaper targets follow.
        starts_now: it is no dry run. Then full cards stop the call, and the addresses of the
            downloads that tables need are tried if nothing else does.
    """
    graph, estimates = JobGraph(jobs), map_estimates(estimate_job, jobs)
    findings = [] if conda else [*_missing_packages(graph)]
    if (on_gpu := [job for job in jobs if job.uses_gpu]) and on_cluster:
        findings += _check_cluster_build(conda)
    elif on_gpu:
        findings += _check_gpu(on_gpu, conda, starts_now)
    if missing := missing_large_frames(jobs):
        findings.append(Finding(*missing))
    if advice := config and advise(jobs, estimates, config):
        findings.append(Finding(advice[0], "\n  ".join(advice[1]), fatal=False, is_advice=True))
    findings = [*_with_one_remedy(findings), *_check_weights(jobs), *_check_disk(jobs, estimates)]
    asks_servers = starts_now and not any(finding.fatal for finding in findings)
    return [*findings, *(Finding(*missing) for missing in missing_files(graph, asks_servers))]


def _with_one_remedy(findings: list[Finding]) -> list[Finding]:
    """In a checkout, name `make paper` in place of the pip commands that it runs."""
    if not FROM_CHECKOUT:
        return findings
    # The GPU's finding comes last. AllTracker's names the installed build, which may be wrong.
    built = (build for one in reversed(findings) for build in CUDA_BUILD.findall(one.fix))
    where = "" if Path.cwd() == ROOT else f" -C {shlex.quote(str(ROOT))}"
    make = f"make{where} paper" + next((f" CUDA={build}" for build in built), "")

    def mended(line: str) -> str:
        is_torch = line.startswith("pip ") and CUDA_BUILD.search(line)
        return make if is_torch or line == TRACKER_CODE["cotracker"].install else line

    return [one._replace(fix="\n".join(map(mended, one.fix.split("\n")))) for one in findings]


def first_step(jobs: Sequence[Job]) -> list[str]:
    """Say where to begin, if some jobs use a GPU for a benchmark."""
    own = (job for job in jobs if is_benchmark(job.wildcards.get("dataset", "")))
    return [FIRST_STEP] * any(job.uses_gpu for job in own)


def report(findings: Sequence[Finding]) -> str:
    """Put all findings into one message."""
    advice = [f"{one.problem} For less:\n  {one.fix}" for one in findings if one.is_advice]
    lacking = [one for one in findings if not one.is_advice]
    lines = [HEADING] if lacking else []
    for finding in sorted(lacking, key=lambda one: not one.fatal):
        lines += [f"- {'' if finding.fatal else 'Warning: '}{finding.problem}"]
        lines += [f"    {line}" for line in f"Fix: {finding.fix}".splitlines()]
    return "\n\n".join(filter(None, [*advice, "\n".join(lines)]))


def _missing_packages(graph: JobGraph) -> Iterator[Finding]:
    yield from (Finding(*missing) for missing in missing_packages(graph))
    named = {job.command.value(key) for job in graph.jobs for key in KEYS.values()}
    for problem, remedy in sorted({*filter(None, map(why_missing, filter(is_custom, named)))}):
        yield Finding(f"{problem}.", remedy)


def _check_weights(jobs: Sequence[Job]) -> Iterator[Finding]:
    """Find fetched weights that have been overwritten or damaged. The jobs would refuse them."""
    read = {path for job in jobs for path in job.inputs if path.startswith("resources/weights/")}
    for path in map(Path, sorted(read - {path for job in jobs for path in job.outputs})):
        if path.exists() and recorded(path).get("sha256") not in (None, recorded_sha256(path)):
            fix = f"delete {path}.json to use it as it is, or delete {path} to fetch it again"
            yield Finding(f"{path} is not the file that was fetched.", fix)


def _check_cluster_build(conda: bool) -> Iterator[Finding]:
    version, has_cuda = gpu.torch_build()
    if not (has_cuda or conda or os.environ.get(CHOSEN_DEVICE)):
        problem = f"The jobs ask for GPUs, and torch {version} is a build without CUDA."
        yield Finding(problem, gpu.install_command(gpu.suitable_build([]) or "cu126"))


def _check_gpu(jobs: Sequence[Job], conda: bool, starts_now: bool = True) -> Iterator[Finding]:
    chosen = os.environ.get(CHOSEN_DEVICE, "")
    if chosen.startswith("mps") and any(job.step.trains_segmenter for job in jobs):
        yield Finding(f"Training needs float64, which {chosen} lacks.", f"set {CHOSEN_DEVICE}=cpu")
    if chosen and not chosen.startswith("cuda"):
        return
    gpus = find_gpus().suiting(jobs)
    cards = gpus.visible.possible
    if gpus.visible.likely and not gpus.used and gpus.chosen_index is None:
        problem, fix = describe_refusal(gpus.visible.likely, gpus.survey, gpus.need_gb)
        yield Finding(
            " ".join([f"No GPU is free: {problem}.", *gpus.assumed]), fix, fatal=starts_now
        )
        return
    version, has_cuda = gpu.torch_build()
    memory = [card.memory_gb for card in gpus.used]
    if conda:
        error = None if cards and gpu.suitable_build(cards) else "no suitable driver answers"
    elif has_cuda:
        error, probed = gpu.probe(chosen)
        memory = probed or memory
    else:
        error = "it is a build without CUDA"
    if error is None:
        yield from _check_gpu_memory(jobs, memory, gpus)
        yield from _check_bfloat16(jobs, gpus.used)
        return
    has = f"{gpus.used[0].name} (driver {gpus.used[0].driver})" if gpus.used else "a GPU"
    hours = _cpu_hours(jobs)
    problem = (
        f"{len(jobs)} jobs are meant for a GPU, and torch {version} cannot use {has}: {error}. "
        f"On this CPU they would take about {_duration(hours)}."
    )
    fix = (
        f"{gpu.gpu_remedy(cards, error)}\n"
        "or run the setting for CPUs with `--config preset=laptop`,\n"
        "or submit the jobs to a cluster with `--profile slurm`,\n"
        f"or set {CHOSEN_DEVICE}=cpu to run them on this CPU anyway."
    )
    yield Finding(problem, fix, fatal=bool(chosen) or hours > MAX_CPU_HOURS, lacks_gpu=True)


def _check_gpu_memory(jobs: Sequence[Job], memory: list[float], gpus: Gpus) -> Iterator[Finding]:
    needs: dict[str, float] = {}
    for job, estimate in zip(jobs, map_estimates(estimate_job, jobs), strict=True):
        need = (estimate.gpu_memory_gb or 0) + CUDA_CONTEXT_GB
        needs[job.command.verb] = max(needs.get(job.command.verb, 0), need)
    largest = max(memory, default=0) or math.inf  # a card that shares the host's memory states none
    for verb, need in needs.items():
        if need > largest:
            problem = f"`{verb}` needs {need:.1f} GB of GPU memory, and the GPU has {largest:.1f}."
            lower = step_of(verb).lower or "network.input_size"
            yield Finding(problem, f"lower {lower} in config.yaml, or use a larger GPU")
    free, need = max((card.free_gb for card in gpus.used), default=0), max(needs.values())
    if 0 < free < need <= largest:
        problem = f"The jobs need {need:.1f} GB of GPU memory, and only {free:.1f} are free."
        yield Finding(problem, "end the programs that `nvidia-smi` lists", fatal=False)


def _check_bfloat16(jobs: Sequence[Job], cards: list[gpu.Card]) -> Iterator[Finding]:
    verbs = {job.command.verb for job in jobs if job.command.value("precision") == "bfloat16"}
    if verbs and cards and all(0 < (c.capability or 0) < BFLOAT16_CAPABILITY for c in cards):
        keys = sorted(
            {f"{'training' if step_of(verb).trains else verb}.precision" for verb in verbs}
        )
        fix = f"set {' and '.join(keys)} to float32 now; a later change computes the results again"
        yield Finding(f"{cards[0].name} only emulates bfloat16, which is slow.", fix, fatal=False)


def _cpu_hours(jobs: Sequence[Job]) -> float:
    """Estimate the time of GPU jobs on this CPU. They run one after another."""
    matrix, seconds = np.ones((512, 512), np.float32), []
    with threadpool_limits(1):
        for _ in range(20):
            start = time.thread_time()  # unlike the wall clock, it ignores other programs
            matrix @ matrix
            seconds.append(time.thread_time() - start)
    gflops = NETWORK_EFFICIENCY * 2 * 512**3 / min(seconds) / 1e9
    cores = bound_cores()

    def hours(job: Job) -> float:
        return hours_without_gpu(job, gflops, min(int(job.command.value("threads", "1")), cores))

    return sum(map_estimates(hours, jobs))


def _duration(hours: float) -> str:
    if hours < 2:
        return f"{max(60 * hours, 2):.0f} minutes"
    if hours < 96:
        return f"{hours:.0f} hours"
    return f"{hours / 24:.0f} days" if hours < 730 * 24 else f"{hours / 8766:.0f} years"


def _check_disk(jobs: Sequence[Job], estimates: Sequence[Estimate]) -> Iterator[Finding]:
    """Compare the space of new outputs with what is free, per file system."""
    sizes: dict[str, float] = defaultdict(float)
    for job, estimate in zip(jobs, estimates, strict=True):
        sizes["results" if job.step.has_record else "resources"] += _new_gigabytes(job, estimate)
    needed: dict[int, tuple[Path, float]] = {}
    for name, size in sizes.items():
        folder = Path(name)
        folder = (folder if folder.exists() else Path()).resolve()
        named, total = needed.get(folder.stat().st_dev, (folder, 0.0))
        needed[folder.stat().st_dev] = named, total + size
    for folder, size in needed.values():
        free = shutil.disk_usage(folder).free / 1e9
        if size > free:
            problem = f"The jobs write about {size:.1f} GB, and {folder} has {free:.1f} GB free."
            yield Finding(problem, "free some space,\nor work elsewhere with `--directory FOLDER`")


def _new_gigabytes(job: Job, estimate: Estimate) -> float:
    command = job.command
    if command.step.output == "download":
        mirror = command.value("mirror", os.environ.get(FETCH_MIRROR, ""))
        if os.path.isfile(mirrored := Path(mirror, command.value("name"))):
            return mirrored.stat().st_size / 1e9
    is_begun = os.path.exists(f"{command.value('out')}.partial")
    if is_begun or "part" in command.flags:  # the job that finishes a split store counts for all
        return 0.0
    return estimate.disk_gb or 0.0
