"""Tracks by flow over several gaps against exact ones, and against those by the gap of 1 alone."""

import numpy as np
import pytest

from lrtl.datasets import demo
from lrtl.motion.grids import query_grid
from lrtl.motion.store import FlowStore
from lrtl.motion.trackers.chained import ChainedFlow
from lrtl.motion.trackers.multi_flow import MultiFlow
from lrtl.synthetic.render import SIZE
from tests.conftest import write_exact_flow

pytestmark = pytest.mark.long

FRAME, FIRST, LAST = 12, 8, 40  # in `duet` one disc passes before the other


@pytest.fixture(scope="module")
def passing(tmp_path_factory):
    """The exact flow of `duet` at several gaps, and the tracks of a grid."""
    path = tmp_path_factory.mktemp("flow") / "duet.zarr"
    write_exact_flow("duet", path, LAST + 1, (-16, -8, -1, 1, 8, 16))
    points = query_grid(SIZE, 6, 0)
    truth, seen = demo.scene("duet").tracks(FRAME, points.astype(float))
    return FlowStore.open(path), points, truth[FIRST : LAST + 1], seen[FIRST : LAST + 1]


def test_points_are_found_again_behind_what_hid_them(passing):
    flow, points, truth, seen = passing
    hidden = np.logical_or.accumulate(~seen[FRAME - FIRST :])  # from the query frame on
    back = hidden & seen[FRAME - FIRST :]
    assert back.sum() > 2000
    found = {}
    for tracker in (MultiFlow, ChainedFlow):
        positions, visible = tracker(flow, 28).track(points, FRAME, FIRST, LAST)
        error = np.hypot(*np.moveaxis(positions - truth, 1, 0))
        assert np.median(error[visible & seen]) < 0.05
        assert (visible & seen).sum() > 0.97 * visible.sum()
        found[tracker] = (visible & (error < 1))[FRAME - FIRST :][back].mean()
    assert found[MultiFlow] > 0.8
    assert found[ChainedFlow] < 0.01


def test_the_query_frame_and_order_are_kept(passing):
    flow, points, _, _ = passing
    positions, visible = MultiFlow(flow, 28).track(points, FRAME, FRAME, FRAME)
    assert (positions == points).all()
    assert visible.all()
    around, _ = MultiFlow(flow, 28).track(points, FRAME, FIRST, LAST)
    ahead, _ = MultiFlow(flow, 28).track(points, FRAME, FRAME, LAST)
    assert (around[FRAME - FIRST] == points).all()
    assert (around[FRAME - FIRST :] == ahead).all()


def test_flow_both_ways_from_frame_to_frame_is_needed(tmp_path):
    write_exact_flow("duet", tmp_path / "flow.zarr", 6, (-2, 1, 2))
    with pytest.raises(ValueError, match=r"-1 and 1.*flow\.gaps"):
        MultiFlow(FlowStore.open(tmp_path / "flow.zarr"), 3)
