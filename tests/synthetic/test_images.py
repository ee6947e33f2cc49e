"""Drawn frames: their layers go where their flow says."""

import cv2
import numpy as np
import pytest

from lrtl.synthetic.fields import Layer, draw_things, truth
from lrtl.synthetic.images import draw_field, draw_frames, moved

SIZE = (120, 212)


def test_an_image_goes_where_its_flow_takes_it():
    image = np.random.default_rng(0).random((*SIZE, 2), np.float32)
    steps = np.array([3, -2], np.float32)[:, None, None]
    after = moved(image, np.broadcast_to(steps, (2, *SIZE)))
    np.testing.assert_allclose(after[:-2, 3:], image[2:, :-3], atol=1e-4)


@pytest.mark.long
def test_frames_before_and_after_are_those_that_the_flow_leads_to():
    """Looked up where the flow says, both have the colours of the frame between, but at edges."""
    place = np.mgrid[: SIZE[0], : SIZE[1]][::-1].astype(np.float32)
    close, far = [], []
    for seed in range(20):
        scene = draw_things(np.random.default_rng(seed), SIZE)
        before, frame, after = draw_frames(np.random.default_rng(seed), scene)
        flow = np.zeros((2, 2, *SIZE), np.float32)
        for layer in (layer for thing in scene for layer in thing):
            flow += layer.inside * (layer.flow - flow)
        for other, step in ((after, flow[0]), (before, -flow[1])):
            for sign, found in ((1, close), (-1, far)):
                x, y = place + sign * SIZE[1] * step
                seen = cv2.remap(other, x, y, cv2.INTER_LINEAR, None, cv2.BORDER_REFLECT)
                found.append(np.median(np.abs(seen - frame.astype(np.float32))))
    assert np.mean(close) < 0.35 * np.mean(far)


@pytest.mark.long
def test_fields_depend_on_their_generator_alone_and_hold_what_they_should():
    size = (64, 112)
    fields = [draw_field(np.random.default_rng([1, i]), size, size) for i in range(300)]
    again = draw_field(np.random.default_rng([1, 7]), size, size)
    np.testing.assert_equal(tuple(fields[7]), tuple(again))
    shares = np.array([field.mask.mean() for field in fields])
    assert 0.05 < (shares == 0).mean() < 0.2  # nothing moves
    assert (shares > 0.5).any() and ((shares > 0) & (shares < 0.01)).any()
    for field in fields:
        assert field.flow.shape == (2, 2, *size) and np.isfinite(field.flow).all()
        assert field.mask.min() >= 0 and field.mask.max() <= 1
    assert 0.9 < np.mean([field.certain.mean() for field in fields]) < 1


def test_a_shadow_darkens_an_object_and_takes_nothing_from_it():
    everywhere, still = np.ones(SIZE, np.float32), np.zeros((2, 2, *SIZE), np.float32)
    thing, shadow = Layer(everywhere, still, True), Layer(everywhere / 2, still, light=0.0)
    lit, shaded = (
        draw_frames(np.random.default_rng(0), scene)[1].mean()
        for scene in ([[thing]], [[thing], [shadow]])
    )
    assert abs(shaded / lit - 0.5) < 0.02 and truth([thing, shadow])[0].all()
