"""What several files of tests share."""

from dataclasses import replace

import numpy as np
import torch
import torch.nn.functional as F

from lrtl.fixed_camera.step import FixedCamera
from lrtl.fixed_camera.stretches import find_stretches
from lrtl.motion.points import NO_POINTS
from lrtl.objects.linking import ObjectLinker
from lrtl.postprocess.boundaries import BilinearBoundaries
from lrtl.postprocess.probe import KEY_STRIDE, Patches, refine_by_probe
from lrtl.postprocess.window import SERIAL, Mask, Window
from lrtl.settings.stages import ObjectsConfig
from tests.conftest import merge_config


def subtracted(frames, moving=None, length=None, arenas=False, **merge):
    """Masks of the step, given windows of some length; None if the camera never stands."""
    step, found = subtraction(arenas, **merge), []
    moving = np.zeros(frames.shape[:3]) if moving is None else moving
    whole = no_motion(frames)
    if length:
        whole = replace(whole, numbers=range(len(frames)), stretches=find_stretches(frames))
    for t in range(0, len(frames), length := length or len(frames)):
        found += step(
            replace(whole.crop(t, t + length), masks=map(Mask, moving[t : t + length])), SERIAL
        ).masks
    return np.stack([one.soft > 0.5 for one in found]) if found[0].fixed_camera else None


class BackgroundOnly(FixedCamera):
    """Keep plain scenes from the arena detector."""

    def survey(self, whole):
        return replace(super().survey(replace(whole, from_flow=False)), from_flow=whole.from_flow)


def subtraction(arenas=False, count=0, **merge):
    config = merge_config(fixed_camera="detect", **merge)
    step = FixedCamera if arenas else BackgroundOnly
    return step(config, no_motion, BilinearBoundaries(config), count)


def no_motion(frames, *_):
    flows = np.zeros((len(frames) - 1, 2, 16, 32), np.float32)
    return Window(frames, np.zeros((len(frames), 16, 32), np.float32), flows, flows)


def linker_of(masks, frames=None, count=0):
    linker = ObjectLinker(ObjectsConfig(0.002, 10, 0.1, 8, "components", count))
    for t, mask in enumerate(masks):
        linker.add(mask, NO_POINTS, fixed_camera=True, frame=None if frames is None else frames[t])
    return linker


def linked(masks, frames=None, count=0):
    return np.asarray(linker_of(masks, frames, count).objects())


GROUND, BODY, LEGS, SMOKE, STATUE = range(5)
ATTENTION = torch.tensor([0.0, 3.0, 3.0, -1.0, 6.0])  # of each, logits


def refined(kinds, masks, flows=None, objects=None, lasting=False):
    """The masks (F, h, w) bool of a scene in which each kind has a key of its own, with noise."""
    noise = torch.randn(*kinds.shape, 48, generator=torch.Generator().manual_seed(0))
    noise = noise[:1] if lasting else noise
    keys = F.normalize(F.one_hot(kinds, 48) + 0.03 * noise, dim=3).half()
    patches = {t: Patches(keys[t], ATTENTION[kinds[t]]) for t in range(0, len(kinds), KEY_STRIDE)}
    if objects is not None:
        patches = {t: one._replace(objectness=10.0 * objects[t] - 5) for t, one in patches.items()}
    flow = [np.zeros((2, *kinds.shape[1:]), np.float32)] * (len(kinds) - 1)
    soft = refine_by_probe(masks.float().numpy(), patches, *flows or (flow, flow)).soft
    assert soft.min() >= 0 and soft.max() <= 1
    return torch.from_numpy(soft > 0.5)
