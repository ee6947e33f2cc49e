"""Training reads frames and pseudo-labels on demand when they do not fit, with the same result."""

import tracemalloc
from dataclasses import replace

import numpy as np
import pytest

from lrtl.files.runs import WEIGHTS
from lrtl.train import motions as opening
from lrtl.train import segmenter, self_training
from lrtl.train.samples import Motion, Quads
from tests.small import LOSSES, NETWORK, SAMPLES, TRAINING
from tests.train.helpers import small_stages, two_squares

TAUGHT = replace(LOSSES, target_weight=1.0, target_confidence=0.5)


@pytest.fixture
def opened(comet, motions):
    return Motion.load(comet, motions[0].flow, motions[0].tracks, NETWORK, [comet.folder / "masks"])


def peak_bytes(function, *arguments, **options):
    tracemalloc.start()
    try:
        function(*arguments, **options)
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@pytest.mark.long
def test_frames_are_held_only_if_all_videos_fit_and_are_reused(opened, monkeypatch):
    (one,) = opening.held([opened], SAMPLES, steps=100)
    monkeypatch.setattr(opening, "HELD_BYTES", one.frames.nbytes + one.targets.nbytes)
    for videos, steps, is_held in ((1, 100, True), (2, 100, False), (1, 1, False)):
        for motion in opening.held([opened] * videos, SAMPLES, steps):
            assert isinstance(motion.frames, np.ndarray) == is_held
            assert isinstance(motion.targets, np.ndarray) == is_held


@pytest.mark.long
def test_both_ways_give_the_same_batches_and_the_same_run(opened, tmp_path, monkeypatch):
    both = [opened], opening.held([opened], SAMPLES, steps=100)
    on_demand, held = (Quads(motions, SAMPLES, TAUGHT).batch(0, 1) for motions in both)
    for name in held:  # strides choose the kernels, and so the rounding
        np.testing.assert_array_equal(on_demand[name], held[name])
        assert on_demand[name].strides == held[name].strides
    monkeypatch.setattr(opening, "HELD_BYTES", 0)
    training = replace(TRAINING, steps=4, workers=1)
    for run, motions in zip("ab", both, strict=True):
        segmenter.train(motions, SAMPLES, NETWORK, TAUGHT, training, 0, tmp_path / run)
    for name in (WEIGHTS, "config.yaml"):
        assert (tmp_path / "a" / name).read_bytes() == (tmp_path / "b" / name).read_bytes()


@pytest.mark.long
@pytest.mark.parametrize(("limit", "most"), [(0, 0.4), (2**30, 1.4)])
def test_training_makes_no_copy_of_a_video(comet, motions, tmp_path, monkeypatch, limit, most):
    monkeypatch.setattr(opening, "HELD_BYTES", limit)
    monkeypatch.setattr(segmenter, "fit", lambda *_, **__: None)
    monkeypatch.setattr(segmenter, "stop_at_sigterm", lambda: None)
    network = replace(NETWORK, input_size=(384, 704))
    stages = SAMPLES, network, replace(TAUGHT, target_confidence=0.0), TRAINING
    stores = {"tracks": [motions[0].tracks.path], "targets": [comet.folder / "masks"]}
    given = [comet.folder], [motions[0].flow.path], tmp_path, 0, *stages
    whole = len(comet.frames) * 4 * 384 * 704  # three colours and a label
    assert peak_bytes(segmenter.train_segmenter, *given, **stores) < most * whole


@pytest.mark.long
def test_self_training_gives_the_same_weights_without_its_cache(tmp_path, monkeypatch):
    video, teacher, *_ = two_squares(tmp_path)
    for limit in (0, 2**30):
        monkeypatch.setattr(self_training, "HELD_BYTES", limit)
        run = tmp_path / str(limit)
        self_training.self_train([video.folder], run, 0, **small_stages(4), targets=[teacher])
    assert len({path.read_bytes() for path in tmp_path.glob(f"*/{WEIGHTS}")}) == 1


@pytest.mark.long
def test_self_training_holds_little_of_each_video(tmp_path, monkeypatch):
    monkeypatch.setattr(self_training, "fit", lambda *_, **__: None)
    video, teacher, *_ = two_squares(tmp_path)
    stages = small_stages()
    stages["network"] = replace(stages["network"], input_size=(128, 256))

    def peak(count):
        given = [video.folder] * count, tmp_path / "run", 0
        return peak_bytes(self_training.self_train, *given, **stages, targets=[teacher] * count)

    _, few, many = map(peak, (1, 2, 12))  # the first call also imports modules
    assert (many - few) / (10 * len(video.frames)) < 128 * 256 / 8  # a bit for each pixel
