"""A researcher's programs give the values and gradients that they gave with 0.14.0."""

import numpy as np
import pytest

from tests.compat.fixtures import lay_out_programs, recorded
from tests.compat.programs import own_code, public_losses, python_api

RECORDED = recorded("programs")


def compare(name, results, tolerance):
    assert RECORDED[name].keys() - results.keys() == set()
    for key, value in RECORDED[name].items():
        was, now = np.asarray(value, float), np.asarray(results[key], float)
        slack = tolerance * np.abs(was).max()
        np.testing.assert_allclose(now, was, 0, slack, err_msg=key, strict=True)


@pytest.mark.parametrize("name", public_losses.CASES)
def test_a_public_loss_keeps_its_value_and_gradients(name):
    compare(name, public_losses.CASES[name](), 1e-6)


@pytest.mark.long
@pytest.mark.parametrize("name", own_code.CASES | python_api.CASES)
def test_a_program_keeps_its_results(name, tmp_path, monkeypatch):
    monkeypatch.chdir(lay_out_programs(tmp_path))
    compare(name, (own_code.CASES | python_api.CASES)[name](), 2e-3)


def test_no_recorded_case_is_gone():
    assert RECORDED.keys() == {*public_losses.CASES, *own_code.CASES, *python_api.CASES}
