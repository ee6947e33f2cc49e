import os

import pytest

from tests import warm
from tests.simulated_cuda import launch, log


@pytest.fixture
def simulated(tmp_path_factory, monkeypatch):
    """The environment of a command on the simulated devices, with a log of their kernels."""
    if missing := launch.missing_requirement():
        pytest.skip(missing)
    for name in ("LRTL_DEVICE", "CUDA_VISIBLE_DEVICES", "SIMULATED_CUDA_FREE_MIB"):
        monkeypatch.delenv(name, raising=False)
    folder = tmp_path_factory.mktemp("cuda")  # jobs claim cards in TMPDIR, so tests share none
    own = {"TMPDIR": str(folder), log.FILE: str(folder / "kernels.jsonl")}
    if warm.ADDRESS in os.environ:
        own[warm.ADDRESS] = warm.start_server(is_simulated=True)
    return launch.environment() | own
