"""Float32 means the same whatever a container or a caller has set."""

import pytest
import torch

from lrtl.machine.precision import state_tf32, with_tf32
from lrtl.machine.state import preserved_state

CALLERS = {
    "defaults": lambda: None,
    "older switch": lambda: torch.set_float32_matmul_precision("high"),  # as NVIDIA's containers
    "newer switch": lambda: setattr(torch.backends, "fp32_precision", "tf32"),
}


def switches():
    return torch.backends.cudnn.conv.fp32_precision, torch.backends.cuda.matmul.fp32_precision


@pytest.fixture(params=CALLERS)
def caller(request):
    CALLERS[request.param]()
    yield
    torch.backends.fp32_precision = "none"
    torch.set_float32_matmul_precision("highest")
    torch.backends.cudnn.allow_tf32 = True


def test_tf32_is_allowed_only_inside_its_block(caller):
    state_tf32()
    assert switches() == ("ieee", "ieee")
    with with_tf32():
        state_tf32()  # as by a call of `device`
        assert switches() == ("tf32", "tf32")
    assert switches() == ("ieee", "ieee")
    assert not torch.backends.cudnn.allow_tf32
    assert not torch.backends.cuda.matmul.allow_tf32


def test_a_caller_gets_its_switches_back(caller):
    before = switches()
    with preserved_state():
        state_tf32()
    assert switches() == before
