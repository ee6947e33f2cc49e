"""Record a release with its own code: `python -m tests.compat.record COMMIT`.

It writes those of these files that `releases/COMMIT/` lacks, all from synthetic video:

- `surface.txt`: the public surface; see `surface.py`.
- `defaults.json.xz`: the default settings of every run; see `defaults.py`.
- `cells.json.xz`: the cells of the benchmarks' tables; see `cells.py`.
- `programs.json.xz`: the values and gradients of the programs in `programs/` that it can run.
- `demo.tar.xz`: a working folder after a tiny run on the demo. `extra/` holds an unfinished flow
  store, a checkpoint, and the command of every job.
- `folder.tar.xz`: the same for a user's folder at `preset=laptop`, with a replaced network.
- `project.tar.xz`: a project of `lrtl init` with a correction, after `mine_self_trained` and
  `mine_predicted`. `extra/predicted` has the masks of `lrtl predict`.
- `segment.tar.xz`: a clip, and the output folder of `lrtl segment`, with ids.

Releases before 0.14.0 keep only their stored data. The first two have their demos in
`format1.tar.xz` and `format2.tar.xz`, and their output folders in `data/`.
"""

import json
import lzma
import os
import shlex
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import numpy as np
import yaml
from PIL import Image

from lrtl.settings.layers import overlay
from tests.compat.fixtures import (
    FOLDER_TARGET,
    HERE,
    PROJECT_TARGET,
    RELEASES,
    TARGETS,
    lay_out_programs,
    with_out,
)

MAX_BYTES = 600 * 1024
FEWER_BYTES = {  # edits of a release, which change no format
    "lrtl/datasets/demo.py": ("= 48", "= 14"),  # frames
    "lrtl/files/images.py": ("JPEG_QUALITY = 95", "JPEG_QUALITY = 30"),
    "lrtl/train/watching.py": ("= 4, 192", "= 1, 8"),  # the pictures in a checkpoint
}
DEMO = {
    "flow": {"size": [40, 64]},
    "tracks": {"size": [40, 64], "stride": 8},
    "samples": {"track_least": 16},
    "network": {"width": 2, "input_size": [32, 32]},
    "training": {
        "steps": 60,
        "checkpoint_every": 58,
        "learning_rate": 0.02,
        "warmup_steps": 2,
        "precision": "float32",
    },
    "merge": {"affinity": "motion"},
}
FOLDER = {
    "folder": "videos",
    "flow": {"estimator": "dis_fast", "size": [48, 80], "precision": "float32"},
    "samples": {"flow_size": [16, 32]},
    "network": {"width": 2, "input_size": [16, 32]},
    "training": {"steps": 2, "warmup_steps": 0, "precision": "float32"},
}
PROJECT = {
    "folder": "videos",
    "flow": {"estimator": "dis_fast", "size": [48, 80]},
    "tracks": {"size": [48, 80]},
    "network": {"input_size": [16, 32]},
    "training": {"steps": 20, "decay_steps": 20},
}
KEEP_CHECKPOINT = """
import sys, pathlib, lrtl.__main__
unlink = pathlib.Path.unlink
pathlib.Path.unlink = lambda path, **k: path.suffix == ".checkpoint" or unlink(path, **k)
sys.exit(lrtl.__main__.main())
"""
PRINT_SETTINGS = """
import pathlib, yaml, lrtl.settings.loading as loading, lrtl.settings.resolve as resolve
print(yaml.safe_dump(resolve.resolve(loading.load_config(pathlib.Path()), "mine")))
"""


class Release:
    """The code of a commit in a folder, and a working folder beside it."""

    def __init__(self, commit, folder):
        self.code, self.work = folder / "code", folder / "work"
        self.code.mkdir()
        self.work.mkdir()
        source = subprocess.check_output(["git", "archive", commit], cwd=HERE.parents[1])
        subprocess.run(["tar", "-x", "-C", self.code], input=source, check=True)

    def run(self, *words, folder=None):
        """Call Python with this code, and return what it prints."""
        paths = {
            "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
            "PYTHONPATH": f"{self.code}:{os.environ.get('PYTHONPATH', '')}",
        }
        command = [sys.executable, *map(str, words)]
        folder = folder or self.work
        return subprocess.check_output(command, cwd=folder, env=os.environ | paths, text=True)

    def configure(self, changes):
        """Lay settings over those of the working folder."""
        path = self.work / "config.yaml"
        before = yaml.safe_load(path.read_text()) if path.exists() else {}
        path.write_text(yaml.safe_dump(overlay(before, changes), sort_keys=False))

    def make(self, *targets):
        """Run the workflow, and write down the command of every rule."""
        self.run("-m", "snakemake", *targets, "--snakefile", self.code / "Snakefile", "--cores=1")
        commands = {}
        for path in (self.work / ".snakemake/metadata").iterdir():
            record = json.loads(path.read_text())
            line = record["shellcmd"].replace("\\\n", "").partition("2>&1")[0]
            commands[record["rule"]] = shlex.split(line)[1:]
        (self.work / "extra").mkdir(exist_ok=True)
        text = json.dumps(commands, indent=1, sort_keys=True)
        (self.work / "extra/commands.json").write_text(text)
        return commands

    def hide_paths(self):
        """Replace the working folder in the records, which may name their sources in full."""
        for path in self.work.rglob("*.json"):
            path.write_bytes(path.read_bytes().replace(os.fsencode(self.work), b"/elsewhere"))

    def pack(self, out, *names, limit=MAX_BYTES):
        """Archive files of the working folder, which must not name this machine's paths."""

        def anonymous(member):
            return member.replace(uid=0, gid=0, uname="", gname="", deep=False)

        self.hide_paths()
        packed = self.work.parent / out.name
        with tarfile.open(packed, "w:xz") as archive:
            for name in names:
                archive.add(self.work / name, name, filter=anonymous)
        content = lzma.decompress(packed.read_bytes())
        for path in (self.work.parent, HERE.parents[1], Path(sys.prefix)):
            assert os.fsencode(path) not in content, f"{out.name} names {path}"
        assert packed.stat().st_size < limit, f"{out.name} has {packed.stat().st_size} bytes"
        shutil.copyfile(packed, out)


def write_surface(release, out):
    out.write_text(release.run(HERE / "surface.py"))


def write_defaults(release, out):
    out.write_bytes(lzma.compress(release.run(HERE / "defaults.py").encode()))


def write_cells(release, out):
    out.write_bytes(lzma.compress(release.run(HERE / "cells.py").encode()))


def write_programs(release, out):
    lay_out_programs(release.work)
    out.write_bytes(lzma.compress(release.run(HERE / "programs").encode()))


def write_demo(release, out):
    for name, (old, new) in FEWER_BYTES.items():
        if (path := release.code / name).exists():
            path.write_text(path.read_text().replace(old, new))
    config = {"preset": "cpu", "sequences": "comet", "tables": {"demo": ["lrtl"]}}
    release.configure(config | {"datasets": {"demo": DEMO}})
    commands = release.make(*TARGETS)
    release.run("-m", "lrtl", *with_out(commands["flow"], "extra/flow.zarr"), "--part", "1/2")
    release.run("-c", KEEP_CHECKPOINT, *with_out(commands["train"], "extra/run"))
    shutil.rmtree(release.work / "extra/run")
    release.pack(out, "config.yaml", "results", "extra", ".snakemake/metadata")


def write_folder(release, out):
    write_frames(release.work / "videos/JPEGImages/square", "jpg")
    release.configure({"preset": "laptop", "datasets": {"mine": FOLDER}})
    # Every setting is stated, because a later release may change the preset.
    release.configure({"datasets": {"mine": yaml.safe_load(release.run("-c", PRINT_SETTINGS))}})
    release.make("results/runs/mine/flow_only/seed0/weights.safetensors")
    release.configure({"datasets": {"mine": {"training": {"steps": 3}}}})
    release.make(FOLDER_TARGET)
    release.pack(out, "config.yaml", "videos", "results", "extra")


def write_project(release, out):
    sheets = release.code / "lrtl/figures/sheets.py"
    sheets.write_text(sheets.read_text().replace("SHEET_WIDTH = 280", "SHEET_WIDTH = 40"))
    release.work.rmdir()
    release.run("-m", "lrtl", "init", release.work, folder=release.code)
    write_frames(release.work / "videos/JPEGImages/square", "jpg")
    release.configure({"preset": "laptop", "datasets": {"mine": PROJECT}})
    (corrections := release.work / "videos/Corrections/square").mkdir(parents=True)
    corrected = np.zeros((96, 160), np.uint8)
    corrected[30:62, 32:64] = 255
    Image.fromarray(corrected).save(corrections / "00003.png")
    release.run("-m", "snakemake", PROJECT_TARGET, "mine_predicted", "--cores=1")
    release.hide_paths()  # that edits the summary of a video, so the collection is gathered again
    release.run("-m", "snakemake", "mine_predicted", "--cores=1")
    release.run("-m", "lrtl", "predict", ".", "videos/JPEGImages/square", "-o", "../predicted")
    shutil.copytree(release.work.parent / "predicted/square", release.work / "extra/predicted")
    names = "Snakefile", "config.yaml", "videos", "results", "extra"
    release.pack(out, *names, limit=3 * MAX_BYTES)  # it has features and three networks


def write_segment(release, out):
    write_frames(release.work / "square", "png")
    release.run("-m", "lrtl", "segment", "square", "-o", "out", "--threads=1")
    release.pack(out, "square", "out")


def write_frames(folder, suffix):
    """Write eight frames of a red square that moves over a blue texture."""
    folder.mkdir(parents=True)
    noise = np.random.default_rng(0).integers(0, 120, (2, 12, 20, 3), np.uint8)
    back, front = noise.repeat(8, 1).repeat(8, 2) + np.uint8([[[[0, 40, 130]]], [[[130, 0, 0]]]])
    for t in range(8):
        frame = back.copy()
        frame[30:62, 20 + 4 * t :][:, :32] = front[:32, :32]
        Image.fromarray(frame).save(folder / f"{t:05d}.{suffix}")


def record(commit):
    """Write what a release has not recorded yet."""
    writers = {
        "surface.txt": write_surface,
        "defaults.json.xz": write_defaults,
        "cells.json.xz": write_cells,
        "programs.json.xz": write_programs,
        "demo.tar.xz": write_demo,
        "segment.tar.xz": write_segment,
        "folder.tar.xz": write_folder,
        "project.tar.xz": write_project,
    }
    (RELEASES / commit).mkdir(exist_ok=True)
    for name, write in writers.items():
        if not (out := RELEASES / commit / name).exists():
            with tempfile.TemporaryDirectory() as temporary:
                write(Release(commit, Path(temporary).resolve()), out)


if __name__ == "__main__":
    record(*sys.argv[1:])
