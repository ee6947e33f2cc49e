"""A step's batch and losses at the papers' size on `meta` tensors, in place of a GPU's.

torch refuses to mix them with tensors of the host, and to read their values as a wait would.
"""

from collections import Counter
from dataclasses import replace

import numpy as np
import pytest
import torch
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils.data import default_convert

from bench.device.costs import settings
from lrtl.evaluate.batched import score_components
from lrtl.machine.compute import Compute
from lrtl.train.objective import loss_terms
from lrtl.train.samples import Quads
from tests.small import LOSSES, SAMPLES

META = torch.device("meta")
WAITING = ("_linalg_eigh", "_linalg_svd", "_linalg_check_errors", "_local_scalar_dense", "nonzero")


class Operations(TorchDispatchMode):
    """Counts the operations that are no views."""

    def __init__(self):
        super().__init__()
        self.counts = Counter()

    def __torch_dispatch__(self, function, types, arguments=(), options=None):
        self.counts[function.overloadpacket.__name__] += not function.is_view
        return function(*arguments, **options or {})


def operations_of_the_losses(images):
    def empty(*shape, dtype=torch.float32):
        return torch.empty(images, *shape, dtype=dtype, device=META)

    count, logits = 70_000, empty(4, 192, 352).requires_grad_()
    batch = {name: empty(2, count) for name in ("points", "later_points")}
    batch |= {"flow": empty(2, 480, 854), "tracks": empty(41, 2, count)}
    batch["visible"] = empty(count, dtype=torch.bool)
    with Operations() as operations:
        loss_terms(logits.softmax(1), batch, settings("losses"))["loss"].backward()
    assert logits.grad.is_meta
    return operations.counts


@pytest.mark.long
def test_the_losses_take_few_operations_and_wait_once():
    operations_of_the_losses(4)  # caches the flow's basis
    counts = operations_of_the_losses(8)
    assert {name for name in WAITING if counts[name]} <= {"_linalg_eigh", "_linalg_check_errors"}
    assert counts["_linalg_eigh"] == 1 and counts.total() < 500


@pytest.mark.long
@pytest.mark.parametrize("changes", [{"neighbours": 1}, {"window_survival": 0.7}], ids=str)
def test_a_batch_is_built_on_the_device_without_reading_from_it(motions, changes):
    samples = replace(SAMPLES, context=5, quads=2, flows_per_image=2, **changes)
    expected, quads = Quads(motions, samples, LOSSES).batch(0, 0), Quads(motions, samples, LOSSES)
    for _ in ("streamed", "resident"):
        batch = quads.build(default_convert(quads.draw(0, 0)), Compute(META))
        torch.testing.assert_close(
            batch, {k: torch.tensor(v).to(META) for k, v in expected.items()}
        )
        assert all(batch[name].is_contiguous() for name in batch.keys() - {"frames"})


@pytest.mark.long
@pytest.mark.parametrize("components", [4, 9])
def test_scores_stay_on_the_device(components):
    soft, sides = torch.empty(3, components, 24, 40, device=META), np.ones((3, components), bool)
    scores = score_components(soft, sides, np.eye(48, 80, dtype=np.uint8))
    assert scores.is_meta and scores.shape == (3, 2)
