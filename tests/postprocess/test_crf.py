"""The dense CRF, where its package is, and what is said where it is not."""

import importlib.util
import sys
from types import SimpleNamespace

import numpy as np
import pytest

from lrtl.evaluate.metrics import jaccard
from lrtl.postprocess.crf import dense_crf

BALL = np.zeros((60, 90), bool)
BALL[15:45, 30:60] = True


def test_it_says_what_it_needs():
    if importlib.util.find_spec("pydensecrf"):
        pytest.skip("pydensecrf2 is installed")
    with pytest.raises(ValueError, match=r"pip install pydensecrf2"):
        dense_crf(np.zeros((60, 90, 3), np.uint8), np.stack([~BALL, BALL]))


def test_it_is_given_what_pixels_are_in(monkeypatch):
    """By a package that looks at nothing else."""

    class Field:
        def __init__(self, width, height, count):
            assert (width, height, count) == (90, 60, 2)

        def setUnaryEnergy(self, energy):
            self.energy = energy

        def addPairwiseGaussian(self, **_):
            pass

        addPairwiseBilateral = addPairwiseGaussian

        def inference(self, _):
            return np.exp(-self.energy)

    monkeypatch.setitem(sys.modules, "pydensecrf.densecrf", SimpleNamespace(DenseCRF2D=Field))
    shares = np.where(np.stack([~BALL, BALL]), 0.7, 0.3)
    np.testing.assert_array_equal(dense_crf(np.zeros((60, 90, 3), np.uint8), shares), BALL)


def test_soft_masks_end_at_the_edges_of_their_objects():
    pytest.importorskip("pydensecrf", reason="pydensecrf2 is not installed")
    noise = np.random.default_rng(0).normal(0, 3, (60, 90, 3))
    box = np.roll(BALL, 30, 1)  # beside it
    truth = np.select([BALL, box], [1, 2], 0)
    frame = (np.array([80, 200, 140])[truth][..., None] + noise).astype(np.uint8)
    rough = np.where(np.arange(3)[:, None, None] == np.roll(truth, 4, 1), 0.6, 0.2)
    found = dense_crf(frame, rough)
    for index in range(3):
        assert jaccard(rough.argmax(0) == index, truth == index) < 0.95
        assert jaccard(found == index, truth == index) > 0.98
