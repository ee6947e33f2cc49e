"""A researcher's programs give the values and gradients that they gave with 0.11.0."""

import json
from pathlib import Path

import numpy as np
import pytest

from lrtl.compat.removed import LOSS_KEYS
from tests.compat.fixtures import lay_out_programs, recorded
from tests.compat.programs import own_code, public_losses, python_api

RECORDED = recorded("programs")
# Max pooling has ties on this input's flat blocks, and processors break them differently.
TOLERANCES = {("lrtl.load_network", "gradient"): 0.1}


def compare(name, results, tolerance):
    assert RECORDED[name].keys() - results.keys() == set()
    for key, value in RECORDED[name].items():
        was, now = np.asarray(value, float), np.asarray(results[key], float)
        slack = TOLERANCES.get((name, key), tolerance) * np.abs(was).max()
        np.testing.assert_allclose(now, was, 0, slack, err_msg=key, strict=True)


def delete_removed_flags(path):
    """Follow the changelog's upgrade step for calls of `lrtl train`."""
    commands = json.loads(path.read_text())
    flags = tuple(f"--{key.replace('_', '-')}=" for key in LOSS_KEYS)
    commands["train"] = [word for word in commands["train"] if not word.startswith(flags)]
    path.write_text(json.dumps(commands))


@pytest.mark.parametrize("name", public_losses.CASES)
def test_a_public_loss_keeps_its_value_and_gradients(name):
    compare(name, public_losses.CASES[name](), 1e-6)


@pytest.mark.long
@pytest.mark.parametrize("name", own_code.CASES | python_api.CASES)
def test_a_program_keeps_its_results(name, tmp_path, monkeypatch):
    monkeypatch.chdir(lay_out_programs(tmp_path))
    delete_removed_flags(Path("extra/commands.json"))
    compare(name, (own_code.CASES | python_api.CASES)[name](), 2e-3)


def test_no_recorded_case_is_gone():
    removed = {"robust_flow_loss", "robust_track_loss"}
    assert RECORDED.keys() - removed == {*public_losses.CASES, *own_code.CASES, *python_api.CASES}
