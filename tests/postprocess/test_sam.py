"""Masks by Segment Anything, on random weights: what it is shown, and what is made of its masks."""

import shutil

import numpy as np
import pytest
import torch
from safetensors.torch import save_file

import lrtl
from lrtl.clips.qualities import Options
from lrtl.clips.survey import Selection
from lrtl.clips.timing import NO_TIMING
from lrtl.commands import python_api
from lrtl.postprocess import sam
from lrtl.postprocess.boundaries import LearnedBoundaries
from lrtl.postprocess.sam import (
    SIDE,
    Sam,
    SamBoundaries,
    image_input,
    mask_prompt,
    point_prompts,
    scaled_size,
    upsample_logits,
)
from lrtl.postprocess.window import SERIAL, Window
from tests.conftest import merge_config

transformers = pytest.importorskip("transformers")
TINY = {
    "hidden_size": 16,
    "num_hidden_layers": 2,
    "num_attention_heads": 2,
    "mlp_dim": 16,
    "global_attn_indexes": [1],
}


@pytest.fixture
def weights(tmp_path, monkeypatch):
    """A function that writes random weights of a small network in the published layout."""

    def write(name: str) -> str:
        monkeypatch.setitem(sam.VISION, name, TINY)
        kind = "SamHQ" if name == "sam_hq" else "Sam"
        decoder = {"vit_dim": 16} if name == "sam_hq" else {}
        config = getattr(transformers, f"{kind}Config")(
            vision_config=TINY, mask_decoder_config=decoder
        )
        torch.manual_seed(0)
        model = getattr(transformers, f"{kind}Model")(config)
        torch.nn.init.normal_(model.vision_encoder.patch_embed.projection.weight, std=0.1)
        model.save_pretrained(tmp_path)
        return tmp_path / "model.safetensors"

    return write


@pytest.fixture
def frame():
    """A frame of 90 x 160 px with something in it, and where that is."""
    rng, mask = np.random.default_rng(0), np.zeros((90, 160), bool)
    mask[20:60, 30:90] = True
    colours = np.where(mask[..., None], 200, 60) + rng.integers(0, 30, (90, 160, 3))
    return colours.astype(np.uint8), mask


def test_frames_and_masks_pass_as_through_the_library(frame):
    processor = transformers.models.sam.image_processing_pil_sam.SamImageProcessorPil()
    given = processor(frame[0], return_tensors="pt")
    assert (
        image_input(frame[0]).sub(given["pixel_values"]).abs().max() < 0.02
    )  # of one grey value's
    assert scaled_size((90, 160)) == tuple(given["reshaped_input_sizes"][0])
    logits = torch.randn(1, 1, 256, 256)
    sizes = given["original_sizes"], given["reshaped_input_sizes"]
    masks = processor.post_process_masks(logits[None], *sizes, binarize=False)[0]
    np.testing.assert_allclose(upsample_logits(logits, (90, 160)), masks[0, 0], atol=1e-4)


def test_a_region_is_shown_where_it_is(frame):
    shown = mask_prompt(frame[1])[0, 0]
    scale = 256 / 160
    assert shown[int(40 * scale), int(60 * scale)] == sam.MAX_LOGIT
    assert shown[int(10 * scale), int(60 * scale)] == shown[-1, -1] == -sam.MAX_LOGIT
    assert (shown > 0).sum() == pytest.approx(frame[1].sum() * scale**2, rel=0.05)


def test_points_are_spread_over_a_region(frame):
    column, row = point_prompts(frame[1]).round().astype(int).T
    assert 6 <= len(row) <= 14
    assert frame[1][row, column].all()
    assert np.ptp(row) > 15
    assert np.ptp(column) > 30


def test_a_thin_region_has_a_point():
    line = np.zeros((50, 70), bool)
    line[20, 10:60] = True
    ((x, y),) = point_prompts(line)
    assert line[int(y), int(x)]


@pytest.mark.long
@pytest.mark.parametrize("name", ["sam_base", "sam_hq"])
def test_every_region_prompts_by_itself(frame, weights, name):
    colours, mask = frame
    asked = Sam(name, weights(name))
    first, second = mask.copy(), np.roll(mask, (25, 65), (0, 1))
    second[:, :95] = False
    places, shown = [], []

    def look(_model, _given, named):
        places.append(named["input_points"][0, 0])
        shown.append(named["input_masks"])

    asked.model.register_forward_pre_hook(look, with_kwargs=True)
    drawn = [asked.redraw(colours, one) for one in (first, second, first | second)]
    x, y = (places[0] * (160 / SIDE)).int().T
    assert first[y, x].all() and len(places) == 4
    assert torch.equal(shown[0].cpu(), mask_prompt(first))
    assert drawn[0].shape == mask.shape
    assert (drawn[0] != drawn[1]).any()
    np.testing.assert_array_equal(drawn[2], drawn[0] | drawn[1])
    assert not asked.redraw(colours, np.zeros_like(mask)).any()


@pytest.mark.long
def test_it_draws_what_a_video_looks_like_anew(short, weights):
    config = merge_config(outlines="sam_base", outline_weights=weights("sam_base"))
    soft = np.float32([short.mask(t) > 0 for t in range(2)])
    window = Window([short.frame(0), short.frame(1)], soft, [], [])
    drawn = list(SamBoundaries(config).draw(window, SERIAL))
    asked = Sam("sam_base", config.outline_weights)
    for t, mask in enumerate(LearnedBoundaries(config).draw(window, SERIAL)):
        np.testing.assert_array_equal(drawn[t], asked.redraw(short.frame(t), mask > 0.5))


@pytest.mark.long
def test_it_draws_the_boundaries_of_a_clip(comet, weights, tmp_path):
    """Its weights are fetched; what is found without it is what it is shown."""
    mirror, frames = tmp_path / "mirror", [comet.frame(t) for t in range(3)]
    mirror.mkdir()
    published = shutil.copy(weights("sam_base"), mirror / "sam_vit_base.safetensors")
    options = Options(overrides={"merge": {"outlines": "sam_base"}}, mirror=str(mirror))
    found = python_api._segment(frames, Selection(), NO_TIMING, options)
    shown = lrtl.segment(frames).masks
    asked = Sam("sam_base", published)
    for t, mask in enumerate(found.masks):
        np.testing.assert_array_equal(mask, asked.redraw(frames[t], shown[t]))
    assert "sam" in found.timings


def test_weights_of_another_network_are_refused(tmp_path, monkeypatch):
    monkeypatch.setitem(sam.VISION, "sam_base", TINY)
    save_file({"a": torch.zeros(1)}, tmp_path / "other.safetensors")
    with pytest.raises(ValueError, match=r"other.safetensors does not fit sam_base .*sam_vit_base"):
        Sam("sam_base", tmp_path / "other.safetensors")
    (tmp_path / "cut.safetensors").write_bytes(b"cut")
    with pytest.raises(ValueError, match=r"cut\.safetensors .*checkpoint"):
        Sam("sam_base", tmp_path / "cut.safetensors")
    with pytest.raises(ValueError, match=r"sam_base .*weights"):
        Sam("sam_base", None)


def test_the_square_is_as_large_as_the_network_expects():
    assert transformers.SamVisionConfig().image_size == SIDE
