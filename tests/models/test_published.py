"""Published weights as they are: those that Hugging Face has, where it can be reached.

`LRTL_LONG=1 pytest tests/models/test_published.py`: without it what takes a minute is left out.
"""

import os
from pathlib import Path

import cv2
import numpy as np
import pytest
import requests
import torch

from lrtl.evaluate.metrics import jaccard
from lrtl.files.download import download
from lrtl.models.backbones import resnet_50
from lrtl.models.dino import load_dino
from lrtl.models.inputs import Normalise
from lrtl.postprocess.sam import Sam
from lrtl.settings.methods import WEIGHTS

pytestmark = pytest.mark.long
transformers = pytest.importorskip("transformers")


def fetched(url: str, path: Path) -> Path:
    try:
        download(url, path)
    except requests.RequestException as error:
        pytest.skip(f"{url} cannot be reached: {error}")
    return path


@pytest.mark.skipif(os.environ.get("LRTL_LONG") != "1", reason="LRTL_LONG is not 1")
def test_segment_anything_corrects_a_mask_that_is_too_wide(comet, tmp_path):
    name = "sam_vit_base.safetensors"
    frame, truth = comet.frame(10), comet.mask(10) > 0
    wide = cv2.dilate(truth.astype(np.uint8), np.ones((11, 11))) > 0
    drawn = Sam("sam_base", fetched(WEIGHTS[name].url, tmp_path / name)).redraw(frame, wide)
    assert jaccard(wide, truth) < 0.75 < 0.95 < jaccard(drawn, truth)


def test_dinov2_is_that_of_transformers(tmp_path):
    """At the size that it was trained on, where positions are not interpolated."""
    name = "dinov2_small.safetensors"
    ours = load_dino("dinov2_vits14", fetched(WEIGHTS[name].url, tmp_path / name), stride=14)
    theirs = transformers.Dinov2Model.from_pretrained("facebook/dinov2-small").eval()
    frames = 255 * torch.rand(1, 3, 518, 518, generator=torch.Generator().manual_seed(0))
    with torch.no_grad():
        expected = theirs(Normalise()(frames)).last_hidden_state[:, 1:]
    torch.testing.assert_close(ours.tokens(frames).flatten(2).mT, expected, atol=1e-3, rtol=1e-3)


def test_resnet_50_is_that_of_transformers(tmp_path):
    """One network that is published under torchvision's names and under theirs."""
    hub, file = "https://huggingface.co/timm/resnet50.a1_in1k", "model.safetensors"
    ours = resnet_50(fetched(f"{hub}/resolve/main/{file}", tmp_path / file)).eval()
    stages = [f"stage{number}" for number in range(1, 5)]
    theirs = transformers.ResNetBackbone.from_pretrained("microsoft/resnet-50", out_features=stages)
    frames = 255 * torch.rand(1, 3, 64, 96, generator=torch.Generator().manual_seed(0))
    with torch.no_grad():
        expected = theirs.eval()(Normalise()(frames)).feature_maps
        for found, map_of_theirs in zip(ours(frames), expected, strict=True):
            torch.testing.assert_close(found, map_of_theirs)
