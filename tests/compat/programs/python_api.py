"""Call the functions of the package `lrtl`."""

from pathlib import Path

import numpy as np
import torch

import lrtl

RUN = "first/results/runs/demo/lrtl/seed0"


def clip():
    """Draw eight frames in which a red square of 32 pixels moves 4 pixels to the right."""
    noise = np.random.RandomState(0).randint(0, 120, (2, 12, 20, 3)).astype(np.uint8)
    back, front = noise.repeat(8, 1).repeat(8, 2) + np.uint8([[[[0, 40, 130]]], [[[130, 0, 0]]]])
    frames = np.stack([back] * 8)
    for t, frame in enumerate(frames):
        frame[30:62, 20 + 4 * t :][:, :32] = front[:32, :32]
    return frames


def segment():
    """Look only well inside and outside of the square, because boundaries change with a release."""
    found = lrtl.segment(clip(), cores=1)
    masks, objects = np.asarray(found.masks), np.asarray(found.objects)
    at = slice(1, 7), [46, 46, 8, 88], [50, 140, 50, 50]
    return {"shape": masks.shape, "masks": masks[at], "objects": objects[at]}


def predict():
    Path(RUN, "foreground.csv").write_text(
        "component,sequences,share\n0,1,1\n1,1,1\n2,1,0\n3,1,0\n"
    )
    masks = lrtl.predict(RUN, clip()[:2])
    return {"shape": masks.shape, "areas": masks.mean((1, 2))}


def load_network():
    # Flat areas would give ties in max pooling, which processors break differently.
    noise = np.random.RandomState(0).uniform(0, 255, (1, 3, 32, 32))
    frames = torch.tensor(noise).float().requires_grad_()
    logits = lrtl.load_network(RUN)(frames)
    logits.square().mean().backward()
    return {"logits": logits.detach()[..., ::8, ::8], "gradient": frames.grad[..., ::8, ::8]}


def training_batches():
    Path("Snakefile").write_text("from lrtl.workflow import SNAKEFILE\ninclude: SNAKEFILE\n")
    batch = lrtl.training_batches("demo")[3]
    shapes = {f"shape of {name}": tensor.shape for name, tensor in batch.items()}
    return shapes | {name: tensor.double().abs().mean() for name, tensor in batch.items()}


CASES = {f"lrtl.{f.__name__}": f for f in (segment, predict, load_network, training_batches)}
