"""Tell whether the bundled LRTL network knows the things that move in a shot.

Brief fine-tuning can leave an unknown object in a component of the background. A network for such a
shot is trained from scratch.
"""

import logging
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np

from lrtl.clips.excerpts import FINE_TUNING_FRAMES, Choice, choose_excerpts
from lrtl.clips.qualities import Options
from lrtl.clips.training_free import find_weights
from lrtl.datasets.clips import Shot
from lrtl.machine.device import without_opening_gpu
from lrtl.masks.pixels import reduce
from lrtl.media.repeats import mark_repeats
from lrtl.media.spans import spread_over
from lrtl.postprocess.probe import Probe
from lrtl.postprocess.window import SERIAL
from lrtl.proposer.proposals import FlowProposer
from lrtl.settings.methods import REFINEMENTS
from lrtl.settings.pretrained import PRETRAINED_WEIGHTS
from lrtl.settings.stages import MergeConfig

FRAMES = 3  # frames checked per excerpt
AREA = 360 * 640  # pixels to which larger frames are reduced
MAX_SHOTS = 8  # shots checked per call
MIN_RECOGNISED = 0.45  # most people, animals and cars have 0.7 or more; boxes and cells 0.1 to 0.4

logger = logging.getLogger(__name__)


def choose_start(shots: list[Shot], work: Path, options: Options) -> Options:
    """Return options that train from scratch, if a shot is unfamiliar to the bundled network."""
    if not options.fine_tuning:
        return options
    backbone = find_weights(REFINEMENTS["probe"], work.parent, options.mirror)
    merge, choice = MergeConfig(**options.settings["merge"]), Choice.of(work, options.user_config)
    with without_opening_gpu():  # the GPUs are for the workflow's jobs
        probe = Probe(replace(merge, refinement_weights=backbone, prior_weights=PRETRAINED_WEIGHTS))
        for shot in (shots[index] for index in spread_over(len(shots), MAX_SHOTS)):
            excerpt = choose_excerpts([shot], FINE_TUNING_FRAMES, choice)[0]
            if recognised(excerpt, probe, choice.keeps_repeats) < MIN_RECOGNISED:
                logger.info(f"Training from scratch, because {shot.name} has unfamiliar objects")
                return replace(options, from_scratch=True)
    return options


def recognised(excerpt: Shot, probe: Probe, keeps_repeats: bool = True) -> float:
    """Return the fraction of an excerpt's motion masks that the network takes for objects."""
    frames = [reduce(one, AREA) for one in excerpt.pictures()]
    if not keeps_repeats:
        marked = mark_repeats(frames, lambda frame: frame, excerpt.rate)
        frames = [frame for frame, is_repeat in marked if not is_repeat]
    proposer, known, moving = FlowProposer(), 1, 1
    for t in spread_over(len(frames), FRAMES):
        mask = proposer.at(SERIAL, frames, t) > 0.5
        logits = cv2.resize(probe.encode(t, frames[t]).objectness.numpy(), mask.shape[::-1])
        known, moving = known + np.sum(logits[mask] > 0), moving + np.sum(mask)
    return float(known / moving)
