"""A segmenter in onnxruntime, beside what torch makes of the same frames."""

import numpy as np
import pandas as pd
import pytest
import torch

from lrtl.commands.export import export
from lrtl.inference.runs import load_run
from lrtl.masks.shares import SHARES
from lrtl.settings.methods import SHIPPED

pytestmark = pytest.mark.long
onnxruntime = pytest.importorskip("onnxruntime", reason="it has no build for Python 3.15")


def test_a_network_says_the_same_of_any_frames(untrained, tmp_path):
    run = tmp_path / "run"
    run.mkdir()
    for path in untrained.parent.iterdir():
        (run / path.name).write_bytes(path.read_bytes())
    model, network = load_run(untrained)
    shares = np.linspace(0, 1, network.components, dtype=np.float32)
    table = pd.DataFrame({"component": range(len(shares)), "sequences": 1, "share": shares})
    table.to_csv(run / SHARES, index=False)
    export(run, to="onnx", out=tmp_path / "net.onnx")
    session = onnxruntime.InferenceSession(tmp_path / "net.onnx")
    for private in ("site-packages", tmp_path.name, str(SHIPPED.parents[1])):
        assert private.encode() not in (tmp_path / "net.onnx").read_bytes()
    size = session.get_modelmeta().custom_metadata_map["input_size"]
    assert size == "{} x {}".format(*network.input_size)
    for count, height, width in ((1, 64, 96), (3, 96, 64)):
        frames = 255 * torch.rand(count, 3, height, width)
        with torch.inference_mode():
            soft = model(frames).softmax(1)
        expected = np.einsum("bkhw,k->bhw", soft.numpy(), shares)
        (found,) = session.run(["foreground"], {"frames": frames.numpy()})
        np.testing.assert_allclose(found, expected, atol=1e-5)


def test_a_network_on_a_backbone_is_refused_with_a_remedy_that_exists(tmp_path):
    with pytest.raises(ValueError, match="lrtl predict") as error:
        export(SHIPPED / "pretrained/seed0", to="onnx", out=tmp_path / "net.onnx")
    assert "backbone_weights" not in str(error.value) and not [*tmp_path.iterdir()]


def test_a_network_that_sees_flow_is_refused(tmp_path):
    with pytest.raises(ValueError, match="flow as input"):
        export(SHIPPED / "proposals/seed0", to="onnx", out=tmp_path / "net.onnx")
