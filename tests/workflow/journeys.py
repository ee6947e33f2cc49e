"""A user who runs the real `snakemake` command, interrupts it, and changes the project."""

import os
import re
import shutil
import signal
import subprocess
import sys
import time
from contextlib import suppress

import numpy as np
import psutil
import yaml
from PIL import Image

from lrtl.commands.init import init
from tests.conftest import environment, repeatable_bytes

TABLE, RUN = "results/mine_table.csv", "results/runs/mine/lrtl/seed0"
RESULTS = (TABLE, "results/mine_sequences.csv", f"{RUN}/weights.safetensors", f"{RUN}/metrics.csv")
STAGES = ("flow", "tracks", "train", "merge")
# What shows that a job of each stage is at work, and what appears last when it has finished.
AT_WORK = {
    "flow": "results/flow/mine/*/*.partial",
    "tracks": "results/tracks/mine/*/*.partial",
    "train": f"{RUN}.checkpoint",
    "merge": "results/masks/mine/lrtl/seed0/*.partial",
}
FINISHED = {
    "flow": "results/flow/mine/*/*.zarr/SHA256SUMS",
    "tracks": "results/tracks/mine/*/*.zarr/SHA256SUMS",
    "train": f"{RUN}/weights.safetensors",
    "merge": "results/masks/mine/lrtl/seed0/?/SHA256SUMS",
}
INTERRUPTIONS = {  # the signal, and whether it reaches the jobs too
    "Ctrl-C": (signal.SIGINT, True),
    "hang-up": (signal.SIGHUP, True),
    "kill": (signal.SIGKILL, True),
    "kill of Snakemake alone": (signal.SIGKILL, False),
}
STARTED = re.compile(r"rule (flow|tracks|train):\n.*\n +output: ([^,\n]+)")
FRAMES, PATIENCE = 16, 300  # seconds


class Project:
    """A project with a tiny dataset. Its calls fail the test if they repeat finished work."""

    def __init__(self, folder, videos=1, variants=None, steps=60):
        init(folder)
        self.folder, self.videos, self.steps = folder, 0, steps
        self.variants = variants or dict.fromkeys(STAGES, 0)  # of a setting of each stage
        self.finished, self.interruptions = set(), []
        for _ in range(videos):
            self.add_video()

    def add_video(self):
        """Write a square that moves over a texture, with its masks."""
        name, self.videos = "abcdefgh"[self.videos], self.videos + 1
        noise = np.random.default_rng(self.videos).integers(0, 256, (2, 16, 24, 3), np.uint8)
        back, front = noise.repeat(4, 1).repeat(4, 2)
        for t in range(FRAMES):
            frame, mask = back.copy(), np.zeros(back.shape[:2], np.uint8)
            place = np.s_[20:44, 8 + 3 * t : 32 + 3 * t]
            frame[place], mask[place] = front[:24, :24], 255
            for kind, image in (("JPEGImages", frame), ("Annotations", mask)):
                (folder := self.folder / "videos" / kind / name).mkdir(parents=True, exist_ok=True)
                Image.fromarray(image).save(folder / f"{t:05d}.png")

    def move(self, folder, keep_original):
        """Go on in another folder. A copy lacks Snakemake's own files."""
        if keep_original:
            shutil.copytree(self.folder, folder, ignore=shutil.ignore_patterns(".snakemake"))
        else:
            self.folder.rename(folder)
        self.folder = folder

    def is_finished(self, stage):
        """Tell whether today's settings need no job of a stage. Merging follows training."""
        stage = "train" if stage == "merge" else stage
        count = sum(key[1:] == self._key(stage, "")[1:] for key in self.finished)
        return count == (1 if stage == "train" else self.videos)

    def run(self):
        assert self._call() == 0, self.output

    def interrupt(self, stage, way, when=AT_WORK):
        """Run until a stage shows a new sign of `when`, and stop the call in some way."""
        number, reaches_jobs = INTERRUPTIONS[way]

        def signs():
            with suppress(FileNotFoundError):
                return {(path, path.stat().st_mtime_ns) for path in self.folder.glob(when[stage])}
            return set()

        def stop(call):
            while call.poll() is None and not (signs() - before and self._has_started(stage)):
                time.sleep(0.002)
            if call.poll() is None:
                (os.killpg if reaches_jobs else os.kill)(call.pid, number)
                self.interruptions.append((stage, way))

        before, count = signs(), len(self.interruptions)
        status = self._call(stop)
        assert status == 0 or len(self.interruptions) > count, self.output
        if any(self.folder.glob(".snakemake/locks/*")):
            assert way != "Ctrl-C", self.output
            assert self._snakemake("--unlock").wait(PATIENCE) == 0, self.output

    def results(self):
        return {name: repeatable_bytes(self.folder / name) for name in RESULTS}

    @property
    def output(self):
        return (self.folder / "output.txt").read_text(errors="replace")

    def _has_started(self, stage):
        return f"rule {stage}:" in self.output

    def _key(self, stage, output):
        """Name all that an output depends on."""
        settings = [self.variants[one] for one in STAGES[: STAGES.index(stage) + 1]]
        return output, stage, *settings, self.videos * (stage == "train")

    def _call(self, meanwhile=lambda _call: None):
        self._configure()
        begun = time.time()
        call = self._snakemake()
        try:
            meanwhile(call)
            status = call.wait(PATIENCE)
            wait_for_group(call.pid)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(call.pid, signal.SIGKILL)
        for stage, output in STARTED.findall(self.output):
            key = self._key(stage, output)
            assert key not in self.finished, f"{output} was computed again:\n{self.output}"
            last = self.folder / output / ("" if stage == "train" else "SHA256SUMS")
            if last.exists() and last.stat().st_mtime > begun:
                self.finished.add(key)
        return status

    def _configure(self):
        flow, tracks, train, merge = (self.variants[stage] for stage in STAGES)
        training = {"steps": self.steps, "decay_steps": self.steps, "checkpoint_every": 10}
        training |= {"warmup_steps": 2, "precision": "float32"}
        mine = {
            "folder": "videos",
            "flow": {"size": [64, 96 + 8 * flow]},
            "tracks": {"stride": 4 + tracks, "radius": 10},
            "samples": {"quads": 1, "context": 4, "flow_size": [32, 48], "track_count": 128},
            "network": {"width": 4, "input_size": [32, 48]},
            "training": training | {"learning_rate": 0.02 / (1 + train)},
            "merge": {"steady": merge},
        }
        config = {"preset": "short", "datasets": {"mine": mine}, "tables": {"mine": ["lrtl"]}}
        (self.folder / "config.yaml").write_text(yaml.safe_dump(config))

    def _snakemake(self, *flags):
        """Start Snakemake as a terminal does. With -u it is no fork of the tests' server."""

        def heed_signals():
            for number in (signal.SIGINT, signal.SIGHUP):
                signal.signal(number, signal.SIG_DFL)

        with open(self.folder / "output.txt", "w") as output:
            return subprocess.Popen(
                [sys.executable, "-u", "-m", "snakemake", "--cores=1", TABLE, *flags],
                cwd=self.folder,
                env=environment(),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
                preexec_fn=heed_signals,
            )


def wait_for_group(leader):
    """Wait until the jobs of a call have ended."""

    def is_member(process):
        with suppress(ProcessLookupError, psutil.Error):
            return os.getpgid(process.pid) == leader and process.status() != psutil.STATUS_ZOMBIE
        return False

    end = time.monotonic() + PATIENCE
    while any(map(is_member, psutil.process_iter())):
        assert time.monotonic() < end, "a job has outlived its call"
        time.sleep(0.05)


def travel(project, rng):
    """Interrupt every stage once, between random changes of the project."""
    earlier = []  # the settings before each change

    def change(stage):
        earlier.append(dict(project.variants))
        project.variants[stage] = 1 + max(variants[stage] for variants in earlier)

    changes = ["change", "revert", "add", "move", "run"]
    for number, step in enumerate(rng.sample([*STAGES, *changes], len(STAGES) + len(changes))):
        if step in STAGES:
            if project.is_finished(step):
                change(step)
            way, when = rng.choice([*INTERRUPTIONS]), rng.choice([AT_WORK, AT_WORK, FINISHED])
            print(f"{way} at {when[step]}")
            project.interrupt(step, way, when)
            continue
        print(step)
        if step == "change":
            change(rng.choice(STAGES))
        elif step == "revert" and earlier:
            earlier.append(dict(project.variants))
            project.variants = dict(rng.choice(earlier[:-1]))
        elif step == "add":
            project.add_video()
        elif step == "move":
            project.move(project.folder.with_name(f"moved {number}"), rng.random() < 0.5)
        elif step == "run":
            project.run()
    project.run()
