"""The shortcuts of planning give the results of the long way."""

import json
import shlex
from contextlib import nullcontext
from operator import attrgetter

import pytest
import snakemake.io
import snakemake.rules
from hypothesis import given
from hypothesis import strategies as st

from lrtl.workflow import shortcuts
from lrtl.workflow.inputs.params import Wildcards, per_sequence
from lrtl.workflow.jobs import PLAN_FILE, split_words
from tests.dry_runs import dry_run


@given(st.text("ab= \t'\"\\", max_size=12))
def test_words_are_those_of_a_shell(text):
    try:
        expected = shlex.split(text)
    except ValueError:
        with pytest.raises(ValueError):
            split_words(text)
    else:
        assert split_words(text) == expected


def test_the_wrapped_functions_exist_and_fill_in_constrained_patterns():
    assert shortcuts.install() == []
    pattern = "{name,a|b}/seed{seed,[0-9]{1,3}}, {name}"
    for name in ("a", "{seed},"):
        filled = snakemake.io.apply_wildcards(pattern, {"name": name, "seed": 7})
        assert filled == f"{name}/seed7, {name}"


def test_functions_do_not_share_their_wildcards():
    shortcuts.install()
    first, second = (snakemake.rules.Wildcards(fromdict={"seed": "0"}) for _ in range(2))
    first.seed = "1"
    assert (second.seed, [*second], dict(second.items())) == ("0", ["0"], {"seed": "0"})


def test_an_input_function_is_called_once_for_the_sequences_of_a_subfolder():
    calls = []

    def flow(job):
        calls.append(job.sequence)
        return [f"flow/{job.seed}/{job.sequence}.zarr"]

    inputs = per_sequence(flow=flow, weights=lambda _job: snakemake.io.local("weights"))
    for sequence, seed in (("a", "0"), ("b", "0"), ("@annotated/a", "0"), ("b", "1")):
        found = inputs(Wildcards(sequence=sequence, seed=seed))
        assert found == {"flow": [f"flow/{seed}/{sequence}.zarr"], "weights": "weights"}
        assert found["weights"].flags
    assert len(calls) == 3


@pytest.mark.long
def test_a_plan_has_the_same_commands_and_resources_without_them(tmp_path, monkeypatch):
    def plan():
        config = "seeds=0,1", "sequences=bear,camel,dog"
        assert dry_run(tmp_path, "results/davis_table.csv", "--config", *config).jobs["merge"] > 4
        return sorted(map(json.dumps, json.loads((tmp_path / "plan.json").read_text())["jobs"]))

    monkeypatch.setenv(PLAN_FILE, str(tmp_path / "plan.json"))
    short = plan()
    monkeypatch.setattr(shortcuts, "install", list)
    monkeypatch.setattr(shortcuts, "building", lambda _dag, _rules: nullcontext())
    monkeypatch.setattr(shortcuts, "shell_command", attrgetter("shellcmd"))
    assert plan() == short
