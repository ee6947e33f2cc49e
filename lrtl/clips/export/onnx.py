"""`lrtl export --to onnx`: a trained segmenter for programs that have no torch."""

import contextlib
from io import StringIO
from pathlib import Path

import torch
from torch import Tensor, nn
from torch.export import Dim

from lrtl.files.yaml_files import load_yaml
from lrtl.inference.runs import CONFIG, UNREADABLE, WEIGHTS, folder_of, load_run
from lrtl.masks.shares import Foreground, find_shares, read_foreground

MULTIPLE = 32  # px, of the sides of its input: what every network takes


class Segmenter(nn.Module):
    """Frames to their soft foreground."""

    def __init__(self, model: nn.Module, combine: Foreground) -> None:
        super().__init__()
        self.model, self.combine = model, combine

    def forward(self, frames: Tensor) -> Tensor:
        """Map RGB frames (B, 3, H, W) in 0..255 to foregrounds (B, H, W), 0 to 1."""
        return self.combine(self.model(frames).softmax(1))


def _has_backbone(run: Path) -> bool:
    try:
        return bool(load_yaml(run / CONFIG)["network"]["backbone_weights"])
    except UNREADABLE:
        return False  # `load_run` says what is wrong


def write_onnx(run: Path, out: Path) -> None:
    """Write a run's segmenter, normalisation inside, for any number of frames of any size.

    Its input `frames` and output `foreground` are those of `Segmenter`; sides are multiples of 32,
    64 at least. The size that it was trained at is the property `input_size` of the file.

    Args:
        run: the folder of a run, or `weights.safetensors` in it.
        out: the file.

    Raises:
        ValueError: the run is not whole, or its network takes flow or has a pretrained backbone; or
            a package is missing.
    """
    folder = folder_of(run)
    if _has_backbone(folder):
        raise ValueError(
            f"{folder} is built on a pretrained backbone, which ONNX export does not support; "
            f"apply it with lrtl predict, or in Python with lrtl.load_network({str(folder)!r})"
        )
    model, network = load_run(folder / WEIGHTS)
    if "flow" in network.reads:
        raise ValueError(f"{folder} takes flow as input; export a network that takes frames")
    combine = read_foreground(find_shares(folder), network.components, folder / WEIGHTS)
    rows, columns = (MULTIPLE * Dim(name, min=2) for name in ("rows", "columns"))
    frames = torch.zeros(2, 3, 2 * MULTIPLE, 3 * MULTIPLE)
    try:
        with contextlib.redirect_stdout(StringIO()):  # it tells of every step
            program = torch.onnx.export(
                Segmenter(model, combine).eval(),
                (frames,),
                input_names=["frames"],
                output_names=["foreground"],
                dynamic_shapes={"frames": {0: Dim("count"), 2: rows, 3: columns}},
                dynamo=True,
            )
    except ImportError as error:
        raise ValueError(f"{error}; run pip install onnx onnxscript") from error
    assert program is not None  # it is for the older exporter alone
    for node in program.model.graph.all_nodes():
        node.metadata_props.clear()  # stack traces, with the paths of this installation
    program.model.metadata_props["input_size"] = "{} x {}".format(*network.input_size)
    program.save(out)
