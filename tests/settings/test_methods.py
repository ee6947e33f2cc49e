"""The table of methods: their code, their weights and their environments are there."""

from inspect import signature
from pathlib import Path
from pkgutil import resolve_name

import pytest

from lrtl.models.interface import Task
from lrtl.models.maskformer import BACKBONES
from lrtl.motion.trackers.cotracker import VARIANTS
from lrtl.motion.trackers.tapir import TAPIR_VARIANTS
from lrtl.settings.methods import (
    AFFINITIES,
    ESTIMATORS,
    NETWORKS,
    OUTLINES,
    TRACKERS,
    WEIGHTS,
    Method,
    network_entry,
)

ROOT = Path(__file__).parents[2]
TABLES = (ESTIMATORS, TRACKERS, NETWORKS, AFFINITIES, OUTLINES)
METHODS = {name: method for table in TABLES for name, method in table.items()}


@pytest.mark.parametrize("name", METHODS)
def test_what_a_method_names_is_there(name):
    method = METHODS[name]
    assert callable(resolve_name(method.code))
    assert method.weights is None or method.weights in WEIGHTS
    assert (ROOT / "envs" / f"{method.environment}.yaml").is_file()


@pytest.mark.parametrize("name", NETWORKS)
def test_a_network_names_how_it_predicts_and_is_pretrained(name):
    entry = network_entry(name)
    assert entry[:3] == NETWORKS[name][:3]
    if entry.predict:
        assert len(signature(resolve_name(entry.predict)).parameters) == 4
    if entry.task:
        assert isinstance(resolve_name(entry.task), Task)


def test_a_plain_method_is_a_network_that_reads_frames(monkeypatch):
    monkeypatch.setitem(NETWORKS, "mine", Method("lrtl.models.unet:build_unet"))
    entry = network_entry("mine")
    assert entry.reads == ("frames",) and entry.predict and not entry.is_pretrained


def test_no_two_methods_share_a_name():
    assert len(METHODS) == sum(map(len, TABLES))


def test_variants_of_one_code_are_methods():
    assert set(VARIANTS) | set(TAPIR_VARIANTS) < set(TRACKERS)
    assert set(BACKBONES) < set(NETWORKS)
