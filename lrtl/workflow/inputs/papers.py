"""Inputs and params of the rules that repeat a whole paper."""

from collections.abc import Iterator
from typing import Any

from lrtl.published.contents import Part, read_paper
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.left_out import LeftOut, describe_left_out
from lrtl.settings.resolve import resolve, run_seeds
from lrtl.settings.stages import PACE
from lrtl.workflow.inputs.params import PerJob, each_of
from lrtl.workflow.inputs.tables import Tables

COMPARED_SECTIONS = ("flow", "tracks", "samples", "network", "losses", "training")


class Papers:
    """Input and params functions for the pages of the papers, and for LRTL's Table 1."""

    def __init__(self, tables: Tables) -> None:
        self.tables, self.config = tables, tables.config
        self.requirements = tables.requirements

    def files(self, paper: str, _job: Any = None) -> list[str]:
        """List the files of a paper's parts. A table comes as CSV, Markdown and LaTeX."""
        paths = []
        for path in filter(None, map(self._file, read_paper(paper).parts)):
            stem = path.removesuffix(".md")
            paths += [f"{stem}.csv", path, f"{stem}.tex"] if stem != path else [path]
        return paths

    def flags(self, paper: str, _job: Any = None) -> str:
        """Build the flags that give each part's file or else its reason, and the differences."""
        files, missing = [], []
        for index, part in enumerate(read_paper(paper).parts):
            if path := self._file(part):
                files.append(f"{index}={path}")
            elif reason := self._why_missing(part):
                missing.append(f"{index}={reason}")
        ours = dict(_settings(self.config, paper))
        theirs = dict(_settings(layered(ROOT, [], {"preset": "paper"}), paper))
        differing = [key for key in theirs if ours.get(key) != theirs[key]]
        flags = {
            "parts": files,
            "missing": missing,
            "settings": [f"{key}={ours.get(key)}" for key in differing],
            "paper_settings": [f"{key}={theirs[key]}" for key in differing],
        }
        return " ".join([f"--paper {paper}", *(each_of(*pair) for pair in flags.items())])

    def all_tables(self, _job: Any = None) -> list[str]:
        """List every table of the config that can be made."""
        # The control has synthetic videos of its own, of which `sequences` would leave none.
        names = (name for name in self.config["paper_tables"] if name != "control")
        return [f"results/tables/{name}.csv" for name in filter(self.requirements.can_make, names)]

    def movi(self, pattern: str) -> PerJob:
        """Build an input function for every video of MOVi-F and every method, if it is at hand."""
        each = self.tables.videos(pattern.replace("{dataset}", "movi"))
        return lambda job: [] if self.requirements.why_no_movi() else each(job)

    def movi_left_out(self, _job: Any) -> str:
        """Build the flags that give the reason for each row of Table 1 that is not made."""
        reason = self.requirements.why_no_movi()
        methods = self.config["movi_methods"] if reason else []
        return each_of("left_out", (str(LeftOut(name, "movi", reason)) for name in methods))

    def _file(self, part: Part) -> str:
        """Name the file of a part. The name is empty if the part is not made."""
        if part.file:
            return "" if self._why_missing(part) else f"results/{part.file}"
        if not part.table or part.table not in self.config["paper_tables"]:
            return ""
        if not part.sheet:
            return (
                f"results/tables/{part.table}.md" if self.requirements.can_make(part.table) else ""
            )
        rows = [name for place, name in self.requirements.made(part.table) if place == part.dataset]
        if not rows:
            return ""
        if part.sheet == "stills":
            dataset = self.config["paper_tables"][part.table]["datasets"][0]
            seed = run_seeds(self.config, dataset)[0]
            return f"results/stills/{part.dataset}/{dataset}/{rows[0]}/seed{seed}.png"
        suffix = "_masks" if part.sheet == "masks" else ""
        return f"results/pictures/{part.dataset}/{part.table}{suffix}.png"

    def _why_missing(self, part: Part) -> str:
        if part.dataset == "movi":
            reason = self.requirements.why_no_movi()
            return reason and f"Not made. {reason}"
        if part.table not in self.config["paper_tables"]:
            return ""
        rows = (
            row
            for row in self.requirements.left_out_of(part.table)
            if part.dataset in ("", row.dataset)
        )
        return " ".join(describe_left_out(map(str, rows)))


def _settings(config: dict[str, Any], paper: str) -> Iterator[tuple[str, str]]:
    """List the settings on which the score of a paper's main method on DAVIS depends."""
    settings = resolve(config, "davis", read_paper(paper).experiment)
    sections = {name: settings[name] for name in COMPARED_SECTIONS}
    sections["paper_merge"] = config["paper_merge"] or {}
    yield "preset", config["preset"]
    yield "seeds", str(run_seeds(config, "davis"))
    for name, section in sections.items():
        yield from ((f"{name}.{key}", str(section[key])) for key in section if key not in PACE)
