"""The refiner on stored features: its cues, and what training teaches it."""

from dataclasses import replace

import numpy as np
import pytest
import torch
import torch.nn.functional as F
from sklearn.decomposition import TruncatedSVD

from lrtl.models.feature_encoder import Features
from lrtl.refinement import cue_task as training
from lrtl.refinement.cue_inference import refine_clip, select_exemplars
from lrtl.refinement.cue_refiner import OBJECTS, CueRefiner
from lrtl.refinement.exemplar_cues import BACKGROUND_RANK, CUES, Appearance, exemplar_cues, novelty
from lrtl.settings.stages import NetworkConfig
from lrtl.synthetic.videos.scene import draw_video

NETWORK = NetworkConfig("refiner_cues", 8, OBJECTS + 1, (96, 160), "area", "paper", exemplars=5)


def scene(seed, count=6):
    """Two moving squares of tokens before two kinds of background, and their masks."""
    rng, kinds = np.random.default_rng(seed), np.zeros((count, 12, 20), int)
    kinds[:, 6:] = 1
    for t, frame in enumerate(kinds):
        frame[1:5, 1 + t // 2 : 5 + t // 2], frame[7:11, 15 - t // 2 : 19 - t // 2] = 2, 3
    tokens = rng.normal(size=(4, 96))[kinds] + rng.normal(0, 0.4, (*kinds.shape, 96))
    colours = rng.uniform(0, 255, (4, 3))[kinds.repeat(8, 1).repeat(8, 2)]
    truth = kinds.repeat(4, 1).repeat(4, 2)[:, None] == np.array([2, 3, 4])[:, None, None]
    parts = (torch.from_numpy(part).permute(0, 3, 1, 2) for part in (colours, tokens))
    return Appearance.of(*parts), torch.from_numpy(truth).float()


def overlap(masks, truth):
    """The IoU of each of the two objects."""
    found, true = masks[:, :2] > 0.5, truth[:, :2] > 0.5
    return (found & true).sum((0, 2, 3)) / (found | true).sum((0, 2, 3))


@pytest.fixture(scope="module")
def trained():
    torch.manual_seed(0)
    model = CueRefiner(NETWORK)
    optimizer = torch.optim.Adam(model.parameters(), 1e-2)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(training, "pooled_clip", lambda _seed, index, _network: scene(index))
        for step in range(120):
            batch = {
                k: torch.from_numpy(v) for k, v in training.draw_cues(0, step, NETWORK).items()
            }
            optimizer.zero_grad()
            training.cue_objective(model, batch, step)["loss"].backward()
            optimizer.step()
    return model.eval()


def test_novelty_is_the_error_of_a_truncated_svd_of_the_far_background():
    tokens, foreground = scene(0)[0].tokens.double(), torch.zeros(6, 12, 20)
    foreground[:, :, :4] = 1
    svd = TruncatedSVD(BACKGROUND_RANK, algorithm="arpack").fit(tokens[:, :, 6:].flatten(0, 2))
    flat = tokens.flatten(0, 2).numpy()
    errors = np.square(flat - svd.inverse_transform(svd.transform(flat))).sum(1).reshape(6, 12, 20)
    expected = errors / np.quantile(errors[:, :, :4], 0.75)
    np.testing.assert_allclose(novelty(tokens, tokens, foreground), expected, atol=1e-4)


def test_cues_read_only_the_masks_of_exemplars():
    clip, truth = scene(0)
    chosen = torch.arange(6)[:, None].expand(6, 2) < 3
    spoilt = torch.cat([truth[:3], 1 - truth[3:]])
    assert torch.equal(*(exemplar_cues(clip, masks[:, :2], chosen) for masks in (truth, spoilt)))


@pytest.mark.long
@pytest.mark.parametrize("rounds", [0, 2])
def test_training_teaches_it_to_correct_errors_of_some_frames_and_of_all(trained, rounds):
    clip, truth = scene(1000, 10)
    masks = truth.clone()
    masks[:, 0, 20:32, 8:24] = 1  # a wake in every frame
    masks[2:5, 1] = 0
    masks[7, 0], masks[7, 1] = masks[7].sum(0), 0
    refined = refine_clip(trained, clip, masks, rounds)
    assert overlap(masks, truth).max() < 0.65 and overlap(refined[:, 1:], truth).min() > 0.85
    assert refined[:, 3].max() < 1e-3


@pytest.mark.long
def test_the_trained_selector_chooses_the_frames_with_good_masks(trained):
    clip, masks = scene(1000, 10)
    masks[::2, 0, 12:], masks[1::2, 1, 12:28, 56:72] = 0, 1
    exemplars = select_exemplars(trained, clip, masks).exemplars
    chosen = [one.nonzero()[:, 0].tolist() for one in exemplars.T]
    assert chosen == [[1, 3, 5, 7, 9], [0, 2, 4, 6, 8], []]


@pytest.mark.parametrize("count", [1, 4])
@pytest.mark.parametrize("case", ["empty", "full", "one pixel", "blank frames"])
def test_degenerate_clips_give_probabilities(case, count):
    torch.manual_seed(0)
    clip, masks = scene(0, count)
    if case == "blank frames":
        clip = Appearance.of(torch.zeros(count, 3, 96, 160), torch.ones(count, 96, 12, 20))
    else:
        masks[:], masks[:, 0], masks[0, 0, 9, 9] = 0, case == "full", case != "empty"
    refined = refine_clip(CueRefiner(NETWORK), clip, masks, rounds=1)
    torch.testing.assert_close(refined.sum(1), torch.ones(count, 48, 80))
    assert refined[:, 1:][:, ~masks.any((0, 2, 3))].max() < 1e-3


def test_a_training_step_stays_on_its_device():
    shapes = {"colours": (3, 16, 16), "masks": (2, 16, 16), "truth": (2, 16, 16)}
    shapes |= dict.fromkeys(("of_all", "of_exemplars"), (2, CUES, 4, 4))
    batch = {name: torch.zeros(3, *shape, device="meta") for name, shape in shapes.items()}
    model = CueRefiner(NETWORK).to("meta")
    training.cue_objective(model, batch, 0)["loss"].backward()
    assert all(weights.grad.is_meta for weights in model.parameters())


def test_the_pool_is_encoded_once_while_its_masks_vary(monkeypatch):
    calls, network = [], replace(NETWORK, input_size=(32, 48))

    def encode(frames):
        calls.append(len(frames))
        tokens = F.pixel_unshuffle(frames, 14)[:, ::9]
        return Features(F.interpolate(frames, network.input_size), tokens, None, None)

    monkeypatch.setattr(training, "_encoder", lambda _weights: encode)
    first, second = (training.draw_cues(0, step, network) for step in (0, training.POOL))
    training.pooled_clip.cache_clear()
    assert calls == [len(training.TIMES)] and np.array_equal(first["colours"], second["colours"])
    assert not np.array_equal(first["masks"], second["masks"])


def test_the_ids_of_a_synthetic_video_agree_with_its_mask_and_move():
    videos = [draw_video(np.random.default_rng(n), (80, 144), training.TIMES) for n in range(4)]
    ids, masks = np.stack([v.ids > 0 for v in videos]), np.stack([v.mask > 0.5 for v in videos])
    assert (ids[:, 0] != masks).sum() < 0.05 * masks.sum() < (ids[:, 3] != masks).sum()
