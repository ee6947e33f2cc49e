"""A researcher's programs give the values and gradients that they gave with each release."""

import json
import lzma

import numpy as np
import pytest

from tests.compat.fixtures import COMMITS, FIRST, RELEASES, VERSIONS, lay_out_programs
from tests.compat.programs import own_code, public_losses, python_api

RECORDED = {
    VERSIONS[commit]: json.loads(
        lzma.decompress((RELEASES / commit / "programs.json.xz").read_bytes())
    )
    for commit in COMMITS
    if commit != FIRST  # its losses sampled the masks at other points; see docs/upgrading.md
}


def compare(name, results, tolerance):
    """Compare results with those of every release that could run their case."""
    releases = {version: cases[name] for version, cases in RECORDED.items() if name in cases}
    assert releases, "add a case together with the first release that has recorded it"
    for version, recorded in releases.items():
        assert recorded.keys() - results.keys() == set(), f"{version} gave these right"
        for key, value in recorded.items():
            was, now = np.asarray(value, float), np.asarray(results[key], float)
            slack, said = tolerance * np.abs(was).max(), f"{key} of {version}"
            np.testing.assert_allclose(now, was, 0, slack, err_msg=said, strict=True)


@pytest.mark.parametrize("name", public_losses.CASES)
def test_a_public_loss_keeps_its_value_and_gradients(name):
    compare(name, public_losses.CASES[name](), 1e-6)


@pytest.mark.long
@pytest.mark.parametrize("name", own_code.CASES | python_api.CASES)
def test_a_program_keeps_its_results(name, tmp_path, monkeypatch):
    monkeypatch.chdir(lay_out_programs(tmp_path))
    compare(name, (own_code.CASES | python_api.CASES)[name](), 2e-3)


def test_no_recorded_case_is_gone():
    recorded = {name for cases in RECORDED.values() for name in cases}
    assert recorded == {*public_losses.CASES, *own_code.CASES, *python_api.CASES}
