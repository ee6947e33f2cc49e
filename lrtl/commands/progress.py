"""How long is left of all jobs of a call, by what their plan says that each takes."""

import re
from time import monotonic

import pandas as pd
from tqdm import tqdm

BEGUN = re.compile(r"^(?:local)?rule (\w+):\n(?:    .*\n)*?    jobid: (\d+)$", re.MULTILINE)
ENDED = re.compile(r"^Finished jobid: (\d+) ", re.MULTILINE)
STEPS = re.compile(r"\btrain: +(\d+)%")  # what a training says of itself, twice a minute
MOST = 0.95  # of a job's time that counts before it has ended


class Progress(tqdm):
    """A bar over the time of all jobs of a plan."""

    def __init__(self, plan: pd.DataFrame) -> None:
        """Begin with a plan, see `estimate`; of jobs of which nothing is known no time counts."""
        sums = plan.groupby("rule")[["hours", "jobs"]].sum()
        self.seconds = (3600 * sums["hours"] / sums["jobs"]).to_dict()  # of a job of each rule
        self.whole = 3600 * float(sums["hours"].sum())
        self.since: dict[str, float] = {}  # when each job was first seen
        bar = "{percentage:3.0f}% |{bar}| {elapsed}, {remaining} left{postfix}"
        super().__init__(total=self.whole, bar_format=bar)

    def follow(self, told: str) -> None:
        """Go to where a run is that has told this so far."""
        now, ended = monotonic(), set(ENDED.findall(told))
        rules = {job: rule for rule, job in BEGUN.findall(told)}
        done, trained = 0.0, STEPS.findall(told)
        for job, rule in rules.items():
            whole, spent = self.seconds.get(rule, 0.0), now - self.since.setdefault(job, now)
            if rule == "train" and trained:
                spent = whole * int(trained[-1]) / 100
            done += whole if job in ended else min(MOST * whole, spent)
        self.n = min(done, self.whole)
        at_work = dict.fromkeys(rule for job, rule in rules.items() if job not in ended)
        self.set_postfix_str(", ".join(at_work))
