"""The losses refuse the usual mistakes, and nothing that has a meaning."""

import inspect

import pytest
import torch
import torch.nn.functional as F

from lrtl import losses

RANDOM = torch.Generator().manual_seed(0)
SIZE = torch.tensor([[854], [480]])
LOGITS = torch.randn(1, 4, 12, 20, generator=RANDOM)
MASKS, PIXELS = LOGITS.softmax(1), SIZE * torch.rand(1, 2, 200, generator=RANDOM)
POINTS = (2 * PIXELS + 1) / SIZE - 1
TRACKS = PIXELS[:, None] + torch.randn(1, 9, 2, 200, generator=RANDOM).cumsum(1)
VISIBLE = torch.ones(1, 200, dtype=torch.bool)
OF_TRACKS = {
    "trajectory": lambda m, p, t=TRACKS: losses.trajectory_loss(m, p, t, 5),
    "reconstruction": lambda m, p, t=TRACKS: losses.reconstruction_loss(m, p, t, 5),
    "perspective": lambda m, p, t=TRACKS: losses.perspective_loss(m, p, t),
    "track_flow": lambda m, p, t=TRACKS: losses.track_flow_loss(m, p, t, "affine"),
}
OF_POINTS = OF_TRACKS | {
    "smoothness": lambda m, p: losses.smoothness_loss(m, m, POINTS, p, VISIBLE)
}
ALL = OF_POINTS | {"flow": lambda m, _: losses.flow_loss(m, LOGITS[:, :2])}


@pytest.mark.parametrize("name", ALL)
def test_logits_and_masks_with_other_axes_are_refused(name):
    for masks in (LOGITS, LOGITS / 100, MASKS.log(), MASKS.permute(0, 2, 3, 1), LOGITS.softmax(3)):
        with pytest.raises(ValueError, match=r"masks .* logits\.softmax\(1\)"):
            ALL[name](masks, POINTS)


@pytest.mark.parametrize("name", OF_POINTS)
def test_pixels_are_refused(name):
    for points in (PIXELS, PIXELS / 20, PIXELS * (torch.arange(200) < 30)):
        with pytest.raises(ValueError, match=r"points .* normalise"):
            ALL[name](MASKS, points)


@pytest.mark.parametrize("name", OF_TRACKS)
def test_swapped_axes_get_their_remedy(name):
    with pytest.raises(ValueError, match=r"tracks\.permute\(0, 1, 3, 2\)"):
        ALL[name](MASKS, POINTS, TRACKS.mT)
    with pytest.raises(ValueError, match=r"points\.flip\(1\)"):
        ALL[name](MASKS, POINTS.flip(1))
    torch.testing.assert_close(ALL[name](MASKS, POINTS, TRACKS.flip(2)), ALL[name](MASKS, POINTS))


@pytest.mark.parametrize("name", OF_TRACKS)
def test_displacements_under_shear_are_not_taken_for_swapped_axes(name):
    for scales in ([[1.0], [3.0]], [[3.0], [1.0]]):
        noise = torch.randn(POINTS.shape, generator=torch.Generator().manual_seed(0))
        shear = torch.tensor(scales) * (POINTS.flip(1) + 0.1 * noise)
        assert ALL[name](MASKS, POINTS, shear[:, None].expand_as(TRACKS)).isfinite()


@pytest.mark.parametrize("name", ALL)
def test_unusual_inputs_with_a_meaning_pass(name):
    overshooting = F.interpolate((50 * LOGITS).softmax(1), scale_factor=2, mode="bicubic")
    for masks in (LOGITS.sigmoid(), MASKS[:, :1], 255 * MASKS.round(), overshooting):
        assert ALL[name](masks, POINTS).isfinite()
    for points in (3 * POINTS, POINTS + 2.5, POINTS.where(torch.arange(200) < 80, 500)):
        assert ALL[name](MASKS, points).isfinite()


def test_occluded_points_may_be_anywhere():
    assert losses.smoothness_loss(MASKS, MASKS, POINTS, PIXELS, ~VISIBLE) == 0


def test_values_on_a_gpu_are_read_in_one_call_of_a_hundred(monkeypatch):
    reads = []
    monkeypatch.setattr(torch.Tensor, "is_cpu", False)
    monkeypatch.setattr("lrtl.losses.inputs._problems", lambda _: reads.append(1) or iter(()))
    for _ in range(200):
        ALL["smoothness"](MASKS, POINTS)
    assert len(reads) == 2


@pytest.mark.parametrize("name", losses.__all__)
def test_the_help_describes_every_argument(name):
    loss = getattr(losses, name)
    assert [
        one for one in inspect.signature(loss).parameters if f" {one}: " not in loss.__doc__
    ] == []
