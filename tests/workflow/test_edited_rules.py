"""No edit of a rule deletes a finished store or network."""

import pytest

from lrtl.files.whole import RECORD
from lrtl.settings.layers import ROOT
from lrtl.workflow.rules import SOLE_CALL
from tests.compat.fixtures import PROMISED, RUN, TARGETS, unpack
from tests.conftest import lay_out
from tests.dry_runs import dry_run

FLOW = "results/flow/demo/comet/dis_fast.zarr"
CALL = "lrtl flow {params.part}"
END = "2>&1 | tee {log:q}"
EDITS = {
    "a command before": ("motion", FLOW, CALL, f"nvidia-smi || true; {CALL}"),
    "a command after": ("motion", FLOW, END, f"{END} && sync"),
    "another log": ("motion", FLOW, END, "> {log:q}"),
    "another name": ("motion", FLOW, "rule flow:", "rule flow_2:"),
    "training": ("train", RUN, END, f"{END} && sync"),
}


@pytest.fixture
def work(tmp_path):
    work = unpack(PROMISED, tmp_path / "work")
    assert not dry_run(work, *TARGETS, really=True).expensive
    return work


def edited(work, rules, old, new):
    """Give a project its own, edited copy of the workflow, and return a function that calls it."""
    if not (copy := work.parent / "copy").exists():
        copy.mkdir()
        lay_out(copy)
    text = (ROOT / f"workflow/rules/{rules}.smk").read_text()
    assert old in text
    text = text.replace(old, new).replace(
        "rule flow as", "rule flow_2 as" if "_2" in new else "rule flow as"
    )
    (copy / f"workflow/rules/{rules}.smk").write_text(text)
    return lambda *words: dry_run(work, *words, snakefile=copy / "Snakefile", really=True)


@pytest.mark.parametrize(
    "prefix",
    ["A=1 ", "A='x y' B=2 ", "nice -n 5 ", "A=1 \\\n    ", "export A=1\n", "# Why.\nenv A=1 "],
)
def test_variables_and_wrappers_may_stand_before_a_call(prefix):
    assert SOLE_CALL.fullmatch(f"\n    {prefix}{CALL} \\\n --out x {END}\n")


@pytest.mark.parametrize("prefix", ["make; ", "make && ", "make\n", "yes | ", "not"])
def test_another_command_may_not(prefix):
    assert not SOLE_CALL.fullmatch(f"\n    {prefix}{CALL} {END}\n")


@pytest.mark.long
def test_a_variable_before_the_call_keeps_all_current(work):
    call = edited(work, "motion", CALL, f"PYTORCH_ALLOC_CONF=expandable_segments:True {CALL}")
    assert not call(*TARGETS).expensive


@pytest.mark.long
@pytest.mark.parametrize("name", EDITS)
def test_another_edit_stops_before_it_deletes(work, name):
    rules, home, old, new = EDITS[name]
    before = (work / home / RECORD).stat()
    target = f"{RUN}/weights.safetensors" if home == RUN else home
    (work / ".snakemake").rename(work / "former")  # so Snakemake goes by dates
    (work / "results/datasets/demo/comet/.snakemake_timestamp").touch()
    run = edited(work, rules, old, new)(target)
    assert run.status and home in run.text and "--forcerun" in run.text
    assert (work / home / RECORD).stat().st_ino == before.st_ino


@pytest.mark.long
def test_an_edited_rule_that_is_forced_or_edited_again_keeps_copies(work):
    kept = work / FLOW.replace("results", "results/replaced")
    before = (work / FLOW / RECORD).read_bytes()
    assert edited(work, "motion", END, f"{END} && sync")(FLOW, "--forcerun", "flow").jobs["flow"]
    assert (kept / RECORD).read_bytes() == before
    assert edited(work, "motion", END, f"{END} && true")(FLOW).jobs["flow"]
    assert (kept / "zarr.json").exists() and (kept.with_name(f"{kept.name}.1") / RECORD).exists()
