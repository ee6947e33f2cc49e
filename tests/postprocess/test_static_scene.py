"""Whether something moves on its own: drawn flows with and without it."""

import pytest
import torch

from lrtl.postprocess.static_scene import (
    describe_motion,
    has_motion,
    keep_connected,
    measure_motion,
)

SHAPE = (48, 80)


@pytest.fixture
def disc() -> torch.Tensor:
    y, x = torch.meshgrid(torch.linspace(-1, 1, 48), torch.linspace(-1.6, 1.6, 80), indexing="ij")
    return x.square() + y.square() < 0.2


def flows(disc, frames: int, moving: int, step: float, noise: float) -> torch.Tensor:
    """Flow of a disc that moves by `step` px in the last `moving` frames, with noise everywhere."""
    generator = torch.Generator().manual_seed(0)
    flow = noise * torch.randn(frames, 2, *SHAPE, generator=generator)
    flow[frames - moving :, 0, disc] += step
    return flow


def motion_and_frames(masks: torch.Tensor, flow: torch.Tensor, still: float) -> tuple:
    return measure_motion(masks.numpy(), flow.numpy(), still)


def motion_of(*arguments) -> dict:
    return motion_and_frames(*arguments)[0]


@pytest.mark.long
@pytest.mark.parametrize("noise", [0.0, 0.05, 0.5])
@pytest.mark.parametrize("moving", [4, 14, 39])
def test_what_moves_in_some_frames_moves(disc, moving, noise):
    motion = motion_of(disc.expand(39, -1, -1), flows(disc, 39, moving, 15.0, noise), 0.3)
    assert has_motion(motion) and motion["frames"] == moving
    assert describe_motion(motion) == f"its foreground moves on its own in {moving} of 39 frames"


@pytest.mark.parametrize("noise", [0.0, 0.05, 0.5, 5.0])
def test_noise_does_not_move(disc, noise):
    motion = motion_of(disc.expand(39, -1, -1), flows(disc, 39, 0, 0.0, noise), 0.3)
    assert not has_motion(motion) and motion["frames"] == 0


def test_what_jumps_in_a_frame_or_two_does_not_move(disc):
    assert not has_motion(motion_of(disc.expand(39, -1, -1), flows(disc, 39, 3, 15.0, 0.05), 0.3))


def test_of_a_short_clip_half_of_the_frames_are_asked(disc):
    for frames, needed in ((1, 1), (2, 1), (3, 2), (7, 4), (8, 4)):
        flow = flows(disc, frames, needed, 3.0, 0.0)
        motion = motion_of(disc.expand(frames, -1, -1), flow, 0.3)
        assert has_motion(motion) and motion["needed"] == needed


def test_slow_motion_is_told_by_how_much_it_moves(disc):
    motion = motion_of(disc.expand(39, -1, -1), flows(disc, 39, 39, 0.21, 0.0), 0.3)
    assert not has_motion(motion)
    assert motion["departure"] == pytest.approx(0.21, abs=2e-3)
    assert (
        "departs from the background's motion by 0.21 px a frame; merge.still"
        in describe_motion(motion)
    )


def test_an_empty_foreground_does_not_move(disc):
    nothing = torch.zeros(39, *SHAPE, dtype=torch.bool)
    assert not has_motion(motion_of(nothing, flows(disc, 39, 39, 9.0, 0.0), 0.3))


def test_the_frames_that_move_are_named(disc):
    _, moving = motion_and_frames(disc.expand(39, -1, -1), flows(disc, 39, 14, 15.0, 0.05), 0.3)
    assert moving.tolist() == [False] * 25 + [True] * 14


def test_what_stops_stays_and_what_was_never_there_goes(disc):
    """A disc comes, stops, and is missed once; before, a large part of the wall is foreground."""
    frames = torch.zeros(30, *SHAPE, dtype=torch.bool)
    frames[:10, :, :70] = True
    for t in range(10, 30):
        frames[t] = torch.roll(disc, min(t, 18) - 10, 1)
        frames[t, :4, :9] = t >= 18  # beside what rests
    frames[22] = False
    moving = torch.zeros(29, dtype=torch.bool)
    moving[10:18] = True
    kept = torch.from_numpy(keep_connected(frames.numpy(), moving.numpy()))
    assert not kept[:9].any()
    for t in range(10, 30):
        expected = torch.roll(disc, min(t, 18) - 10, 1)
        torch.testing.assert_close(kept[t], expected & (t != 22))


def test_a_foreground_that_moves_throughout_is_kept(disc):
    frames = torch.stack([torch.roll(disc, t, 1) for t in range(12)])
    assert (keep_connected(frames.numpy(), torch.ones(11).bool().numpy()) == frames.numpy()).all()
