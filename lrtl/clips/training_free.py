"""The qualities that train nothing: segment a shot while its frames are read."""

from collections.abc import Iterable
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np

from lrtl.clips.folder import STREAMING
from lrtl.clips.qualities import Options
from lrtl.clips.segmentation import Segmentation
from lrtl.datasets.clips import Shot
from lrtl.figures.sheets import SHEET_FRAMES, spaced, write_sheet
from lrtl.figures.trails import draw_tracks, track_legend
from lrtl.figures.wheel import colour_flows
from lrtl.files.packed import Packed
from lrtl.inference.streaming import FrameResult, StreamingSegmenter
from lrtl.machine.clock import Clock
from lrtl.machine.packages import optional
from lrtl.models.backbones import TRANSFORMERS
from lrtl.models.sam2 import INSTALL
from lrtl.postprocess.linking import ObjectLinker
from lrtl.postprocess.scene import Scene
from lrtl.settings.methods import ESTIMATORS, OUTLINES, REFINEMENTS, TRACKING, WEIGHTS, Method
from lrtl.settings.stages import FlowConfig, MergeConfig, ObjectsConfig


class TrainingFree:
    """The networks of a training-free quality, loaded once for all shots of a call.

    Args:
        options: of the call.
        work: the `pipeline` folder of the output, in which earlier releases kept their weights.
        clock: counts the CPU time of the stages.
        keep_soft: whether results have probabilities.
    """

    def __init__(self, options: Options, work: Path, clock: Clock, keep_soft: bool) -> None:
        self.cores, self.clock, self.keep_soft = options.cores, clock, keep_soft
        self.objects = ObjectsConfig(**options.settings["objects"])
        flow, merge = (
            FlowConfig(**options.settings["flow"]),
            MergeConfig(**options.settings["merge"]),
        )
        if OUTLINES[merge.outlines].weights:  # fail before a large download
            optional("transformers", TRANSFORMERS)
        if TRACKING[merge.tracking].weights:
            optional("transformers", INSTALL)
        weights = partial(_weights, work=work, mirror=options.mirror)
        flow = replace(flow, weights=weights(ESTIMATORS[flow.estimator]))
        merge = replace(
            merge,
            still=merge.still if "merge.still" in options.chosen else 0.0,  # needs a whole shot
            refinement_weights=weights(REFINEMENTS[merge.refinement]),
            outline_weights=weights(OUTLINES[merge.outlines]),
            tracking_weights=weights(TRACKING[merge.tracking]),
        )
        self.segmenter = StreamingSegmenter(flow, merge, self.objects.gap)

    def segment(self, shot: Shot, frames: Iterable[np.ndarray]) -> Segmentation:
        """Segment the frames (H, W, 3) uint8 of a shot, and link its objects."""
        linker, masks, unrefined, soft = ObjectLinker(self.objects), Packed(), Packed(), Packed()
        scene = Scene()

        def link(mask: np.ndarray, one: FrameResult) -> None:
            scene.add(one.mask)
            linker.add(
                mask, one.points, tracked=one.mask.tracked, fixed_camera=one.mask.fixed_camera
            )

        chosen, samples = spaced(shot.length, SHEET_FRAMES), {}
        for t, one in enumerate(self.segmenter.segment(frames, self.cores, self.clock, shot.bars)):
            self.clock.timed("objects", link)(mask := one.mask.soft > 0.5, one)
            masks.append(np.packbits(mask, axis=1))
            if one.unrefined is not None:
                unrefined.append(np.packbits(one.unrefined, axis=1))
            if self.keep_soft:
                soft.append(np.ceil(255 * one.mask.soft.clip(0, 1) - 0.5).astype(np.uint8))
            if t in chosen:
                samples[t] = one

        def unpack(bits: np.ndarray) -> np.ndarray:
            return np.unpackbits(bits, axis=1, count=shot.width).view(bool)

        return Segmentation(
            masks.through(unpack),
            linker.objects(),
            linker.stability.value,
            partial(_write_motion_sheet, shot, samples),
            soft if self.keep_soft else None,
            unrefined.through(unpack),
            scene=scene.summary(),
        )


def _weights(method: Method, work: Path, mirror: str | None) -> Path | None:
    """Find the pretrained weights of a method: in the output folder, else in the user's cache."""
    if not (name := method.weights):
        return None
    for path in (work / STREAMING / name, *work.glob(f"*/resources/weights/{name}")):
        if path.is_file():
            return path
    from lrtl.files.cache import cached_weights  # slow to import, and the default needs none

    return cached_weights(name, WEIGHTS[name], mirror)


def _write_motion_sheet(shot: Shot, samples: dict[int, FrameResult], path: Path) -> None:
    """Write a sheet of some frames, their flow, and where their points were before."""
    shown, names = samples.values(), shot.names()
    flows, wheel = colour_flows({"flow": [one.flows[0] for one in shown]})
    trails, reach = [], max(len(one.points[1]) for one in shown) - 1
    for one in shown:
        positions, visible = (part[::-1] for part in one.points)  # the latest last
        tracks = positions, visible, np.arange(1 - len(visible), 1)
        trails.append(draw_tracks(one.frame, tracks, one.frame.shape[:2], reach))
    rows = {"frame": [one.frame for one in shown], **flows, "tracks": trails}
    legend = wheel + track_legend(reach, ahead=False)
    write_sheet(shot.name, [names[t] for t in samples], rows, legend, path, shot.aspect, False)
