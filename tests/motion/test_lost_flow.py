"""A finished store that holds fill values in place of flow is not read as motion."""

import numpy as np
import pytest
import zarr

from lrtl.files.store import MISSING
from lrtl.motion.store import FlowStore


def test_a_chunk_of_fill_values_is_refused(tmp_path):
    path = tmp_path / "flow.zarr"
    store = FlowStore.build(path, 3, (16, 32), {"gaps": [1]})
    for frame in range(2):
        store.write(0, frame, np.full((2, 16, 32), -511.5, np.float32))
    store.finish()
    zarr.open_array(path / "flow", mode="r+")[0, 1] = MISSING
    store = FlowStore.open(path)
    assert (store.read(0, 1) == -511.5).all()
    with pytest.raises(ValueError, match=r"flow\.zarr has lost .* frame 1"):
        store.read(1, 1)
