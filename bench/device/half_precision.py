"""How far half precision moves flow, tracks and gradients, by CUDA's autocast rules on a CPU.

    python -m bench.device.half_precision DAVIS-data.zip SEQUENCE raft-small.pth DINOV2.safetensors

RAFT-small and DINOv2 have pretrained weights, and stand in for RAFT-large and DINO's ViT-B/8.
CoTracker2 and MaskFormer's head have random weights. Prints CSV: network, precision, figure, value.
"""

import sys
from pathlib import Path

import numpy as np
import torch
import torch.nn.functional as F

from bench.device.tracing import cuda_autocast
from bench.shared.cotracker import SEEN, small_model
from lrtl.datasets import davis
from lrtl.files.archive import Archive
from lrtl.losses import flow_loss
from lrtl.models.dino import load_dino
from lrtl.models.inputs import network_input
from lrtl.models.maskformer import MaskFormer
from lrtl.motion.estimators.raft import load_raft


class Backbone(torch.nn.Module):
    """DINOv2's frozen keys at every seventh pixel."""

    def __init__(self, weights):
        super().__init__()
        self.keys, self.channels = load_dino("dinov2_vits14", weights, stride=7), [384] * 4

    def forward(self, frames):
        return self.keys(frames, (5, 7, 9, 11))


@torch.no_grad()
def flow(frames, weights, precision):
    model, size = load_raft(True, weights), (240, 424)
    with cuda_autocast(None, precision):
        pair = (model.encode(network_input([frame], size, "area")) for frame in frames[:2])
        return model.flow(*pair, size, 20).float()


@torch.no_grad()
def tracks(frames, precision):
    model, video = small_model("cotracker2"), network_input(frames, SEEN, "area")[None].float()
    queries = torch.rand(1, 32, 3) * torch.tensor([0, SEEN[1] - 1, SEEN[0] - 1])
    with cuda_autocast(None, precision):
        return model(video=video, queries=queries, iters=6)[0] - queries[:, None, :, 1:]


def gradient(frames, motion, weights, precision):
    torch.manual_seed(0)
    model = MaskFormer(Backbone(weights), 4, "paper").eval()
    with cuda_autocast(None, precision):
        logits = model(network_input(frames[:1], (128, 224), "area").float())
    (0.03 * flow_loss(logits.float().softmax(1), motion)).backward()
    return torch.cat([p.grad.flatten() for p in model.parameters() if p.grad is not None])


def main(archive, sequence, raft, dinov2):
    source = Archive(Path(archive))
    frames = [source.image(x, "RGB") for x in source.frames(davis.FRAMES, sequence, (".jpg",))[:8]]
    exact = {}
    print("network,precision,figure,value")
    for precision in ("float32", "bfloat16", "float16"):
        found = {"flow": flow(frames, Path(raft), precision), "tracks": tracks(frames, precision)}
        motion = exact.get("flow", found["flow"])
        found["gradient"] = gradient(frames, motion, Path(dinov2), precision)
        for name, axis in (("flow", 1), ("tracks", 3)):
            lengths = (found[name] - exact.get(name, 0)).norm(dim=axis).numpy()
            figure = "error" if exact else "motion"
            print(f"{name},{precision},mean {figure} in px,{lengths.mean():.3g}")
            print(f"{name},{precision},99th percentile,{np.percentile(lengths, 99):.3g}")
        if exact:
            cosine = F.cosine_similarity(found["gradient"].double(), exact["gradient"].double(), 0)
            print(f"training,{precision},cosine of the gradient,{cosine:.4f}", flush=True)
        exact = exact or found


if __name__ == "__main__":
    main(*sys.argv[1:])
