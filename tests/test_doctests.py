"""The examples in all docstrings of the package."""

import doctest
from importlib import import_module

import pytest

from tests.conftest import ROOT

MODULES = sorted(
    ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")
    for path in (ROOT / "lrtl").rglob("*.py")
    if b">>> " in path.read_bytes()
)


@pytest.mark.parametrize("module", MODULES)
def test_the_examples_run(module):
    result = doctest.testmod(import_module(module))
    assert result.attempted and not result.failed
