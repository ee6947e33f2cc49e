"""Which jobs an edit of lrtl's source concerns."""

import re
import shutil
import subprocess
import sys

import pytest

from lrtl.files import code
from lrtl.settings.layers import ROOT
from lrtl.settings.subcommands import FUNCTIONS
from lrtl.workflow.cache.edits import code_of_job, modules_of
from lrtl.workflow.jobs import Command, Job

RULES = "\n".join(path.read_text() for path in sorted(ROOT.glob("workflow/rules/*.smk")))
CALLED = sorted({*re.findall(r"^ +lrtl ([a-z-]+) ", RULES, re.MULTILINE)} - {"fetch"})
FUNCTION = "def edited(): ...\n"


def job_of(line):
    return Job("rule", {}, {}, Command.from_words(line.split()))


@pytest.fixture
def source(tmp_path, monkeypatch):
    """A copy of the source that counts as lrtl's."""
    others = shutil.ignore_patterns("shipped", "data", "__pycache__")
    shutil.copytree(ROOT / "lrtl", tmp_path / "lrtl", ignore=others)
    monkeypatch.setattr(code, "ROOT", tmp_path)
    return tmp_path


def reported(source, line, names, text=FUNCTION):
    """Append a text to files of the package, and list those that are reported for a job."""
    before = code_of_job(job_of(line))
    for path in (source / "lrtl" / name for name in names):
        path.write_text(path.read_text() + text)
    edited = code.edited_files(before, code_of_job(job_of(line)))
    return [name.removeprefix("lrtl/") for name in edited]


def test_every_subcommand_of_a_rule_is_watched():
    assert len(CALLED) > 30
    for name in CALLED:
        module = FUNCTIONS[name].partition(":")[0]
        assert modules_of(job_of(name))[0] == module
        assert not f"{module}.".startswith(code.UNWATCHED)


@pytest.mark.long
@pytest.mark.parametrize(
    ("line", "names"),
    [
        (
            "components",
            ["commands/components.py", "refinement/inference.py", "refinement/adaptation.py"],
        ),
        ("components", ["inference/components.py", "proposer/inference.py"]),
        ("train-synthetic --network gaps_net", ["proposer/gaps_task.py", "proposer/gaps_net.py"]),
        ("objects", ["inference/objects.py", "objects/linking.py"]),
        ("flow --estimator=dis", ["files/images.py", "datasets/layout.py", "files/store.py"]),
        ("flow --estimator=raft_large", ["machine/precision.py"]),
        ("flow --estimator=arflow", ["machine/precision.py"]),
        ("prepare --dataset davis", ["datasets/registry.py", "datasets/davis.py"]),
        ("prepare --dataset demo", ["datasets/demo.py", "synthetic/render.py"]),
        ("prepare --dataset mine", ["datasets/folder.py", "media/pictures.py"]),
        ("score --dataset fbms59", ["evaluate/metrics.py", "datasets/fbms59.py"]),
        ("paper-table", ["evaluate/papers.py"]),
        ("pictures", ["figures/segments.py"]),
    ],
)
def test_an_edit_of_code_that_a_job_runs_is_reported(source, line, names):
    assert reported(source, line, names) == sorted(names)


@pytest.mark.long
@pytest.mark.parametrize(
    ("line", "name", "text"),
    [
        ("prepare --dataset davis", "datasets/fbms59.py", FUNCTION),
        ("prepare --dataset davis", "datasets/registry.py", "from lrtl.datasets import balls\n"),
        ("score --dataset davis --network unet", "models/unet.py", FUNCTION),
        ("features", "files/download.py", FUNCTION),
        ("flow --estimator=dis", "settings/methods.py", FUNCTION),
        ("flow --estimator=dis", "files/images.py", "# a comment\n"),
    ],
)
def test_other_edits_are_not(source, line, name, text):
    assert reported(source, line, [name], text) == []


def test_a_record_with_fewer_files_is_compared_by_those_that_it_has():
    now = code_of_job(job_of("flow --estimator=dis"))
    fewer = {name: one for name, one in now["files"].items() if name.startswith("lrtl/motion/")}
    assert fewer and fewer != now["files"]
    for files in (fewer, {}):
        assert code.edited_files(now | {"files": files}, now) == []


@pytest.mark.long
@pytest.mark.parametrize(
    ("line", "off", "on", "name"),
    [
        ("merge --fixed-camera=", "ignore", "detect", "fixed_camera/background/model.py"),
        ("merge --parallax=", "kept", "background", "postprocess/parallax.py"),
    ],
)
def test_only_an_enabled_method_is_watched(line, off, on, name):
    watched = [f"lrtl/{name}" in code_of_job(job_of(line + value))["files"] for value in (off, on)]
    assert watched == [False, True]


@pytest.mark.long
def test_the_davis_table_neither_watches_nor_imports_the_tool_for_clips():
    lines = [f"{name} --dataset=davis" for name in ("prepare", "score", "table")]
    lines += ["flow --estimator=raft_small", "tracks --tracker=long_flow", "features"]
    lines += ["train --network=dino_decoder", "merge --outlines=learned --refinement=probe"]
    jobs = [*map(job_of, lines)]
    modules = ", ".join({module for job in jobs for module in modules_of(job)})
    script = f"import sys, lrtl.workflow.setup, lrtl.commands.components, {modules}"
    imported = subprocess.check_output([sys.executable, "-c", f"{script}; print(*sys.modules)"])
    watched = [name for job in [*jobs, job_of("components")] for name in code_of_job(job)["files"]]
    unused = r"lrtl.(?:objects|clips|media.videos|fixed_camera|datasets.annot)"
    assert not re.findall(unused, " ".join(watched))
    assert not re.findall(unused + "|lrtl.synthetic", imported.decode())
