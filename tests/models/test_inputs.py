"""Images at the size of a network's input, as ours and as the released training and evaluation."""

from dataclasses import replace

import numpy as np
import pytest
import torch
from PIL import Image

from lrtl.clips.prediction import Predictor
from lrtl.models.inputs import network_input, training_frame
from lrtl.train.samples import Motion
from tests.small import NETWORK

RELEASED = replace(NETWORK, resize="released")


@pytest.fixture
def frame():
    return np.random.default_rng(0).integers(0, 256, (96, 161, 3)).astype(np.uint8)


def cubic(frame, size):
    """Bicubic interpolation without a filter, a = -0.75, in float64; edges go on, values clip."""
    for axis, length in enumerate(size):
        old = frame.shape[axis]
        place = (np.arange(length) + 0.5) * old / length - 0.5
        base = np.floor(place).astype(int)
        total = 0
        for tap in range(-1, 3):
            distance = np.abs(place - base - tap)
            near = (1.25 * distance - 2.25) * distance**2 + 1
            far = ((-0.75 * distance + 3.75) * distance - 6) * distance + 3
            shape = [1, 1, 1]
            shape[axis] = -1
            weight = np.where(distance <= 1, near, far).reshape(shape)
            total = total + weight * frame.take(np.clip(base + tap, 0, old - 1), axis).astype(float)
        frame = total
    return np.clip(frame, 0, 255)


def test_trained_and_segmented_images_are_the_same_by_default(frame):
    trained = torch.from_numpy(training_frame(frame, (48, 80), "area")).float()
    torch.testing.assert_close(
        network_input([frame, frame], (48, 80), "area"), trained.expand(2, -1, -1, -1)
    )
    exact = frame[:, :160].reshape(48, 2, 80, 2, 3).mean((1, 3)).transpose(2, 0, 1)
    halved = training_frame(frame[:, :160], (48, 80), "area")
    assert np.abs(halved - exact).max() <= 0.5


def test_released_images_are_pillows_in_training_and_unfiltered_after_it(frame):
    image = Image.fromarray(frame).resize((80, 48), Image.Resampling.BICUBIC)
    trained = training_frame(frame, (48, 80), "released")
    np.testing.assert_array_equal(trained.transpose(1, 2, 0), np.asarray(image))
    seen = network_input([frame], (48, 80), "released")[0].permute(1, 2, 0).numpy()
    np.testing.assert_allclose(seen, cubic(frame, (48, 80)), atol=0.01)  # float32 places
    assert np.abs(seen - trained.transpose(1, 2, 0)).mean() > 10  # of noise


def test_a_run_is_trained_on_and_segments_what_its_settings_say(comet, motions, tmp_path):
    motion = Motion.load(comet, motions[0].flow, motions[0].tracks, RELEASED)
    np.testing.assert_array_equal(
        motion.frames[7], training_frame(comet.frame(7), (48, 80), "released")
    )
    seen = []

    def model(images):
        seen.append(images)
        return torch.zeros(len(images), 3, 48, 80)

    model.to = lambda device: model
    predictor = Predictor.__new__(Predictor)
    vars(predictor).update(model=model, network=RELEASED, combine=lambda soft: soft[:, 0])
    vars(predictor).update(second_look=False, draws=False)
    predictor.foreground([comet.frame(7)])
    torch.testing.assert_close(seen[0], network_input([comet.frame(7)], (48, 80), "released"))
