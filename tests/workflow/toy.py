"""A miniature of the workflow whose jobs only hash what they read, and a scheduler for it."""

import json
import shutil
from pathlib import Path

from lrtl.files.digests import hash_values
from lrtl.files.whole import whole_file, whole_folder
from lrtl.settings.subcommands import step_of
from lrtl.workflow.cache.actions import Cache
from lrtl.workflow.cache.verdicts import Verdicts
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.planning.notices import notices

NAMES = ("a", "b")
ARCHIVE, WEIGHTS = "resources/archives/data.zip", "resources/weights/raft.pth"
RUN, TABLE = "results/runs/toy/lrtl/seed0", "results/toy_table.csv"
NETWORK, METRICS = f"{RUN}/weights.safetensors", f"{RUN}/metrics.csv"
SETTINGS = {"updates": 1, "stride": 1, "steps": 1, "steady": 1}


def each(kind, suffix=".zarr"):
    return [f"results/{kind}/toy/{name}{suffix}" for name in NAMES]


SEQUENCES, MASKS = each("datasets", ""), each("masks", "")
FLOW, TRACKS, COMPONENTS = each("flow"), each("tracks"), each("components")


class Killed(Exception):
    pass


def job(verb, outputs, reads, **settings):
    out = RUN if verb == "train" else outputs[0]
    flags = reads | {name: [str(value)] for name, value in settings.items()} | {"out": [out]}
    inputs = tuple(path for paths in reads.values() for path in paths)
    return Job(verb, {}, {}, Command(verb, flags), inputs, tuple(outputs))


def jobs_of(settings):
    updates, stride, steps, steady = (settings[name] for name in SETTINGS)
    jobs, later = [], []
    for i, name in enumerate(NAMES):
        frames = {"sequence": [SEQUENCES[i]]}
        jobs += [
            job("prepare", [SEQUENCES[i]], {"archive": [ARCHIVE]}, dataset="toy", sequence=name),
            job("flow", [FLOW[i]], frames | {"weights": [WEIGHTS]}, updates=updates),
            job("tracks", [TRACKS[i]], {"source": [FLOW[i]]}, stride=stride),
        ]
        merged = frames | {"components": [COMPONENTS[i]], "flow": [FLOW[i]]}
        later += [
            job("components", [COMPONENTS[i]], frames | {"weights": [NETWORK]}),
            job("merge", [MASKS[i]], merged, steady=steady),
        ]
    reads = {"sequences": SEQUENCES, "flow": FLOW, "tracks": TRACKS}
    train = job("train", [NETWORK, METRICS], reads, steps=steps)
    return [*jobs, train, *later, job("score", [TABLE], {"data": SEQUENCES, "masks": MASKS})]


def write_archive(frames=(0, 0), annotations=(0, 0)):
    Path(ARCHIVE).parent.mkdir(parents=True, exist_ok=True)
    Path(ARCHIVE).write_text(json.dumps([*zip(frames, annotations, strict=True)]))


def write_weights(value=0):
    Path(WEIGHTS).parent.mkdir(parents=True, exist_ok=True)
    Path(WEIGHTS).write_text(str(value))


def prepare(_dataset, sequence, out, archives, **_):
    frames, annotations = json.loads(archives[0].read_text())[NAMES.index(sequence)]
    with whole_folder(out) as folder:
        (folder / "frames").mkdir()
        (folder / "frames/0").write_text(str(frames))
        (folder / "data").write_text(str(annotations))


def read(path, annotations=False):
    path = Path(path)
    if (path / "frames").exists():
        return [(path / "frames/0").read_text(), annotations and (path / "data").read_text()]
    return (path / "data" if path.is_dir() else path).read_text()


def recipe(one):
    """All that a job's result may depend on, without the cache's help."""
    settings = {name: one.command.value(name) for name in SETTINGS}
    return [one.name, settings, [read(path, one.rule == "score") for path in one.inputs]]


def compute(one, noise=""):
    if one.rule == "prepare":
        return prepare("toy", one.command.value("sequence"), one.home, [Path(ARCHIVE)])
    name, settings, data = recipe(one)
    if one.rule == "tracks":  # strides 2 and 3 give the same tracks
        settings["stride"] = int(settings["stride"]) // 2
    value = hash_values([name, settings, data, noise])
    for output in map(Path, one.outputs):
        if one.rule in ("train", "score"):
            with whole_file(output) as path:
                path.write_text(value)
        else:
            with whole_folder(output) as folder:
                (folder / "data").write_text(value)
                (folder / "zarr.json").write_text("{}")


def delete(path):
    shutil.rmtree(path) if Path(path).is_dir() else Path(path).unlink(missing_ok=True)


class Toy:
    """Calls of the workflow in the current folder."""

    def __init__(self):
        self.settings = dict(SETTINGS)
        self.noise = {}  # by rule; it changes results as an edit or a GPU would
        self.on_compute = lambda _job: None
        self.said = ""

    def cache(self, force=(), **options):
        jobs = jobs_of(self.settings)
        return Cache(Verdicts(jobs, [one.name for one in jobs if one.rule in force], **options))

    def plan(self, target=TABLE, force=(), **options):
        cache = self.cache(force, **options)
        planned = [*cache.needed([target]).values()]
        self.said = "\n".join(notices(cache, planned, dry_run=True))
        return {one.rule for one in planned}

    def make(self, target=TABLE, force=(), kill=None, **options):
        """Return the jobs that ran. `kill` tells whether a job is killed after it has started."""
        cache, ran = self.cache(force, **options), []
        planned = dict(cache.needed([target]))
        cache.settle()
        for one in (one for one in cache.verdicts.jobs.values() if one.name in planned):
            if cache.is_spared(one):
                cache.spare(one)
                continue
            cache.start(one)
            for output in one.outputs:
                delete(output)
            if kill and kill(one):
                raise Killed
            self.on_compute(one)
            compute(one, self.noise.get(one.rule, ""))
            ran.append(one)
            if cache.finish(one):
                return ran + self.make(target, kill=kill, **options)
        return ran

    def rules(self, *arguments, **options):
        return {one.rule for one in self.make(*arguments, **options)}

    def expensive(self, *arguments, **options):
        return {rule for rule in self.rules(*arguments, **options) if step_of(rule).is_expensive}
