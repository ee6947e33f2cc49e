"""Find the rows of the papers' tables that cannot be made, before Snakemake plans their jobs."""

import os
from collections.abc import Callable, Iterator
from functools import cache
from itertools import product
from pathlib import Path
from typing import NamedTuple

from lrtl.datasets.registry import ARCHIVES, BENCHMARKS, copy_of, is_benchmark
from lrtl.files.availability import is_at_hand, why_unavailable
from lrtl.machine.cores import FETCH_MIRROR
from lrtl.machine.packages import TRACKER_CODE, Package
from lrtl.settings.left_out import LeftOut
from lrtl.settings.methods import MERGING, SYNTHETIC, TRACKERS, WEIGHTS, network_entry
from lrtl.settings.packages import packages_for
from lrtl.settings.resolve import as_paper, chosen_sequences, resolve
from lrtl.workflow.inputs.params import Wildcards
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.invocation import Call

NO_MOVI = "MOVi-F is not downloaded automatically. Set movi_source to a folder of its TFRecords."
SCORE_FOLDERS = ("scores", "object_scores", "selection")


class Need(NamedTuple):
    """A dataset, a weights file or a package that a row depends on."""

    dataset: str = ""
    weights: str = ""
    package: Package | None = None
    method: str = ""  # which needs the package
    is_for_gpu: bool = False  # on a CPU, the method of these weights takes days


class Requirements:
    """The reasons for which rows are left out of a paper's table.

    Any preset leaves out a benchmark of which `sequences` names no video. A preset for CPUs also
    leaves out the rows that lack a download or a package, and fetches no weights of a method that
    takes days on a CPU. With a GPU, the preflight check stops the call for whatever is missing. It
    does so at any preset for what `lrtl` itself needs on DAVIS.

    Args:
        paths: the config's input functions.
        call: says how Snakemake was called. A dry run tries no address of a download, and
            conda environments bring their own packages.
    """

    def __init__(self, paths: Paths, call: Callable[[], Call]) -> None:
        self.paths, self.config = paths, paths.config
        self.call = call
        self.is_for_cpus = not self.config["presets"][self.config["preset"]].get("gpu")
        self.left_out = cache(self._left_out)

    def made(self, table: str) -> list[tuple[str, str]]:
        """List the dataset and experiment of each row of a paper's table that can be made.

        In a table of still images, their benchmark takes the place of the dataset.
        """
        return [row for row, verdict in self._judge(table).items() if not verdict]

    def left_out_of(self, table: str) -> list[LeftOut]:
        """List the other rows."""
        return [*filter(None, self._judge(table).values())]

    def can_make(self, table: str) -> bool:
        """Tell whether a table is written. One of J per dataset is, even without a row of ours."""
        is_by_dataset = self.config["paper_tables"][table].get("each", "dataset") == "dataset"
        return is_by_dataset or bool(self.made(table))

    def rows_on(self, table: str, dataset: str) -> list[str]:
        """List a table's experiments that can be made on any one dataset."""
        rows = dict.fromkeys(self.config["paper_tables"][table]["rows"].values())
        return [name for name in rows if not self.left_out(dataset, name)]

    def _judge(self, table: str) -> dict[tuple[str, str], LeftOut | None]:
        stated = self.config["paper_tables"][table]
        datasets, rows = stated["datasets"], stated["rows"].values()
        if stated.get("each") == "benchmark":
            pairs = product(self.config["stills"], rows)
            return {
                (images, name): self.left_out(datasets[0], name, images) for images, name in pairs
            }
        return {pair: self.left_out(*pair) for pair in product(datasets, rows)}

    def why_no_movi(self) -> str:
        """Say why the experiments on MOVi-F are left out, if they are."""
        return NO_MOVI if self.is_for_cpus and not self.config["movi_source"] else ""

    def _left_out(self, dataset: str, experiment: str, benchmark: str = "") -> LeftOut | None:
        """Judge an experiment on a dataset, or on a `benchmark` of still images."""
        needs = dict.fromkeys(self._needs(dataset, as_paper(self.config, experiment)))
        needs |= dict.fromkeys([Need(benchmark)] if benchmark else [])
        usual = {*self._needs("davis", as_paper(self.config, "lrtl"))}
        further = [need for need in needs if need not in usual]
        reasons = [self._why_unchosen(need, need.dataset == dataset) for need in further]
        if self.is_for_cpus and not any(reasons) and not _is_scored(dataset, experiment, benchmark):
            # Without its package, a method's weights do not matter.
            reasons = [*map(self._why_not_installed, further)]
            reasons = reasons if any(reasons) else [*map(self._why_not_fetched, further)]
        reason = " ".join(filter(None, reasons))
        return LeftOut(experiment, benchmark or dataset, reason) if reason else None

    def _needs(self, dataset: str, experiment: str) -> Iterator[Need]:
        """List what an experiment needs, with the experiments whose networks or masks it uses."""
        stated = self.config["experiments"][experiment]
        job = Wildcards(dataset=dataset, experiment=experiment)
        datasets = (dataset, stated.get("trained_on"), *stated.get("joint_with", ()))
        yield from (Need(name) for name in datasets if name and is_benchmark(name))
        settings = resolve(self.config, dataset, experiment)
        sections = ["flow", "network", *MERGING]
        chosen = settings["merge"] | settings["network"]
        if self.paths.reads_tracks(job) or stated.get("tracks"):
            sections.append("tracks")
            chosen |= settings["tracks"]
        for section in sections:
            if name := self.paths.method(section, job).weights:
                yield Need(weights=name, is_for_gpu=_is_for_gpu(section, settings))
        yield from (Need(package=package, method=name) for name, package in packages_for(chosen))
        trained_on = stated.get("trained_on") or dataset
        source = dataset if trained_on == SYNTHETIC else trained_on
        others = [*map(stated.get, ("of", "start", "targets")), *(stated.get("teachers") or ())]
        for other in filter(None, others):
            yield from self._needs(source, other)
        if refined := stated.get("refines"):
            yield from self._needs(dataset, refined)

    def _why_unchosen(self, need: Need, is_scored: bool) -> str:
        """Say so if `sequences` leaves a benchmark nothing to score, or else to train on."""
        if not is_benchmark(need.dataset) or self.config["sequences"] is None:
            return ""
        benchmark = self.paths.datasets[need.dataset]
        chosen = chosen_sequences(self.config, tuple(benchmark.SEQUENCES), need.dataset)
        if {*chosen} & {*(benchmark.SCORED if is_scored else benchmark.SEQUENCES)}:
            return ""
        return f"The setting sequences names no {'scored ' * is_scored}video of {need.dataset}."

    def _why_not_installed(self, need: Need) -> str:
        if not need.package or self.call().conda or need.package.is_installed():
            return ""
        return f"{need.method} needs the package {need.package.name}, which is not installed."

    def _why_not_fetched(self, need: Need) -> str:
        mirror = self.config["mirror"] or os.environ.get(FETCH_MIRROR)
        asks_servers = not self.call().dry_run
        if need.is_for_gpu:
            path = Path("resources/weights", need.weights)
            if path.exists() or is_at_hand(need.weights, WEIGHTS[need.weights], mirror):
                return ""
            return f"It takes days without a GPU. To make it all the same, first ask for {path}."
        files = [Path("resources/weights", need.weights)] if need.weights else []
        files += [Path("resources/archives", name) for name in self._archives(need.dataset)]
        reasons = (
            why_unavailable(path.name, (WEIGHTS | ARCHIVES)[path.name], mirror, asks_servers)
            for path in files
            if not path.exists()
        )
        return " ".join(filter(None, reasons))

    def _archives(self, dataset: str) -> list[str]:
        """Name the archives of a dataset's chosen videos, unless their frames are there already."""
        if dataset in BENCHMARKS:
            return [*BENCHMARKS[dataset].archives]
        if not dataset or copy_of(self.config, dataset):
            return []
        needed: list[str] = []
        for name in self.paths.sequences(dataset):
            if not Path("results/datasets", dataset, name).exists():
                found = self.paths.datasets[dataset].archive_of(name)
                needed += [found] if isinstance(found, str) else found
        return [Path(path).name for path in dict.fromkeys(needed)]


def _is_for_gpu(section: str, settings: dict[str, dict]) -> bool:
    """Tell whether a section chooses a learned tracker, MaskFormer on frames, or SAM."""
    match section:
        case "tracks":
            return TRACKERS[settings["tracks"]["tracker"]].environment in TRACKER_CODE
        case "network":
            name = settings["network"]["network"]
            return name.startswith("maskformer") and "frames" in network_entry(name).reads
        case "outlines":
            return settings["merge"]["outlines"].startswith("sam")
    return False


def _is_scored(dataset: str, experiment: str, benchmark: str) -> bool:
    """Tell whether a row has been made before. It stays, even if its package is gone since."""
    folders = [f"stills/{benchmark}"] if benchmark else SCORE_FOLDERS
    runs = (Path("results", folder, dataset, experiment) for folder in folders)
    return any(path for run in runs for path in run.glob("seed*.csv"))
