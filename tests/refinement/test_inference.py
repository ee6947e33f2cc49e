"""Refining masks: which objects are seen, long and short videos, and learning from itself."""

from dataclasses import replace

import numpy as np
import pytest
import torch

from lrtl.files.images import write_mask
from lrtl.models.interface import Inputs
from lrtl.refinement import adaptation
from lrtl.refinement import inference as refining
from lrtl.refinement.inference import read_objects, refine
from lrtl.refinement.patch_features import Correspondence
from lrtl.refinement.refiner import Refiner
from tests.small import NETWORK

SIZE = (32, 48)


@pytest.fixture
def model():
    torch.manual_seed(0)
    config = replace(
        NETWORK, network="refiner_correspondence", width=8, components=3, input_size=SIZE
    )
    return Refiner(config, Correspondence(8, 48), 48).eval()


def video(length: int) -> tuple[torch.Tensor, torch.Tensor]:
    generator = torch.Generator().manual_seed(1)
    masks = torch.zeros(length, 2, *SIZE)
    masks[:, 0, 8:20, 10:30] = 1
    return 255 * torch.rand(length, 3, *SIZE, generator=generator), masks


def adapted(model, frames, masks):
    return refine(adaptation.adapt_to_video(model, frames, masks, 2), frames, masks)


@pytest.mark.parametrize("length", [1, 5, 7, 16])
def test_videos_may_be_of_any_length(model, length):
    """Every frame has its own masks, which are kept before anything is learnt."""
    frames, masks = video(length)
    masks = torch.stack([mask.roll(t, 2) for t, mask in enumerate(masks)])
    components = refine(model, frames, masks)
    assert torch.equal(components[:, 1] > 0.5, masks[:, 0] > 0)
    assert components.shape == (length, 3, *SIZE)
    torch.testing.assert_close(components.sum(1), torch.ones(length, *SIZE))


@pytest.mark.parametrize(
    ("count", "stretch", "chosen"),
    [(2, 9, [7, 8]), (2, 3, [2, 5, 8]), (4, 5, [3, 4, 7, 8]), (20, 60, [*range(9)])],
)
def test_every_stretch_of_a_video_has_its_exemplars(count, stretch, chosen):
    assert refining.choose_exemplars(torch.arange(9.0)[None], count, stretch).tolist() == [chosen]


def test_what_is_hardly_seen_stays_as_it_is(model):
    frames, masks = video(9)
    masks[4:6, 1, :6, :6] = 1
    components = refine(model, frames, masks)
    assert torch.equal(components[:, 2] > 0.5, masks[:, 1] > 0)
    where_none_is = components[:, 2][masks[:, 1] == 0]
    assert where_none_is.max() < 0.5 / 32767  # a store rounds it to nothing, which nothing is like


@pytest.mark.long
def test_learning_from_itself_changes_the_video_s_masks_and_not_the_model(model):
    frames, masks = video(8)
    before = {name: value.clone() for name, value in model.state_dict().items()}
    first, taught = refine(model, frames, masks), adapted(model, frames, masks)
    assert not torch.equal(first, taught)
    assert torch.equal(taught, adapted(model, frames, masks))
    assert all(torch.equal(value, before[name]) for name, value in model.state_dict().items())


@pytest.mark.long
def test_it_learns_of_an_object_in_its_exemplars_alone(model):
    """Of seven frames in a row with one among them, and nothing of what is hardly there."""
    frames, masks = video(40)
    masks[4:6, 1, :6, :6] = 1
    masks[:, 1, 0, 0] = 1  # a speck in all frames
    model.corrector.up.head.weight.data *= 1000  # so that it changes masks
    good = adaptation.find_exemplars(model, frames, masks)
    assert good.known.tolist() == [True, False]
    assert not np.array_equal(good.truth, good.masks)
    _, scores = refining.score_masks(model, frames, masks)
    for best, each in zip(good.exemplars, scores.numpy(), strict=True):
        for stretch in (range(20), range(20, 40)):
            inside = np.intersect1d(stretch, best)
            assert (
                len(inside) == 5 and each[inside].min() >= each[np.setdiff1d(stretch, best)].max()
            )
    for seed in range(20):
        batch = adaptation.sample_exemplars(np.random.default_rng(seed), good)
        window, counted = batch["window"], batch["counted"]
        assert (np.diff(window) == 1).all() and len(window) == 7
        assert len(batch["frames"]) <= 7 + good.exemplars.size
        assert counted[:, 0].any() and not counted[:, 1].any()
        for place, object_counts in zip(window, counted[:, 0], strict=True):
            assert (place in batch["exemplars"][0]) == object_counts
        for name, of in (("frames", good.frames), ("masks", good.masks)):  # as when it is used
            np.testing.assert_array_equal(batch[name][batch["exemplars"]], of[good.exemplars])
        for place, truth in zip(window, batch["truth"], strict=True):
            (frame,) = np.flatnonzero((good.frames == batch["frames"][place]).all((1, 2, 3)))
            np.testing.assert_array_equal(truth, good.truth[frame])


@pytest.mark.long
def test_it_learns_to_say_the_same_without_masks(model):
    frames, masks = video(16)
    good = adaptation.find_exemplars(model, frames, masks)
    drawn = adaptation.sample_exemplars(np.random.default_rng(0), good)
    batch = {name: torch.from_numpy(part) for name, part in drawn.items()}

    def off(model: Refiner) -> torch.Tensor:
        with torch.no_grad():
            return adaptation.exemplar_objective(model, batch, 0)["correction"]

    assert off(adaptation.adapt_corrector(model, good, 10)) < off(model)


@pytest.mark.long
def test_nothing_is_learnt_from_nothing(model):
    frames, masks = video(8)
    masks[2:] = 0
    assert torch.equal(adapted(model, frames, masks), refine(model, frames, masks))


def test_the_largest_objects_are_seen_and_the_others_as_one(comet, tmp_path, monkeypatch):
    height, width = comet.height, comet.width
    ids = np.zeros((height, width), np.uint8)
    ids[:100, :100], ids[:60, 120:180], ids[120:140, :30], ids[150:, 200:] = 3, 7, 200, 1
    for name in comet.frames:
        write_mask(tmp_path / f"{name}.png", ids)
    objects = read_objects(comet, tmp_path, SIZE, 3)
    assert objects.shape == (len(comet.frames), 3, *SIZE)
    areas = [np.isin(ids, some).mean() for some in ([3], [7], [1, 200])]
    np.testing.assert_allclose(objects.mean((0, 2, 3)), areas, atol=0.01)


@pytest.mark.long
def test_long_videos_are_refined_in_parts(model, comet, tmp_path, monkeypatch):
    lengths, refine = [], refining.refine

    def counting(model, frames, *arguments):
        lengths.append(len(frames))
        return refine(model, frames, *arguments)

    monkeypatch.setattr(refining, "MAX_FRAMES", 9)
    monkeypatch.setattr(adaptation, "refine", counting)
    for name in comet.frames:
        write_mask(tmp_path / f"{name}.png", np.ones((comet.height, comet.width), np.uint8))
    network = type("Network", (), {"input_size": SIZE, "resize": "area"})
    components = list(
        adaptation.predict(model, network, Inputs(comet, masks=tmp_path), range(len(comet.frames)))
    )
    assert len(components) == sum(lengths) == len(comet.frames) and max(lengths) <= 9


def test_an_outline_keeps_its_place_within_a_pixel_unless_it_is_corrected(model):
    frames, covered = video(5)
    covered[:, 0, 8:20, 30], covered[:, 0, 8:20, 9] = 0.3, 0.6
    edges = np.s_[:, 0, 8:20, [9, 30]]
    torch.testing.assert_close(refine(model, frames, covered)[:, 1:][edges], covered[edges])
    model.corrector.up.head.bias.data += 20
    assert (refine(model, frames, covered)[:, 1, 8:20, 30] > 0.99).all()
