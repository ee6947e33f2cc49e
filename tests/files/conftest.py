"""Fixtures: a local server and a private cache."""

import pytest

from tests.files.helpers import hub  # noqa: F401
from tests.files.server import serve


@pytest.fixture
def server(monkeypatch):
    monkeypatch.setattr("lrtl.files.download.time.sleep", lambda seconds: None)
    with serve() as server:
        yield server


@pytest.fixture(autouse=True)
def cache(monkeypatch, tmp_path_factory):
    """An empty cache of weights in place of the user's."""
    folder = tmp_path_factory.mktemp("cache")
    monkeypatch.setenv("LRTL_CACHE", str(folder))
    monkeypatch.delenv("LRTL_FETCH_MIRROR", raising=False)
    return folder
