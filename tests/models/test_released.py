"""The authors' checkpoints: their names, and what else the files hold."""

import pytest
import torch

from lrtl.models.backbones import FrozenDino
from lrtl.models.maskformer import MaskFormer
from lrtl.models.released import load_released
from tests.models.published import K

pytestmark = pytest.mark.long


def test_every_weight_is_taken(released_model, checkpoint, tiny_backbones):
    fresh = MaskFormer(FrozenDino(tiny_backbones["maskformer_dino"]), K, "released")
    loaded = load_released(fresh, checkpoint).state_dict()
    for name, value in released_model.state_dict().items():
        assert torch.equal(loaded[name], value), name


def test_other_files_are_refused(released_model, checkpoint, tmp_path):
    state = torch.load(checkpoint, weights_only=False)["model"]
    del state["sem_seg_head.predictor.query_embed.weight"]
    torch.save({"model": state}, tmp_path / "other.pth")
    with pytest.raises(ValueError, match=r"other\.pth .*network"):
        load_released(released_model, tmp_path / "other.pth")
    (tmp_path / "text.pth").write_text("<html>")
    with pytest.raises(ValueError, match=r"text\.pth .*checkpoint"):
        load_released(released_model, tmp_path / "text.pth")
