"""Jointly smoothed tracks, against exact tracks and a direct least-squares fit."""

import numpy as np
import pytest
import torch

from lrtl.datasets import demo, sprites
from lrtl.motion import affine
from lrtl.motion.grids import query_grid
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.trackers import joint
from lrtl.motion.trackers.chained import ChainedFlow
from lrtl.motion.trackers.rendered import RenderedTracks
from lrtl.motion.tracks import track_sequence
from lrtl.synthetic.render import SIZE
from tests.conftest import first_frames, tracks_config


def two_motions(count=900, frames=9, query=3):
    """Tracks of a panning background and of a disc that moves the other way, and that disc."""
    generator = torch.Generator().manual_seed(0)
    points = (torch.rand(2, count, generator=generator) - 0.5) * torch.tensor([[424], [240]])
    disc = points.norm(dim=0) < 70
    velocity = torch.where(disc, torch.tensor([[4.0], [1.0]]), torch.tensor([[-3.0], [0.0]]))
    return points + (torch.arange(frames) - query)[:, None, None] * velocity, disc


def smoothed(positions, visible, anchors=600):
    return positions[3, :, anchors:] + joint.smooth_jointly(positions, visible, 3, anchors)


def test_noise_is_removed_and_a_motion_boundary_is_kept():
    exact, _ = two_motions()
    noise = 0.3 * torch.randn(9, 2, 900, generator=torch.Generator().manual_seed(1)).cumsum(0)
    noisy = exact + noise - noise[3]
    before = (noisy - exact)[..., 600:].norm(dim=1)
    after = (smoothed(noisy, torch.ones(9, 900, dtype=torch.bool)) - exact[..., 600:]).norm(dim=1)
    assert after.mean() < before.mean() / 4 and after.max() < 1


def test_an_occluded_point_goes_on_with_its_surface():
    exact, disc = two_motions()
    hidden = ~disc & (exact[3].norm(dim=0) < 90) & (exact[3, 0] > 0)
    slid, visible = exact.clone(), torch.ones(9, 900, dtype=torch.bool)
    slid[6:, 0, hidden] += 7 * torch.arange(1, 4)[:, None]
    visible[6:, hidden] = False
    assert hidden[600:].any() and (smoothed(slid, visible) - exact[..., 600:]).abs().max() < 0.1


def test_steps_that_no_track_sees_stay_finite():
    exact, _ = two_motions()
    visible = (torch.arange(9) == 3)[:, None].expand(9, 900)
    assert (smoothed(exact, visible) - exact[..., 600:]).abs().max() < 0.5


def test_the_affine_fit_is_a_ridge_regression():
    rng = np.random.default_rng(0)
    places, steps, weights = rng.normal(0, 50, (2, 40)), rng.normal(size=(1, 2, 40)), rng.random(40)
    point = np.array([[10.0], [-20.0]])
    moments = affine.affine_moments(*map(torch.from_numpy, (places, steps, weights[None])))
    found = affine.affine_steps(torch.from_numpy(point), moments.sum(2, keepdim=True))
    roots = np.sqrt(weights / weights.sum())[:, None]
    design = np.vstack([roots * np.c_[np.ones(40), places.T], affine.RIDGE**0.5 * np.eye(3)[1:]])
    fit = np.linalg.lstsq(design, np.vstack([roots * steps[0].T, np.zeros((2, 2))]))[0]
    np.testing.assert_allclose(found[0, :, 0], np.r_[1, point[:, 0]] @ fit)


def test_a_track_does_not_depend_on_the_other_query_points(monkeypatch):
    exact, _ = two_motions()
    visible = torch.ones(9, 900, dtype=torch.bool)
    whole = smoothed(exact, visible)
    monkeypatch.setattr(joint, "BLOCK", 7)
    torch.testing.assert_close(smoothed(exact[..., :650], visible[:, :650]), whole[..., :50])


def test_smoothing_stays_on_its_device():
    positions, visible = torch.zeros(9, 2, 50, device="meta"), torch.ones(9, 50, device="meta") > 0
    shifts = joint.smooth_jointly(positions, visible, 3, 30)
    assert shifts.is_meta and shifts.shape == (9, 2, 20)


@pytest.mark.long
def test_occluded_points_are_nearer_the_truth_than_with_chained_flow(exact_flow):
    flow, points = FlowStore.open(exact_flow), query_grid(SIZE, 6, 0)
    exact, seen = (part[:16] for part in demo.scene("comet").tracks(5, points.astype(float)))
    inside = ((exact >= 0) & (exact < np.array(SIZE[::-1])[:, None])).all(1)
    chained, jointly = (
        one(flow, 10).track(points, 5, 0, 15) for one in (ChainedFlow, joint.JointFlow)
    )
    before, after = (np.linalg.norm(one[0] - exact, axis=1) for one in (chained, jointly))
    assert after[inside & ~seen].mean() < before[inside & ~seen].mean() / 2
    assert np.median(after[seen]) < 0.2
    np.testing.assert_array_equal(jointly[1], chained[1])
    np.testing.assert_array_equal(jointly[0][5], points)


@pytest.mark.long
@pytest.mark.parametrize("queries", ["every_frame", "shared"])
def test_it_writes_the_usual_store(exact_flow, tmp_path, queries, monkeypatch):
    monkeypatch.setattr(joint, "ANCHORS", 50)
    config = tracks_config(2, 40, tracker="joint_flow", queries=queries)
    track_sequence(exact_flow, tmp_path / "tracks.zarr", config)
    store = TrackStore.open(tmp_path / "tracks.zarr")
    assert store.attributes["tracker"] == "joint_flow" and store.read(0)[0].shape[:2] == (5, 2)


@pytest.mark.long
def test_rendered_tracks_stay_on_their_objects(tmp_path):
    sprites.prepare("sprites00", None, tmp_path / "sprites00")
    tracker, points = RenderedTracks(tmp_path / "sprites00", None), query_grid(SIZE, 8, 0)
    positions, visible = tracker.track(points, 4, 2, 9)
    before, after = (sprites.scene(0).ids(t, positions[t - 2][:, visible[-1]]) for t in (4, 9))
    assert before.any() and (before == after).all()
    np.testing.assert_allclose(positions[2], points, atol=1e-3)


def test_rendered_tracks_of_real_video_are_refused(comet, tmp_path):
    with pytest.raises(ValueError, match=r"tracks\.tracker"):
        RenderedTracks(first_frames(comet, 2, tmp_path / "comet").folder, None)
