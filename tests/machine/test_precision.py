"""Half precision: where it is fast, and a warning where it is not."""

import pytest
import torch

from lrtl.machine import precision
from lrtl.machine.precision import autocast, is_fast, resolve_precision

CPU, GPU = torch.device("cpu"), torch.device("cuda", 0)
AMD, INTEL = {"sse4a": True, "avx512_bf16": True}, {"avx512_bf16": True}
AMX = INTEL | {"amx_bf16": True}


@pytest.mark.parametrize(
    ("features", "limit", "auto"),
    [
        (AMX, "", "bfloat16"),
        (AMX, "avx512_core_amx", "bfloat16"),
        (AMX, "AVX512_CORE_BF16", "float32"),
        (AMX | {"refused": True}, "", "float32"),
        (AMD, "", "bfloat16"),
        (AMD, "AVX512_CORE_BF16", "bfloat16"),
        (AMD, "AVX512_CORE", "float32"),
        (AMD, "AVX2", "float32"),
        (INTEL, "", "float32"),
        ({"sse4a": True, "avx2": True}, "", "float32"),
        ({"architecture": "arm64", "bf16": True}, "", "float32"),
    ],
)
def test_auto_follows_the_instructions_that_torch_may_use(monkeypatch, features, limit, auto):
    monkeypatch.setattr(precision, "cpu_features", lambda: features)
    monkeypatch.setattr(torch.cpu, "_init_amx", lambda: "refused" not in features)
    for name in precision.ISA_LIMITS:
        monkeypatch.setenv(name, limit)
    assert resolve_precision("auto", CPU) == auto
    assert resolve_precision("auto", torch.device("mps")) == "float32"


def test_torch_names_the_features_as_expected():
    features = precision.cpu_features()
    assert features.get("architecture") != "x86_64" or {*AMD, *AMX} <= {*features}


@pytest.mark.parametrize(
    ("capability", "auto", "half"),
    [
        ((9, 0), "bfloat16", True),
        ((8, 0), "bfloat16", True),
        ((7, 5), "float32", True),
        ((6, 1), "float32", False),
    ],
)
def test_gpus_are_fast_where_they_have_tensor_cores(monkeypatch, capability, auto, half):
    monkeypatch.setattr(torch.cuda, "get_device_capability", lambda device: capability)
    assert resolve_precision("auto", GPU) == auto
    assert is_fast("float16", GPU) == half


def test_asking_leaves_random_numbers_and_gradients_alone():
    torch.manual_seed(0)
    with torch.no_grad():
        resolve_precision("auto", CPU)
        assert not torch.is_grad_enabled()
    found = torch.rand(3)
    assert torch.equal(found, torch.manual_seed(0) and torch.rand(3))


def test_a_choice_stays_and_a_slow_one_is_named_once(monkeypatch, capsys):
    monkeypatch.setattr(precision, "has_fast_bfloat16", lambda: False)
    precision._warn.cache_clear()
    image, weight = torch.ones(1, 1, 4, 4), torch.ones(1, 1, 3, 3)
    for name in ("float32", "bfloat16", "bfloat16"):
        assert resolve_precision(name, CPU) == name
        with autocast(CPU, name):
            found = torch.nn.functional.conv2d(image, weight)
        assert found.dtype == getattr(torch, name)
    remedy = "bfloat16 is no faster than float32 on this processor: set precision: float32\n"
    assert capsys.readouterr().out == remedy
