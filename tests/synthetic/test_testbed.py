"""The videos of the test bed: exact tracks, occlusions, and a background that is not affine."""

import numpy as np
import pytest

from lrtl.datasets import testbed
from lrtl.datasets.layout import Sequence
from lrtl.motion.trackers.rendered import RenderedTracks
from lrtl.settings.resolve import resolve
from lrtl.synthetic.render import SIZE
from tests.small import read_config

GRID = np.mgrid[4 : SIZE[0] : 8, 4 : SIZE[1] : 8][::-1].reshape(2, -1).astype(float)
MIDDLE, LAST = testbed.LENGTH // 2, testbed.LENGTH - 1


@pytest.fixture(scope="module", params=range(len(testbed.SEQUENCES)))
def scene(request):
    return testbed.scene(request.param)


def test_the_shapes_hide_tracks_that_are_in_the_frame(scene):
    positions, visible = scene.tracks(MIDDLE, GRID)
    is_inside = ((positions >= 0) & (positions <= np.array(SIZE[::-1])[:, None] - 1)).all(1)
    assert (is_inside & ~visible).any(0).mean() > 0.1
    assert {*scene.ids(MIDDLE, GRID)} == {0, 1, 2}


def test_the_backgrounds_tracks_use_up_the_free_rank_of_the_trajectory_loss(scene):
    tracks = scene.tracks(MIDDLE, GRID[:, scene.ids(MIDDLE, GRID) == 0])[0]
    singular = np.linalg.svdvals(tracks.reshape(2 * testbed.LENGTH, -1))
    assert singular[4] / tracks.shape[-1] ** 0.5 > 0.5  # px of a track; 0 for an affine motion


@pytest.mark.long
def test_visible_tracks_keep_their_colour_in_the_prepared_frames(tmp_path):
    testbed.prepare("pair03", None, tmp_path / "pair03")
    video, tracker = Sequence.open(tmp_path / "pair03"), RenderedTracks(tmp_path / "pair03", None)
    positions, visible = tracker.track(GRID, 0, 0, LAST)
    first, last = (
        video.frame(t)[*np.rint(positions[t][::-1, visible[LAST]]).astype(int)].astype(float)
        for t in (0, LAST)
    )
    assert abs(last - first).mean() < abs(last - first[::-1]).mean() / 4


def test_every_preset_trains_and_scores_it_alike():
    config = read_config()
    presets = config["presets"]
    first, *others = (resolve(config | {"preset": name}, "testbed") for name in presets)
    assert others and all(settings == first for settings in others)


def test_a_point_on_the_border_is_visible_in_its_own_frame():
    top_row = np.stack([np.arange(320.0), np.zeros(320)])
    positions, visible = testbed.scene(0).tracks(3, top_row)
    assert visible[3].all() and np.array_equal(positions[3], top_row)
