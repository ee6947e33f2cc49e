"""Motion stays on the device while it fits, and the batches are the same either way."""

from dataclasses import replace

import numpy as np
import pytest
import torch
from torch.utils.data import DataLoader, default_convert

from lrtl.machine.compute import Compute
from lrtl.train import resident
from lrtl.train.loader import Steps, read_ahead
from lrtl.train.resident import Resident
from lrtl.train.samples import CPU, Quads
from tests.small import LOSSES, SAMPLES

SAMPLES = replace(SAMPLES, context=5, neighbours=1)
UNIT_BYTES = 100
ON_CPU = Compute(CPU)


def stored_arrays(drawn):
    return [name for name in drawn if name.startswith(("flow ", "tracks "))]


def units(total):
    def read(*key):
        return [np.full(UNIT_BYTES, sum(key), np.uint8)]

    return Resident("unit", read, [total, 3], 2, total)


@pytest.mark.parametrize(("limit", "kept"), [(10, 10), (4, 4), (0.9, 0)])
def test_units_stay_as_far_as_they_fit(monkeypatch, limit, kept):
    monkeypatch.setattr(resident, "HOST_BYTES", limit * UNIT_BYTES)
    store, keys = units(10), [(0, frame, 1) for frame in range(10)]
    for key in 2 * keys:
        ((values,), _) = store.get([key, key], default_convert(store.missing([key, key])), ON_CPU)
        assert values.unique().tolist() == [sum(key)]
    assert len(store.missing([*keys, (1, 0, 1), (0, 0, 0)])) == 12 - kept


def test_a_small_fraction_of_the_data_is_not_kept(monkeypatch):
    monkeypatch.setattr(resident, "HOST_BYTES", 5 * UNIT_BYTES)
    store = units(100)
    store.get([(0, 0, 0)], {}, ON_CPU)
    assert not store.kept


@pytest.mark.parametrize(("free", "has_room"), [(60, True), (20, False)])
def test_a_gpu_keeps_room_for_its_steps(monkeypatch, free, has_room):
    monkeypatch.setattr(torch.cuda, "memory_reserved", lambda _: (80 - free) * 2**30)
    compute = Compute(torch.device("cuda:0"), 80 * 2**30)
    assert units(1)._has_room(1, 2**40, compute) == has_room


def test_streamed_batches_equal_resident_ones(motions, monkeypatch):
    kept, streamed = (Quads(motions, SAMPLES, LOSSES) for _ in range(2))
    kept.batch(0, 0)
    monkeypatch.setattr(resident, "HOST_BYTES", 0)
    streamed.batch(0, 0)
    assert stored_arrays(streamed.draw(0, 0)) and not stored_arrays(kept.draw(0, 0))
    np.testing.assert_equal(streamed.batch(0, 0), kept.batch(0, 0))


def test_a_forked_worker_skips_what_became_resident_after_it_started(motions):
    quads = Quads(motions, SAMPLES, LOSSES)
    expected, sent = default_convert(Quads(motions, SAMPLES, LOSSES).batch(0, 0)), []
    for drawn in read_ahead(Steps(lambda *_: quads.draw(0, 0), 0), range(30), 1, False):
        sent.append(len(stored_arrays(drawn)))
        torch.testing.assert_close(quads.build(drawn, ON_CPU), expected, rtol=0, atol=0)
    assert sent[0] and not sent[-1]


@pytest.mark.long
def test_workers_that_each_build_batches_read_what_only_another_holds(motions):
    quads = Quads(motions, SAMPLES, LOSSES)
    same = Steps(lambda *_: quads.batch(0, 0), 0)
    loader = DataLoader(same, None, sampler=range(4), num_workers=2, multiprocessing_context="fork")
    for batch in [*loader]:  # this process has none of the flagged units either
        torch.testing.assert_close(batch, default_convert(same[0]), rtol=0, atol=0)
