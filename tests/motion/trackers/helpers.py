"""What several files of tests share."""

import pytest

from bench.shared.cotracker import small_model


def real_model(tracker):
    reason = "cotracker is not installed: see docs/reproduce.md"
    pytest.importorskip("cotracker.models.core.cotracker.cotracker3_offline", reason=reason)
    return small_model(tracker)
