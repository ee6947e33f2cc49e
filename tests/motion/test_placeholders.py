"""Placeholders of occluded points are refused, and real positions pass."""

import numpy as np
import pytest

from lrtl.motion.grids import query_grid
from lrtl.motion.placeholders import check_positions, check_store
from lrtl.motion.store import TrackStore

SIZE = (120, 160)


def panning(step=(-4, -3), frames=11):
    """Give positions (T, 2, N) and visibility of a pan, in which a post hides some points."""
    positions = query_grid(SIZE, 8, 0) + np.outer(range(frames), step)[..., None]
    x, y = positions.swapaxes(0, 1)
    visible = (x >= 0) & (y >= 0) & (x < SIZE[1]) & (y < SIZE[0]) & (abs(x - 80) > 6)
    visible[0] = True
    return np.float32(positions), visible


def check(positions, visible):
    check_positions(positions, visible, SIZE, "it has")


@pytest.mark.parametrize(
    "value", [0, -1, np.nan, np.inf, 9999, -1e30, 0.5, (160, 120), (79.5, 59.5)]
)
@pytest.mark.parametrize("where", ["all", "inside", "outside", "one"])
def test_a_placeholder_of_any_value_is_refused(value, where):
    positions, visible = panning()
    is_inside = (positions >= 0).all(1)
    filled = {"all": ~visible, "inside": ~visible & is_inside, "outside": ~is_inside}.get(where)
    if where == "one":
        visible[:] = True
        visible[4:, 150] = False
        filled, value = ~visible, np.ravel(value)[0]
    with pytest.raises(ValueError, match=r"occluded points.*last visible"):
        check(np.where(filled[:, None], np.reshape(value, (-1, 1)), positions), visible)


def test_a_placeholder_that_is_called_visible_is_refused():
    positions, visible = panning()
    with pytest.raises(ValueError, match=r"\(0, 0\)"):
        check(positions * visible[:, None], np.ones_like(visible))


@pytest.mark.parametrize("step", [(0, 0), (-4, -3), (-8, -8), (-40, -30)])
def test_real_positions_pass(step):
    positions, visible = panning(step)
    last_seen = np.maximum.accumulate(visible * np.arange(len(visible))[:, None])
    held = np.take_along_axis(positions, last_seen[:, None], 0)
    wandering = np.random.default_rng(0).normal(0, 30, positions.shape) * ~visible[:, None]
    for real in (positions, positions.clip(0), held, (positions + wandering).round()):
        check(real, visible)


def test_a_store_of_an_earlier_release_is_checked(tmp_path):
    positions, visible = panning()
    about = {"tracker": "own:Tracker", "height": SIZE[0], "width": SIZE[1]}
    store = TrackStore.build(tmp_path / "own.zarr", 1, 11, visible.shape[1], about)
    store.write(0, positions * visible[:, None], visible, np.zeros(11, int), 0)
    store.finish()
    with pytest.raises(ValueError, match=r"own\.zarr has the placeholder \(0, 0\)"):
        check_store(TrackStore.open(tmp_path / "own.zarr"))
