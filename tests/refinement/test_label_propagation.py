"""What exemplars say of other frames, and the draft that is made of it."""

import pytest
import torch

from lrtl.models.inputs import Normalise
from lrtl.refinement.coarse_corrector import CoarseCorrector
from lrtl.refinement.label_propagation import Exemplars, colour_votes, propagate_labels
from lrtl.refinement.patch_features import Descriptors

TIMES = torch.arange(3)


@pytest.fixture
def clip():
    """Frames, masks and features of a red and a green square that move; no third object."""
    masks = torch.zeros(3, 3, 64, 96)
    for t in range(3):
        masks[t, 0, 8:32, 8 * t : 8 * t + 24] = masks[t, 1, 32:56, 64 - 8 * t : 88 - 8 * t] = 1
    frames = 40 + 180 * masks
    return Normalise()(frames), masks, Descriptors()(frames)


def first(clip) -> Exemplars:
    return Exemplars.of(*clip, torch.ones(3, 1), torch.zeros(3, 1, dtype=torch.long))


@pytest.mark.parametrize(("vote", "of"), [(colour_votes, 0), (propagate_labels, 2)])
def test_an_exemplar_finds_its_object_in_other_frames_and_not_in_its_own(clip, vote, of):
    found, truth = vote(clip[of], TIMES, first(clip)), clip[1][1:] > 0
    assert not found[0].any() and not found[:, 2].any()
    assert ((found[1:] > 0.5) != truth).sum() < 0.1 * truth.sum()


def test_exemplars_count_by_their_scores_and_empty_ones_not_at_all(clip):
    clip[1][1, 0] = 0
    known = Exemplars.of(*clip, torch.tensor([[0.1, 0.3]] * 3), torch.tensor([[0, 1]] * 3))
    torch.testing.assert_close(
        known.weights_for(TIMES)[2], torch.tensor([[1, 0], [0.25, 0.75], [0, 0]])
    )


def test_a_draft_begins_with_the_masks_and_treats_objects_alike(clip):
    torch.manual_seed(0)
    draft, swapped = CoarseCorrector(), (clip[0], clip[1].flip(1), clip[2])
    logits = draft(*clip, TIMES, first(clip))
    assert torch.equal(logits > 0, clip[1] > 0)
    torch.testing.assert_close(draft(*swapped, TIMES, first(swapped)), logits.flip(1))
