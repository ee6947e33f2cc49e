"""The features of the cut at the preset laptop."""

import torch

from lrtl.masks.affinity import appearance_affinity, with_contrast, with_salience
from lrtl.masks.merge import extents, merge_components


def test_the_cut_separates_the_object_where_keys_alone_separate_the_sky():
    labels = torch.zeros(1, 20, 30, dtype=torch.long)  # sky, ground, a halo and the object
    labels[:, 8:], labels[:, 9:17, 9:21], labels[:, 11:15, 11:19] = 1, 2, 3
    masks = torch.eye(4)[labels].movedim(3, 1)
    keys = torch.tensor([[9, 9, 0], [9, 0, 0], [9, 0, 1], [9, 0, 4.0]])[labels].movedim(3, 1)
    attention = torch.tensor([0.3, 0.5, 1.2, 9])[labels][:, None]

    def foreground(features):
        affinity = appearance_affinity(masks, features, 1e-6)
        return merge_components(affinity, *extents(masks), "normalised_cut", "frame")[0].tolist()

    assert foreground(keys) == [False, True, True, True]
    assert foreground(with_salience(keys, attention)) == [False, False, False, True]
    assert foreground(with_contrast(keys, attention)) == [False, False, False, True]


def test_contrast_keeps_a_plain_body_with_its_head():
    labels = torch.zeros(1, 20, 30, dtype=torch.long)  # two walls, a body and its head
    labels[:, :, 15:], labels[:, 9:19, 8:22], labels[:, 3:9, 12:18] = 1, 2, 3
    masks = torch.eye(4)[labels].movedim(3, 1)
    keys = torch.tensor([[9, 1, 0], [9, 0, 0], [3, 0, 9], [3, 2, 9.0]])[labels].movedim(3, 1)
    attention = torch.full((1, 1, 20, 30), 0.5)
    attention[..., 3:9, 12:18] = torch.tensor([3, 3, 3, 3, 9, 9])

    def foreground(features):
        affinity = appearance_affinity(masks, features(keys, attention), 1e-6)
        return merge_components(affinity, *extents(masks), "normalised_cut", "frame")[0].tolist()

    assert foreground(with_salience) == [False, False, False, True]
    assert foreground(with_contrast) == [False, False, True, True]
