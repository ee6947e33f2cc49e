# What all rules share: how their commands run, what wildcards may be, and where inputs are.
import gc
import os
import re
import time
from functools import cache, partial
from itertools import chain

from lrtl.commands.jobs import own_paths
from lrtl.commands.quiet_workflow import QuietCall
from lrtl.datasets.registry import ARCHIVES, BENCHMARKS
from lrtl.datasets.sparse import PART
from lrtl.machine.cores import CHOSEN_DEVICE
from lrtl.settings.excerpts import GAPS, PATTERN as EXCERPTS
from lrtl.settings.methods import SYNTHETIC, ESTIMATORS, RIGID, TRACKERS, WEIGHTS
from lrtl.settings.subcommands import STEPS
from lrtl.workflow import adapter, local_gpus, local_jobs
from lrtl.workflow.planning.costs import frame_memory, long_first, time_limit
from lrtl.workflow.inputs.learning import LearningCurves
from lrtl.workflow.planning.notices import print_new_tables, warn_of_collapses
from lrtl.workflow.inputs.papers import Papers
from lrtl.workflow.inputs.params import device_flag, each_of, folder_of, given, memory
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.inputs.tables import TIMED, Tables
from lrtl.workflow.inputs.teaching import Teaching
from lrtl.workflow.joint.inputs import Joint, PerSequence, sequence_or_set

# What is imported stays: to look for garbage in it took a third of the time of a small call.
gc.freeze()

# Jobs find the `lrtl` of the Python that runs Snakemake, whatever PATH is.
os.environ.update(own_paths())

# A prefix takes the place of Snakemake's own, its strict mode: a job fails as its `lrtl` does, not as
# `tee` behind it. Progress bars that end in log files say how far they are twice a minute. A
# scheduler that ends a job signals all its processes: bash and tee wait for `lrtl`, which puts its
# work in order.
SHELL_PREFIX = "set -euo pipefail; export TQDM_MININTERVAL=30; trap '' TERM; "
shell.prefix(SHELL_PREFIX)

# Whether jobs that run a large network ask for a GPU. `device_flag` keeps all others off it.
ON_GPU = config["presets"][config["preset"]].get("gpu", False)
ON_GPU |= os.environ.get(CHOSEN_DEVICE, "") not in ("", "cpu")
IN_BUCKET = workflow.storage_settings.default_storage_provider is not None
GPU_THREADS = local_gpus.share_gpus(workflow, ON_GPU)
THREADS = GPU_THREADS if ON_GPU else 1  # of a job that runs a large network
STARTED = time.time()
MAX_THREADS = 8  # of a job on one sequence; further cores serve other jobs better

paths = Paths(config)
joint = Joint(paths, workflow)
tables = Tables(paths, partial(adapter.call_of, workflow))
papers = Papers(tables)
learning = LearningCurves(tables)
teaching = Teaching(paths)
quiet_call = QuietCall(workflow, paths.datasets)
SEQUENCES = [*chain(*(data.SEQUENCES for data in paths.datasets.values()))]

time_limit = partial(time_limit, has_gpu=ON_GPU)
# The resources of all rules follow the user's videos. A node has its resources, and reads no video.
if workflow.is_main_process:
    time_limit = partial(time_limit, datasets=paths.datasets)
    frame_memory = partial(frame_memory, datasets=paths.datasets)
    long_first = partial(long_first, datasets=paths.datasets)


def gpu_of(step):
    """Count the GPUs that a step asks for."""
    return int(ON_GPU and STEPS[step].gpu)


def cores_per_sequence(job):
    """Share the cores of a local call among a dataset's sequences. A cluster's job has one."""
    granted = workflow.resource_settings
    cores = 1 if granted.nodes or workflow.remote_exec else granted.cores or 1
    parts = config["split"] if job.get("part") else 1
    share = cores // (parts * count_sequences(job.dataset))
    return min(max(share, 1), MAX_THREADS)


@cache
def count_sequences(dataset):
    """Count the sequences of a dataset that a call works on."""
    try:
        return max(len(paths.sequences(dataset)), 1)
    except ValueError:  # `sequences` names those of another dataset
        return 1


def stores_named(names, gaps=""):
    """Match the names of complete stores, and of those that hold only some gaps or excerpts."""
    return "(?:" + "|".join(names) + ")(?:" + gaps + r")?(?:\." + EXCERPTS + ")?"


WHOLE = "(?:" + "|".join(map(re.escape, sorted({*SEQUENCES}))) + ")"
SEQUENCE_OR_SET = sequence_or_set(WHOLE)


wildcard_constraints:
    file="|".join(ARCHIVES | WEIGHTS),
    dataset="|".join(paths.datasets),
    sequence="(?:" + PART + ")?" + WHOLE,
    flow=stores_named(ESTIMATORS | config["stores"]["flow"], GAPS),
    tracks=stores_named(
        [*(f"{name}(?:-[0-9]+)?" for name in TRACKERS), *config["stores"]["tracks"]]
    ),
    experiment="|".join(map(re.escape, config["experiments"])),
    seed="[0-9]+",
    benchmark="|".join(BENCHMARKS),
    part="[0-9]+",
    method="|".join(config["movi_methods"]),
    video="[0-9]+",


onstart:
    adapter.on_start(workflow)
    local_jobs.start_server(adapter.count_local_jobs(workflow), SHELL_PREFIX)


onsuccess:
    local_jobs.stop_server()
    quiet_call.finish()
    adapter.on_success(workflow)
    print_new_tables(STARTED, workflow.dag_settings.targets)
    warn_of_collapses(adapter.jobs_of(workflow))


onerror:
    adapter.on_error(workflow)
