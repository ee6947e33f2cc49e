"""Pseudo-labels: their consensus, what of them is left out, and images that are varied."""

from dataclasses import replace

import numpy as np
import pytest

from lrtl.files.images import write_mask
from lrtl.train import segmenter
from lrtl.train.pseudo_labels import augment, smooth_targets
from lrtl.train.samples import Quads, read_targets
from tests.small import LOSSES, NETWORK, SAMPLES, TRAINING
from tests.train.helpers import NONE

TAUGHT = replace(LOSSES, **NONE, target_weight=1.0)


@pytest.fixture(scope="module")
def truth(comet) -> np.ndarray:
    return read_targets([comet.folder / "masks"], comet, NETWORK).stacked()


def test_what_flickers_is_unsure_and_the_rest_stays(truth, motions):
    targets = truth.copy()
    targets[10], targets[20] = 0, np.roll(truth[20], 30, 1)
    found = smooth_targets(targets, motions[0].flow)
    dropped = (found == 128).all((1, 2))
    assert dropped[[10, 20]].all() and dropped.mean() == pytest.approx(0.25, abs=0.03)
    assert ((found > 128) == (truth > 128))[~dropped].mean() > 0.995


def test_a_video_without_a_foreground_teaches_background(truth, motions):
    assert not smooth_targets(0 * truth, motions[0].flow).any()


def test_targets_follow_what_is_cropped_and_pasted(truth):
    frames = np.repeat(truth[:, None], 3, 1)
    varied = augment(np.random.default_rng(0), frames, truth)
    assert varied["targets"].mean() > 1.2 * truth.mean()
    for frame, target in zip(varied["frames"], varied["targets"], strict=True):
        assert np.corrcoef(frame[0].ravel(), target.ravel())[0, 1] > 0.97


def test_batches_have_both_where_asked(truth, motions):
    taught, samples = [replace(motions[0], targets=truth)], replace(SAMPLES, augment=True)
    plain = Quads(taught, SAMPLES, TAUGHT).batch(0, 0)
    for settings in ((samples, TAUGHT), (SAMPLES, replace(TAUGHT, target_confidence=0.5))):
        assert (Quads(taught, *settings).batch(0, 0)["targets"] != plain["targets"]).any()
    with pytest.raises(ValueError, match=r"samples\.augment"):
        Quads(taught, samples, LOSSES)


def test_each_sequence_gets_the_mean_of_its_teachers(comet, exact_flow, tmp_path, monkeypatch):
    none, full, given = tmp_path / "0", tmp_path / "1", []
    for value, folder in enumerate((none, full)):
        folder.mkdir()
        for name in comet.frames:
            write_mask(folder / f"{name}.png", np.full(comet.size, value, np.uint8))
    monkeypatch.setattr(segmenter, "train", lambda motions, *_: given.extend(motions))
    monkeypatch.setattr(segmenter, "stop_at_sigterm", lambda: None)
    run = [comet.folder] * 2, [exact_flow] * 2, tmp_path, 0, SAMPLES, NETWORK, TAUGHT, TRAINING
    segmenter.train_segmenter(*run, targets=[none, full, none, full, full, full])
    assert [np.unique(motion.targets).tolist() for motion in given] == [[85], [255]]
    with pytest.raises(ValueError, match="3 --targets for 2 sequences"):
        segmenter.train_segmenter(*run, targets=[none] * 3)
