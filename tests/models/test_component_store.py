"""The rounding of stored components."""

import numpy as np
import torch

from lrtl.masks.affinity import appearance_affinity
from lrtl.models.components import SCALE, ComponentStore


def test_a_faint_component_keeps_its_shape_and_its_affinity(tmp_path):
    generator = torch.Generator().manual_seed(0)
    logits, features = torch.randn(2, 1, 4, 20, 30, generator=generator)
    soft = (logits - torch.tensor([0, 0, 14, 60])[:, None, None]).softmax(1)
    store = ComponentStore.build(tmp_path / "c.zarr", ["0"], 4, (20, 30), {})
    store.write(0, soft[0].numpy())
    store.finish()
    stored = ComponentStore.open(store.path).read_frames(range(1))
    np.testing.assert_allclose(stored, soft, rtol=1 / 64)
    np.testing.assert_allclose(stored, soft, rtol=0, atol=0.51 * SCALE)

    means = np.einsum("khw,chw->kc", soft[0].double(), features[0].double() + 0.1)
    means /= np.linalg.norm(means, axis=1, keepdims=True)
    affinity = appearance_affinity(torch.from_numpy(stored), features + 0.1, 1e-6)
    np.testing.assert_allclose(affinity[0], (means @ means.T).clip(1e-6), atol=0.01)
