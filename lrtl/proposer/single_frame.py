"""Run the bundled proposer on one frame, with only the flow that this frame needs."""

from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from lrtl.files.images import resize_frame, with_aspect
from lrtl.files.on_demand import OnDemand
from lrtl.models.inputs import input_size
from lrtl.motion.neighbours import MAX_REPEATS, MIN_MOTION, summarise_step
from lrtl.postprocess.window import Runner
from lrtl.proposer.gaps_input import DETAIL
from lrtl.proposer.inference import REACH, Side, gather_motion, propose_by_gaps
from lrtl.proposer.proposals import FLOW_MULTIPLE, FlowProposer
from lrtl.settings.methods import ESTIMATORS


def propose_at(
    proposer: FlowProposer, runner: Runner, frames: Sequence[np.ndarray], t: int
) -> np.ndarray:
    """Predict the foreground probabilities (h, w) of one of some frames (H, W, 3) of one scene."""
    (model, network), frame = proposer.proposer, frames[t]
    small = input_size(network, frame.shape[:2])
    flow = replace(
        proposer.flow, size=with_aspect(proposer.flow.size, frame.shape[:2], FLOW_MULTIPLE)
    )
    method = ESTIMATORS[flow.estimator]

    def picture(index: int) -> np.ndarray:
        return resize_frame(frames[index], (DETAIL * small[0], DETAIL * small[1]))

    def estimate(indices: list[int]) -> np.ndarray:
        estimator = method(flow)
        own, *others = (estimator.encode(resize_frame(frames[n], flow.size)) for n in (t, *indices))
        return estimator.flow([own] * len(others), others)

    ways = range(t + 1, min(t + REACH + 1, len(frames))), range(t - 1, max(t - REACH - 1, -1), -1)
    ways = [_without_repeats(frame, frames, way) for way in ways]
    nearest = [way[0] for way in ways if way]
    flows = iter((runner.on_device(estimate) if method.weights else estimate)(nearest or [t]))

    def side(way: range) -> Side:
        if not way:
            return Side([], [])
        step = summarise_step(one := next(flows), -one, small)._replace(same_scene=True)
        return Side([step] * len(way), OnDemand(picture, way))

    seen = gather_motion(frame, picture(t), (side(ways[0]), side(ways[1])))
    return runner.on_device(propose_by_gaps)(model, seen)


def _without_repeats(frame: np.ndarray, frames: Sequence[np.ndarray], way: range) -> range:
    """Drop those first neighbours of a frame that are copies of it."""
    changes = [cv2.norm(frame[::4], frames[n][::4], cv2.NORM_L2) for n in way[:MAX_REPEATS]]
    copies = (n for n, change in enumerate(changes) if change >= MIN_MOTION * max(changes) / 2)
    return way[next(copies, 0) :]
