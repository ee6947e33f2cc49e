"""Inputs and params of the rules that aggregate many jobs: tables, and all outputs of a dataset."""

import shlex
from collections.abc import Callable
from itertools import product
from pathlib import Path
from typing import Any

from snakemake.io import expand

from lrtl.datasets.registry import is_benchmark
from lrtl.files.runs import CONFIG, FIXED_CAMERA, WEIGHTS
from lrtl.settings.excerpts import training_excerpts
from lrtl.settings.labels import OF_ALL, row_labels, row_note, with_paper_merging
from lrtl.settings.left_out import LeftOut, describe_left_out
from lrtl.settings.methods import RIGID, SYNTHETIC, network_entry
from lrtl.settings.origin import CORRECTED, origin
from lrtl.settings.resolve import (
    AS_PAPER,
    SELF_TRAINED,
    as_paper,
    has_teachers,
    resolve,
    run_of,
    run_seeds,
    stores_of,
)
from lrtl.settings.stages import SamplesConfig
from lrtl.settings.types import TargetError
from lrtl.workflow.inputs.params import PerJob, each_of, folder_of
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.inputs.protocol_rows import protocol_rows
from lrtl.workflow.inputs.remarks import Row, describe_pretrained, describe_protocol
from lrtl.workflow.inputs.requirements import Requirements
from lrtl.workflow.inputs.training_videos import sample_videos
from lrtl.workflow.invocation import Call

TIMED = {"lrtl": "lrtl_table9", "ar": "ar_table14"}  # each paper's table of timed networks
NEEDS_VIDEO = "Its network needs a video, and cannot segment a still image."
DRY_RUN = Call(dry_run=True, on_cluster=False, conda=False, config={}, written=())


class Tables:
    """Input and params functions for the tables of a config."""

    def __init__(self, paths: Paths, call: Callable[[], Call] | None = None) -> None:
        self.paths, self.config = paths, paths.config
        self.requirements = Requirements(paths, call or (lambda: DRY_RUN))

    def rows(self, pattern: str, as_papers: bool = True) -> PerJob:
        """Build an input function that expands a pattern for every run in a paper's table.

        With `as_papers`, the runs that merge components as the paper does are included too.
        """

        def of(wildcards: Any) -> list[str]:
            runs = self.required(wildcards.table)
            merged = [(dataset, as_paper(self.config, name)) for dataset, name in runs]
            return self._runs(pattern, runs + merged * as_papers)

        return of

    def protocol_rows(self, pattern: str) -> PerJob:
        """Build an input function for only those runs of a table that have the paper's merging."""

        def of(wildcards: Any) -> list[str]:
            first = self.of_dataset(wildcards)
            runs = self.requirements.made(wildcards.table)
            runs = [(place, with_paper_merging(self.config, first, name)) for place, name in runs]
            if not (runs := [run for run in runs if run[1]]):
                remedy = f"set paper_merge, or ask for results/tables/{wildcards.table}.csv"
                raise ValueError(f"no row of {wildcards.table} has the paper's merging; {remedy}")
            return self._runs(pattern, runs)

        return of

    def required(self, table: str) -> list[tuple[str, str]]:
        """List the datasets and experiments that a paper's table is made from.

        Raises:
            TargetError: the table cannot be made; the message has the reasons.
        """
        if not self.requirements.can_make(table):
            reasons = describe_left_out(map(str, self.requirements.left_out_of(table)))
            raise TargetError(f"no row of {table} can be made. {' '.join(reasons)}")
        return self.requirements.made(table)

    def _runs(self, pattern: str, runs: list[tuple[str, str]]) -> list[str]:
        datasets = [dataset for dataset, _ in runs]
        runs = sorted(dict.fromkeys(runs), key=lambda run: datasets.index(run[0]))
        return [
            pattern.format(dataset=dataset, experiment=experiment, seed=seed)
            for dataset, experiment in runs
            for seed in run_seeds(self.config, dataset)
        ]

    def left_out(self, job: Any) -> str:
        """Build the flags that give the reason for each row that a paper's table lacks."""
        rows = self.requirements.left_out_of(job.table) if job.get("table") else []
        return each_of("left_out", map(str, rows))

    def object_labels(self, job: Any) -> str:
        """Build the flags that name a paper's table of objects, and label its rows."""
        rows = self.config["paper_tables"][job.table]["rows"]
        labels = each_of("labels", (f"{name}={label}" for label, name in rows.items()))
        if self.config["paper_tables"][job.table]["each"] == "object":
            about = self.remarks(job)
        else:
            datasets = dict.fromkeys(dataset for dataset, _ in self.required(job.table))
            names = (f"{d}/{name}" for d in datasets for name in self.paths.sequences(d, True))
            about = each_of("sequences", names)
        return f"--table {job.table} {labels} {about} {self.left_out(job)}"

    def remarks(self, job: Any) -> str:
        """Build the flags that say where pretrained networks have changed the label-free scores."""
        return each_of("remarks", describe_pretrained(self.config, self._shown_rows(job)))

    def _protocol_remarks(self, job: Any) -> str:
        """Build the same for the scores under the paper's protocol."""
        rows = self._shown_rows(job)
        if not job.get("table"):
            scored = self.rows_under_protocol(job)
            rows = [row for row in rows if row.experiment in scored]
        merged = (row._replace(experiment=as_paper(self.config, row.experiment)) for row in rows)
        return each_of("remarks", describe_protocol(self.config, merged))

    def _shown_rows(self, job: Any) -> list[Row]:
        """List the rows of a table that can be made, under the names that it shows."""
        if not (table := job.get("table")):
            return [Row(name, job.dataset, name) for name in self.order(job)]
        names = dict(zip(self.order(job), row_labels(self.config, table), strict=True))
        if self.config["paper_tables"][table].get("each") == "sequence":
            names = {name: name for name in names}
        return [Row(names[name], place, name) for place, name in self.requirements.made(table)]

    def table4_as_paper(self, pattern: str) -> PerJob:
        """Build an input function for `rows_under_protocol`, with the paper's merging."""
        return lambda job: expand(
            pattern,
            dataset=job.dataset,
            experiment=[as_paper(self.config, name) for name in self.rows_under_protocol(job)],
            seed=run_seeds(self.config, job.dataset),
        )

    def rows_under_protocol(self, job: Any) -> list[str]:
        """List the rows of a main table that are also scored under the paper's protocol."""
        return protocol_rows(self.config, job.dataset) if self.paths.has_scores(job) else []

    def prepared(self, job: Any) -> list[str]:
        """Input: the sequences of benchmarks that a table's rows are scored or trained on."""
        table, paths = job.get("table"), []
        datasets = [dataset for dataset, _ in self.required(table)] if table else [job.dataset]
        for dataset in filter(is_benchmark, dict.fromkeys(datasets)):
            trains = any(run_of(self.config, dataset, n)[0] == dataset for n in self.order(job))
            names = self.paths.sequences(dataset, scored=not trains)
            paths += [f"results/datasets/{dataset}/{name}" for name in names]
        return paths

    def labels(self, wildcards: Any) -> str:
        """Build the flags that label each row of a paper's table, and name its paper's merging."""
        return f"{self._labels(wildcards)} {self.remarks(wildcards)}".rstrip()

    def protocol_labels(self, wildcards: Any) -> str:
        """Build the same for a table without label-free scores."""
        return f"--protocol-only {self._labels(wildcards)}"

    def _labels(self, wildcards: Any) -> str:
        table = self.config["paper_tables"][wildcards.table]
        dataset, rows = table["datasets"][0], table["rows"].values()
        merged = (with_paper_merging(self.config, dataset, name) for name in rows)
        labels = row_labels(self.config, wildcards.table)
        flags = each_of("rows", labels), each_of("as_paper", merged), self._notes(wildcards)
        return " ".join([*flags, self.left_out(wildcards), self._protocol_remarks(wildcards)])

    def stills(self, pattern: str) -> PerJob:
        """Build an input function for every benchmark and every image network's run in a table."""

        def of(wildcards: Any) -> list[str]:
            dataset = self.of_dataset(wildcards)
            names = [name for name in self.order(wildcards) if not self._needs_video(dataset, name)]
            pairs = product(self.config["stills"], names)
            if table := wildcards.get("table"):
                pairs = (pair for pair in pairs if pair in self.required(table))
            return [
                pattern.format(benchmark=benchmark, dataset=dataset, experiment=name, seed=seed)
                for benchmark, name in pairs
                for seed in run_seeds(self.config, dataset)
            ]

        return of

    def stills_left_out(self, job: Any) -> str:
        """Build the flags that give the reason for each row that a table of still images lacks."""
        names = [name for name in self.order(job) if self._needs_video(self.of_dataset(job), name)]
        pairs = product(self.config["stills"], names)
        rows = (str(LeftOut(name, benchmark, NEEDS_VIDEO)) for benchmark, name in pairs)
        return f"{self.left_out(job)} {each_of('left_out', rows)}".strip()

    def _needs_video(self, dataset: str, experiment: str) -> bool:
        run = resolve(self.config, *run_of(self.config, dataset, experiment))
        return network_entry(run["network"]["network"]).is_pretrained

    def named(self, each: str) -> str:
        """Build a regular expression for the papers' tables that report results per `each`."""
        tables = self.config["paper_tables"].items()
        return "|".join(name for name, table in tables if table.get("each", "dataset") == each)

    def named_with_protocol(self) -> str:
        """Build a regular expression for the tables that have a version NAME_as_paper."""
        names = (name for name in self.named("dataset").split("|") if not name.startswith(OF_ALL))
        return "|".join(n for n in names if n + AS_PAPER not in self.config["paper_tables"])

    def of_dataset(self, wildcards: Any) -> str:
        """Return a table's dataset, as a param. For a paper's table, it is the first one."""
        name = wildcards.get("table")
        return self.config["paper_tables"][name]["datasets"][0] if name else wildcards.dataset

    def order(self, wildcards: Any) -> list[str]:
        """List a table's experiments in order, as a param, so that reordering rebuilds it."""
        name = wildcards.get("table")
        if name:
            return [*self.config["paper_tables"][name]["rows"].values()]
        return self.config["tables"][wildcards.dataset]

    def origins(self, wildcards: Any) -> str:
        """Build the flags that mark each row as from a paper or as our addition, and all notes."""
        dataset, names = self.of_dataset(wildcards), self.order(wildcards)
        marks = each_of("origins", (f"{n}={self._origin(dataset, n)}" for n in names))
        remarks = self.remarks(wildcards), self._protocol_remarks(wildcards)
        return " ".join([marks, self._notes(wildcards), *remarks, self.left_out(wildcards)])

    def _origin(self, dataset: str, experiment: str) -> str:
        is_corrected = self.paths.corrections_behind(dataset, experiment)
        return CORRECTED if is_corrected else origin(self.config, dataset, experiment)

    def _note(self, dataset: str, experiment: str) -> str:
        note = row_note(self.config, dataset, experiment)
        if count := len(self.paths.corrections_behind(dataset, experiment)):
            frames = "1 corrected frame" if count == 1 else f"{count} corrected frames"
            note += f" {experiment} is not label-free: it was trained on {frames}."
            note += " All rows leave those out."
        return note.strip()

    def _notes(self, wildcards: Any) -> str:
        dataset = self.of_dataset(wildcards)
        notes = {name: self._note(dataset, name) for name in self.order(wildcards)}
        return each_of("notes", (f"{name}={note}" for name, note in notes.items() if note))

    def first_runs(self, wildcards: Any, input: Any) -> list[str]:
        """List the first seed's mask folders among a job's inputs, as a param."""
        seed = run_seeds(self.config, wildcards.dataset)[0]
        runs = dict.fromkeys(folder_of([masks]) for masks in input.masks)
        return [run for run in runs if run.endswith(f"/seed{seed}")]

    def drawn(self, pattern: str) -> PerJob:
        """Build an input function for the first seed of each row, on every scored sequence."""
        return lambda job: expand(
            pattern,
            dataset=job.dataset,
            experiment=self.requirements.rows_on(job.table, job.dataset),
            seed=run_seeds(self.config, job.dataset)[0],
            sequence=self.paths.sequences(job.dataset, scored=True),
        )

    def timed(self, pattern: str) -> PerJob:
        """Build an input function for the first seed of the networks that a paper times."""

        def of(wildcards: Any) -> list[str]:
            rows = self.requirements.rows_on(TIMED[wildcards.paper], "davis")
            return expand(pattern, experiment=rows, seed=run_seeds(self.config, "davis")[0])

        return of

    def untimed(self, job: Any) -> str:
        """Build the flags that give the reason for each network that a table of speeds lacks."""
        rows = self.config["paper_tables"][TIMED[job.paper]]["rows"].values()
        judged = (self.requirements.left_out("davis", name) for name in rows)
        return each_of("left_out", map(str, filter(None, judged)))

    def motion(self, pattern: str) -> PerJob:
        """Build an input function for the stores of a table's last row that has no teachers."""

        def of(wildcards: Any) -> list[str]:
            rows = self.config["tables"].get(wildcards.dataset, [])
            stated = self.config["experiments"]
            (*_, last) = [name for name in rows if not has_teachers(stated[name])] or rows or [None]
            return expand(pattern, **stores_of(self.config, wildcards.dataset, last), **wildcards)

        return of

    def videos(self, pattern: str) -> PerJob:
        """Build an input function for every video of rigid objects and every method."""
        methods, videos = self.config["movi_methods"], range(self.config["movi_videos"])
        return lambda job: expand(pattern, **job, method=methods, video=videos)

    def shares(self, job: Any) -> list[str]:
        """Input: the files that complete the runs on a user's folder for `lrtl predict`."""
        dataset = job.dataset
        rows = self.config["tables"].get(dataset, []) if self.paths.is_folder(job) else []
        trained = [name for name in rows if run_of(self.config, dataset, name) == (dataset, name)]
        seeds = run_seeds(self.config, dataset)
        return [
            f"results/foreground/{dataset}/{n}/seed{seed}.csv" for n in trained for seed in seeds
        ]

    def excerpts(self, dataset: str, _job: Any = None, experiment: str = "lrtl") -> list[str]:
        """List the pictures of the excerpts that an experiment trains on, if it has any."""
        samples = SamplesConfig(**resolve(self.config, dataset, experiment)["samples"])
        shape, folder = training_excerpts(samples), f"results/pictures/{dataset}/excerpts"
        is_taught = has_teachers(self.config["experiments"][experiment])
        if not shape or is_taught or not self.paths.places_excerpts:
            return []
        names = sample_videos(self.config, dataset, experiment, self.paths.sequences(dataset))
        return [f"{folder}/{name}/{shape}.png" for name in names]

    def any_excerpts(self, dataset: str, _job: Any = None) -> list[str]:
        """List those of `lrtl`, or if it has none, those of the recommended network's teachers."""
        teachers = self.config["experiments"][SELF_TRAINED].get("teachers", ())
        trained = (one for one in teachers if run_of(self.config, dataset, one) == (dataset, one))
        others = (path for one in trained for path in self.excerpts(dataset, experiment=one))
        return self.excerpts(dataset) or [*others]

    def network(self, dataset: str, _job: Any = None) -> list[str]:
        """List the files by which `lrtl predict` applies the recommended experiment."""
        own = resolve(self.config, dataset, SELF_TRAINED)["self_training"]
        names = [WEIGHTS, CONFIG, *[FIXED_CAMERA] * bool(own["fixed_camera_steps"])]
        return [f"{run}/{name}" for run in self._self_trained_runs(dataset) for name in names]

    def usage(self, dataset: str) -> str:
        """Give the command that applies the first of those networks."""
        runs, is_here = self._self_trained_runs(dataset), Path("Snakefile").exists()
        others = {*Path("results/runs").glob(f"*/{SELF_TRAINED}/seed*/")} - {Path(runs[0])}
        is_only = is_here and not (others or runs[1:])  # so that the project stands for it
        run = "." if is_only else shlex.quote(str(Path(runs[0]).absolute()))
        return f"The network is ready. Apply it with:\n  lrtl predict {run} VIDEO -o masks"

    def _self_trained_runs(self, dataset: str) -> list[str]:
        seeds, run = run_seeds(self.config, dataset), run_of(self.config, dataset, SELF_TRAINED)
        return [f"results/runs/{'/'.join(run)}/seed{seed}" for seed in seeds]

    def self_trained(self, dataset: str, _job: Any = None) -> list[str]:
        """List the network, masks and pictures of the recommended experiment."""
        names, outputs = self.paths.sequences(dataset), self.network(dataset)
        if is_benchmark(dataset):
            names = [name for name in names if name in self.paths.datasets[dataset].SCORED] or names
        for seed in run_seeds(self.config, dataset):
            run = f"{dataset}/{SELF_TRAINED}/seed{seed}"
            outputs += [f"results/masks/{run}/{name}" for name in names]
            outputs += [f"results/pictures/{run}/{name}.mp4" for name in names]
        return outputs

    def products(self, dataset: str, _job: Any = None) -> list[str]:
        """List all outputs of a dataset: each run's masks, objects and pictures, and the tables."""
        if dataset in RIGID:
            return [f"results/{dataset}_table.csv", f"results/pictures/{dataset}_feasibility.png"]
        experiments, seeds = self.config["tables"].get(dataset, []), run_seeds(self.config, dataset)
        sequences = self.paths.sequences(dataset)
        if not sequences:
            return []
        named = {"dataset": dataset, "experiment": experiments, "seed": seeds}
        runs = "{dataset}/{experiment}/seed{seed}"
        products = expand(f"results/foreground/{runs}.csv", **named)
        for kind, suffix in (("masks", ""), ("objects", ""), ("pictures", ".mp4")):
            products += expand(
                f"results/{kind}/{runs}/{{sequence}}{suffix}", sequence=sequences, **named
            )
        runs_used = dict.fromkeys(run_of(self.config, dataset, name) for name in experiments)
        for on, of in (run for run in runs_used if run[0] != SYNTHETIC):
            if not resolve(self.config, on, of)["training"]["steps"]:
                continue  # an untrained network has no training curves
            curves = f"results/pictures/{runs}_curves.png"
            products += expand(curves, dataset=on, experiment=of, seed=seeds)
            products += self.excerpts(on, experiment=of) if on == dataset else []
        sheets = "results/pictures/{dataset}/motion/{sequence}.png"
        products += expand(sheets, sequence=sequences, dataset=dataset)
        if self.paths.datasets[dataset].SCORED:
            tables = ["{}_table.csv", "pictures/{}_comparison.png"]
            if dataset == "demo" and "lrtl" in experiments:
                tables.append(f"diagnosis/demo/lrtl/seed{seeds[0]}.csv")
            products += [f"results/{name.format(dataset)}" for name in tables]
        return [*dict.fromkeys(products)]
