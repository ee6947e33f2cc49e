"""Segment a shot window by window without training, and keep each window on disk."""

import logging
import os
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

import numpy as np
from tqdm import tqdm

import lrtl
from lrtl.clips.folder import STREAMING, UNFINISHED
from lrtl.clips.motion_sheet import MotionSheet
from lrtl.clips.provenance import provenance
from lrtl.clips.qualities import Options
from lrtl.clips.results import Results, View
from lrtl.clips.segmentation import Segmentation
from lrtl.datasets.clips import Shot
from lrtl.files.journal import Journal, decode, encode
from lrtl.fixed_camera.choice import Candidates
from lrtl.inference.streaming import FrameResult, StreamingSegmenter
from lrtl.inference.survey import Survey
from lrtl.machine.clock import Clock
from lrtl.machine.cores import CHOSEN_DEVICE
from lrtl.machine.packages import TRANSFORMERS, optional
from lrtl.machine.runner import open_no_threads, open_threads
from lrtl.media.decoding import name_frames
from lrtl.media.repeats import describe_repeats
from lrtl.objects.linking import ObjectLinker
from lrtl.postprocess.chain import Chain
from lrtl.postprocess.scene import BY_NETWORK, Scene
from lrtl.settings.methods import (
    ESTIMATORS,
    IMPORTED,
    OUTLINES,
    REFINEMENTS,
    TRACKING,
    WEIGHTS,
    Method,
)
from lrtl.settings.pretrained import PRETRAINED_WEIGHTS, is_allowed
from lrtl.settings.stages import FlowConfig, MergeConfig, ObjectsConfig
from lrtl.settings.steps import looks_again
from lrtl.settings.types import require

if TYPE_CHECKING:
    from lrtl.inference.applied import NetworkChain

Pictures = Callable[[Shot, Iterable[int]], Iterator[np.ndarray]]  # by their numbers in the clip

STATE_FORMAT = 10  # of unfinished work; a call with another format starts the shot again
FIRST_ESTIMATE = 24  # frames between two updates of the progress bar
MIN_FIXED = 0.8  # fraction of a shot with a background model, from which its frames are reduced

logger = logging.getLogger(__name__)


class TrainingFree:
    """The networks of a training-free quality or of `lrtl predict`, loaded once for a call.

    Args:
        options: of the call.
        work: the `pipeline` folder of the output, for unfinished work. Earlier releases kept their
            weights there.
        clock: counts the CPU time of the stages.
        keep_soft: whether results have probabilities.
        stack: keeps the device open, from the first shot that needs one.
    """

    def __init__(
        self, options: Options, work: Path, clock: Clock, keep_soft: bool, stack: ExitStack
    ) -> None:
        self.options, self.work, self.clock, self.keep_soft = options, work, clock, keep_soft
        self.stack, self.device = stack, ""
        if options.network or os.environ.get(CHOSEN_DEVICE, "cpu") != "cpu":
            self._open_device()  # a device that does not work stops the whole call
        self.objects = ObjectsConfig(**options.settings["objects"])
        if options.network and "objects.smallest" not in options.chosen:
            self.objects = replace(self.objects, smallest=0.0)
        flow, merge = (
            FlowConfig(**options.settings["flow"]),
            MergeConfig(**options.settings["merge"]),
        )
        expected = "an estimator, because only the workflow imports flow"
        require(flow.estimator != IMPORTED["flow"], "flow.estimator", flow.estimator, expected)
        if OUTLINES[merge.outlines].weights:  # fail before a large download
            optional("transformers", TRANSFORMERS.install)
        if TRACKING[merge.tracking].weights:
            from lrtl.models.sam2 import INSTALL

            optional("transformers", INSTALL)
        weights = partial(find_weights, work=work, mirror=options.mirror)
        flow = replace(flow, weights=weights(ESTIMATORS[flow.estimator]))
        merge = replace(
            merge,
            refinement_weights=weights(REFINEMENTS[merge.refinement]),
            outline_weights=weights(OUTLINES[merge.outlines]),
            tracking_weights=weights(TRACKING[merge.tracking]),
        )
        if is_allowed(options.user_config):
            merge = replace(merge, prior_weights=PRETRAINED_WEIGHTS)
        if options.network and (small := options.network.fixed_camera):
            merge = replace(merge, fixed_camera="detect", fixed_camera_weights=small)
        self.candidates = Candidates.of(merge, self.objects.count, bool(options.network))
        chain = Chain
        if options.network:
            from lrtl.inference.applied import NetworkChain

            chain = partial(NetworkChain, flow)
        self.segmenter = StreamingSegmenter(flow, merge, self.objects.gap, chain)
        has_networks = OUTLINES[merge.outlines].weights or TRACKING[merge.tracking].weights
        self.may_reduce = merge.fixed_camera == "detect" and not (
            has_networks or looks_again(merge)
        )

    def _open_device(self) -> None:
        """Choose the device of the networks, which imports torch."""
        from lrtl.machine.device import using_device

        self.device = self.device or self.stack.enter_context(using_device()).type

    def segment(
        self, shot: Shot, survey: Survey, pictures: Pictures, title: str | None = None
    ) -> Segmentation:
        """Segment a shot and link its objects, from the last window that any call has finished.

        Args:
            shot, survey: the shot and its survey.
            pictures: reads whole frames (H, W, 3) uint8.
            title: of the progress bar; without one there is no bar.
        """
        if survey.repeats:
            logger.info(f"{shot.name}: {describe_repeats(len(survey.repeats), shot.length)}")
        survey = self._choose_methods(shot, survey, pictures)
        area = shot.height * shot.width
        # Frames that are much larger than a background model would add only cost.
        needed = max((one.area for one in survey.stretches), default=area)
        if self.may_reduce and area > 2 * needed and survey.fixed_fraction >= MIN_FIXED:
            area = needed
        view = View(shot, area, self.options.ignored)
        journal = Journal(self.work / UNFINISHED / f"{shot.name}.masks")
        try:
            results = Results(journal, view, survey.active)
            linker = ObjectLinker(self.objects, bool(self.options.network), journal, shot.rate)
            linked = _Linked(results, survey, linker, self.keep_soft)
            self._finish(shot, survey, pictures, linked, title)
            ids = self.clock.timed("objects", linker.ids)()
        except BaseException:
            journal.close()
            raise
        if pauses := [t for t, frames in survey.pauses.items() if frames >= linker.long_pause]:
            logger.info(
                f"{shot.name}: the recording pauses before "
                f"{name_frames(linked.numbers[t] for t in pauses)}. "
                "Only objects that rest through a pause keep their ids."
            )
        scene = linked.scene.summary() | linker.findings()
        if network := self.options.network:
            scene |= {BY_NETWORK: True} | provenance(network.run, Path(shot.clip))
        return Segmentation(
            masks := results.masks(),
            results.objects(ids, masks),
            linker.stability.value,
            partial(linked.sheet.write, shot),
            results.soft() if self.keep_soft else None,
            results.masks("unrefined") if self.segmenter.merge.refinement != "none" else (),
            scene=scene,
            uncertain=lambda names: linker.uncertain([names[t] for t in survey.active]),
            journal=journal,
            repeats=None if self.options.keeps_repeats else survey.repeats,
        )

    def _choose_methods(self, shot: Shot, survey: Survey, pictures: Pictures) -> Survey:
        """Give each stretch of a survey its method."""
        size, numbers = shot.picture_size, shot.numbers
        view = View(shot, size[0] * size[1], self.options.ignored)

        def read(indices: list[int]) -> Iterator[np.ndarray]:
            return map(view.prepare, pictures(shot, (numbers[index] for index in indices)))

        choose, stretches = self.clock.timed("background", self.candidates.choose), []
        for one in survey.stretches:
            active = survey.active[slice(*survey.active.searchsorted(one[:2]))]
            stretches.append(choose(one, size, active, read))
        return survey._replace(stretches=stretches)

    def _finish(
        self, shot: Shot, survey: Survey, pictures: Pictures, linked: _Linked, title: str | None
    ) -> None:
        """Segment the windows that the journal lacks, and commit each with the state after it."""
        journal, view, numbers = linked.results.journal, linked.results.view, linked.numbers
        opener = open_threads if self.options.cores > 1 else open_no_threads
        device = "cpu"
        if self.segmenter.needs_networks(survey):
            from lrtl.machine.threads import open_pool

            self._open_device()
            opener, device = open_pool, self.device
        about = [STATE_FORMAT, lrtl.__version__, device, self.options.flat_settings]
        about = decode(encode([*about, replace(shot, clip="").to_json()]))
        state, earlier = journal.get("state"), journal.get("about")
        if state and earlier != about:
            logger.info(f"{shot.name}: starting again, because {_difference(earlier, about)}")
            state = None
        if state:
            linked.restore(state["linked"])
            logger.info(
                f"{shot.name}: continuing after {linked.scene.count} of {shot.length} frames"
            )
        else:
            journal.clear()
            journal.put("about", 0, about)

        def read(indices: np.ndarray) -> Iterator[np.ndarray]:
            return map(view.prepare, pictures(shot, (numbers[index] for index in indices)))

        if self.options.network:
            if linked.scene.count == shot.length:  # only the writing was interrupted
                return
            indices, chain = np.arange(shot.length), cast("NetworkChain", self.segmenter.chain)
            chain.network = self.options.network.for_frames(lambda: read(indices), shot.length)

        def link(one: FrameResult) -> tuple[FrameResult, int]:
            before = linked.scene.count
            linked.add(one)
            return one, linked.scene.count - before

        done, cores = linked.scene.count, self.options.cores
        # The first frame of a window waits for all others, so it gives no estimate of the time.
        pace = {"initial": done, "miniters": min(FIRST_ESTIMATE, shot.length), "smoothing": 0}
        bar = tqdm(None, title, shot.length, disable=not title, unit=" frames", **pace)
        with bar, opener(cores, self.clock) as runner, opener(1, self.clock) as single:
            linking = single if cores > 1 else runner  # one thread, so frames stay in order
            size, begun = 3 * shot.height * shot.width, state and state["segmenter"]
            for window in self.segmenter.segment(survey, read, size, runner, begun):
                for one, count in linking.map("objects", link, window):
                    if shot.length > 1:
                        linked.sheet.add(one)
                    bar.update(count)
                journal.put(
                    "state", 0, {"segmenter": self.segmenter.state(), "linked": linked.state()}
                )
                journal.commit()


class _Linked:
    """The frames of a shot so far: their tracklets, findings and pictures for the motion sheet."""

    def __init__(
        self, results: Results, survey: Survey, linker: ObjectLinker, keep_soft: bool
    ) -> None:
        self.results, self.keep_soft, self.numbers = results, keep_soft, results.view.shot.numbers
        self.linker, self.scene = linker, Scene()
        self.pauses, self.cuts = survey.pauses, {*survey.cuts}
        self.sheet = MotionSheet(results.active)

    def add(self, one: FrameResult) -> None:
        """Link and store an active frame, which also stands for the idle frames after it."""
        view, active, linker = self.results.view, self.results.active, self.linker
        mask, unrefined = view.visible(one.mask), view.visible(one.unrefined)
        by_position = mask.fixed_camera or mask.only_specks
        findings = {"tracked": mask.tracked, "fixed_camera": by_position, "frame": one.frame}
        if mask.is_photo:
            linker.add_photo(mask.soft > 0.5)
        else:
            linker.add(mask.soft > 0.5, one.points, **findings)
        soft = mask.soft if self.keep_soft else None
        self.results.put(one.index, unrefined, soft)
        following = int(active[linker.count]) if linker.count < len(active) else len(self.numbers)
        self.scene.add(mask)
        self.scene.repeat(idle := following - one.index - 1)
        linker.wait(0, idle)
        if following in self.cuts:
            linker.cut()
        elif following < len(self.numbers):
            step = self.numbers[following] - self.numbers[following - 1]
            paused = sum(self.pauses.get(t + 1, 0) for t in range(one.index, following))
            linker.wait(max(step // view.shot.every - 1, paused))

    def state(self) -> list[Any]:
        return [self.linker.state(), vars(self.scene), self.sheet.state()]

    def restore(self, state: list[Any]) -> None:
        self.linker.restore(state[0])
        vars(self.scene).update(state[1])
        self.sheet.restore(state[2])


def _difference(earlier: list[Any], about: list[Any]) -> str:
    """Say why unfinished work cannot be continued, given its description and that of this call."""
    if earlier[:2] != about[:2]:
        return "another version of lrtl began it"
    (device_then, settings_then, shot_then), (device_now, settings, shot) = earlier[2:], about[2:]
    if shot_then["content"] != shot["content"]:
        return "the clip has grown or changed since the interruption"
    if device_then != device_now:
        return f"it was begun on the device {device_then}"
    if changed := [key for key, value in settings.items() if settings_then.get(key) != value]:
        return f"these settings have changed: {', '.join(changed)}"
    return "other frames are selected"


def find_weights(method: Method, work: Path, mirror: str | None) -> Path | None:
    """Find the pretrained weights of a method: in the output folder, else in the user's cache."""
    if not (name := method.weights):
        return None
    for path in (work / STREAMING / name, *work.glob(f"*/resources/weights/{name}")):
        if path.is_file():
            return path
    from lrtl.files.cache import cached_weights  # slow to import, and the default needs none

    return cached_weights(name, WEIGHTS[name], mirror)
