"""A progress bar for a workflow run, based on the estimated duration of each job."""

import re
from time import monotonic
from typing import TextIO

import pandas as pd
from tqdm import tqdm

from lrtl.commands.jobs import activity_of

BEGUN = re.compile(r"^(?:local)?rule (\w+):\n(?:    .*\n)*?    jobid: (\d+)$", re.MULTILINE)
ENDED = re.compile(r"^Finished jobid: (\d+) ", re.MULTILINE)
STEPS = re.compile(r"\btrain: +(\d+)%")  # a training job logs its progress twice a minute
FIXED_CAMERA_STEPS = re.compile(r"\bfixed camera: +(\d+)%")  # the second half of self-training
MOST = 0.95  # the largest fraction of a job that counts as done while it is running


class Progress(tqdm):
    """A progress bar over the estimated time of all jobs of a plan."""

    def __init__(self, plan: pd.DataFrame, file: TextIO | None = None) -> None:
        """Start the bar from a plan; see `estimate`. Jobs without an estimate count as no time."""
        sums = plan.groupby("rule")[["hours", "jobs"]].sum()
        self.seconds = (3600 * sums["hours"] / sums["jobs"]).to_dict()  # per job, by rule
        self.whole = 3600 * float(sums["hours"].sum())
        self.since: dict[str, float] = {}  # when each job was first seen
        bar = "{percentage:3.0f}% |{bar}| {elapsed}, {remaining} left{postfix}"
        super().__init__(total=self.whole, bar_format=bar, file=file)

    def follow(self, told: str) -> None:
        """Update the bar from Snakemake's log so far, `told`."""
        now, ended = monotonic(), set(ENDED.findall(told))
        begun = {found[2]: found for found in BEGUN.finditer(told)}
        rules = {job: found[1] for job, found in begun.items()}
        done, trained = 0.0, STEPS.findall(told)
        for job, rule in rules.items():
            whole, spent = self.seconds.get(rule, 0.0), now - self.since.setdefault(job, now)
            if rule == "train":  # its log tells, where a guess by time would have to be taken back
                spent = whole * max(map(int, trained), default=0) / 100
            elif rule == "self_train":
                halves = (
                    one.findall(told, begun[job].end()) for one in (STEPS, FIXED_CAMERA_STEPS)
                )
                spent = whole * sum(max(map(int, half), default=0) for half in halves) / 200
            done += whole if job in ended else min(MOST * whole, spent)
        self.n = min(max(done, self.n), self.whole)
        at_work = dict.fromkeys(
            activity_of(rule) for job, rule in rules.items() if job not in ended
        )
        self.set_postfix_str(", ".join(at_work))
