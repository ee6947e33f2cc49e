"""Tiny steps, whose outputs are hashes of all that they read. They write as the real steps do."""

import json
from pathlib import Path

import numpy as np

from lrtl.datasets.layout import Sequence
from lrtl.datasets.registry import prepare as prepare_sequence
from lrtl.files.digests import digest_of, hash_values
from lrtl.files.formats import FORMAT, data_digest
from lrtl.files.whole import checked, whole_file, whole_folder
from lrtl.motion.parts import Part
from lrtl.motion.store import FlowStore

JOURNAL = Path("../journal")  # of the stores and networks that were begun and finished


def read(*paths):
    """Hash some inputs. A damaged or missing one raises an error."""
    for path in map(Path, paths):
        checked(path).stat()
    return [digest_of(Path(path)).frames for path in paths]


def note(event, command, recipe, data=None):
    with JOURNAL.open("a") as file:
        print(
            json.dumps([event, command.verb, f"{command.value('out')} {recipe}", data]), file=file
        )


def write_text(path, text):
    with whole_file(Path(path)) as temporary:
        temporary.write_text(text)


def prepare(command):
    archives = [*map(Path, command.flags["archive"])]
    prepare_sequence("davis", command.value("sequence"), Path(command.value("out")), archives)


def flow(command):
    out, sequence = Path(command.value("out")), Sequence.open(command.value("sequence"))
    size, part = tuple(map(int, command.flags["size"])), Part.parse(command.value("part", "1/1"))
    recipe = hash_values([size, sequence.content])
    note("begun", command, recipe)
    about = {"estimator": command.value("estimator"), "gaps": [-1, 1], "content": sequence.content}
    store = FlowStore.build(out, len(sequence.frames), size, about)
    for frame in part.of(len(sequence.frames)):
        index = int(frame == 0)
        if not store.is_done(index, frame):
            store.write(index, frame, np.full((2, *size), int(recipe[:2], 16) + frame, np.float32))
    if part.is_all:
        store.finish()
        note("finished", command, recipe, digest_of(out).data)


def train(command):
    out, stores = Path(command.value("out")), command.flags["flow"]
    recipe = hash_values([command.value("steps"), read(*stores, *command.flags["sequences"])])
    note("begun", command, recipe)
    settings = {
        "format": FORMAT,
        "seed": 0,
        "network": {"network": "unet", "backbone_weights": None},
        "training": {"steps": command.number("steps")},
        "sequences": [Path(sequence).name for sequence in command.flags["sequences"]],
        "data": data_digest(map(Path, stores)),
    }
    (out / "snapshots").mkdir(parents=True, exist_ok=True)
    write_text(out / "metrics.csv", "step\n")
    write_text(out / "config.yaml", json.dumps(settings))
    write_text(out / "weights.safetensors", recipe)
    note("finished", command, recipe, digest_of(out / "weights.safetensors").data)


def components(command):
    paths = (command.value(flag) for flag in ("weights", "sequence", "flow"))
    data = hash_values(read(*filter(None, paths)))
    with whole_folder(Path(command.value("out"))) as folder:
        (folder / "zarr.json").write_text("{}")
        (folder / "data").write_text(data)


def merge(command):
    paths = (command.value(flag) for flag in ("components", "sequence", "flow", "proposals"))
    data = [command.value("steady"), read(*filter(None, paths))]
    with whole_folder(Path(command.value("out"))) as folder:
        for frame in Sequence.open(command.value("sequence")).frames:
            (folder / f"{frame}.png").write_text(hash_values([data, frame]))


def row_of(masks, frames):
    """Give the row of a folder of masks in the scores and the table."""
    return f"{masks} {hash_values([(masks / f'{frame}.png').read_text() for frame in frames])}"


def score(command):
    rows = []
    for name in command.value("names").split(","):
        read(f"{command.value('components')}/{name}.zarr")
        frames = Sequence.open(Path(command.value("data"), name)).frames
        rows.append(row_of(checked(Path(command.value(""), name)), frames))
    write_text(command.value("out"), "\n".join(rows))


def table(command):
    rows = "\n".join(checked(Path(path)).read_text() for path in command.flags["scores"])
    for flag in ("sequences", "differences", "table"):
        for suffix in (".md", ".tex", ".html", ".csv"):
            write_text(Path(command.value(flag)).with_suffix(suffix), rows)


STEPS = {step.__name__: step for step in (prepare, flow, train, components, merge, score, table)}
