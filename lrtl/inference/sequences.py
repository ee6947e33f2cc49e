"""The workflow's driver: post-process a prepared sequence, from stored inputs."""

import json
import logging
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from typing import cast

import numpy as np
from pydantic import NonNegativeInt, PositiveInt
from tqdm import tqdm

from lrtl.datasets import layout
from lrtl.files.images import write_mask
from lrtl.files.on_demand import OnDemand
from lrtl.files.packed import Packed
from lrtl.files.whole import whole_folder
from lrtl.machine.threads import job_runner
from lrtl.masks.foreground import blocks, read_proposals, select_foreground
from lrtl.masks.regions import NEARBY_FRAMES
from lrtl.models.components import ComponentStore
from lrtl.models.feature_store import FeatureStore
from lrtl.models.fixed_camera_net import load_fixed_camera_net
from lrtl.motion.steps import steps_of
from lrtl.motion.store import FlowStore
from lrtl.postprocess.chain import Chain
from lrtl.postprocess.scene import SCENE_FILE, TRACKED_FILE, Scene
from lrtl.postprocess.step import Step
from lrtl.postprocess.window import Window
from lrtl.proposer.proposals import FlowProposer
from lrtl.settings.methods import PROPOSERS, network_entry
from lrtl.settings.stages import MergeConfig
from lrtl.settings.steps import flow_readers

logger = logging.getLogger(__name__)

WINDOW_FRAMES = 300  # frames output per window; each takes about 0.5 MB


def write_foreground(
    components: Path,
    sequence: Path,
    flow: Path | None = None,
    *,
    out: Path,
    config: MergeConfig,
    gap: PositiveInt = 1,
    count: NonNegativeInt = 0,
) -> None:
    """Select a sequence's foreground components, post-process them, and write a PNG per frame.

    All masks are empty if no frame has an affinity. `scene.json` and `tracked.npz` hold what
    `fixed_camera`, `field_of_view` and `tracking` found. No ground truth is read.

    Args:
        components: the sequence's component store.
        sequence: the prepared sequence.
        flow: the sequence's flow store, if the affinity or a step reads flow.
        out: the folder to write, `results/masks/{dataset}/{experiment}/seed{seed}/{sequence}`.
        config: how components are grouped, and the post-processing steps.
        gap: the frame gap of the flow that is used to separate motions.
        count: the number of individuals before a fixed camera, if it is known.

    Raises:
        ValueError: the settings need flow, and none is given.
    """
    if flow is None and (readers := flow_readers(config)):
        raise ValueError(f"flow is needed by {' and '.join(readers)}; pass --flow")
    if (small := config.fixed_camera_weights) and not load_fixed_camera_net(small):
        config = replace(config, fixed_camera_weights=None)
    store, video = ComponentStore.open(components), layout.Sequence.distinct(sequence)
    whole = read_window(store, video, FlowStore.open(flow) if flow else None, gap, config)
    chain, scene, tracked = Chain(config, FlowProposer(), count=count), Scene(), Packed()
    with job_runner() as runner, whole_folder(out) as folder:
        bar = tqdm(total=len(video.frames), desc=f"masks {video.name}")
        for window in split_window(whole, config, chain.steps.values()):
            masks = chain.postprocess(window, runner)
            names = video.frames[window.start :][window.context : len(window) - window.lookahead]
            for name, mask in zip(names, masks.frames, strict=True):
                write_mask(folder / f"{name}.png", mask.soft > 0.5)
                scene.add(mask)
                if mask.tracked is not None:
                    tracked.append(mask.tracked)
                bar.update()
            del window, masks  # frees them before the next window is read
        bar.close()
        layout.copy_to_repeats(folder, video)
        if tracked:
            np.savez(folder / TRACKED_FILE, *tracked.files)
        if config.fixed_camera == "detect" or config.field_of_view == "detect" or tracked:
            (folder / SCENE_FILE).write_text(json.dumps(scene.summary()) + "\n", "utf-8")
            logger.info("%s: %s", video.name, scene.summary())


def read_window(
    store: ComponentStore,
    video: layout.Sequence,
    flow: FlowStore | None,
    gap: int,
    config: MergeConfig,
) -> Window:
    """Choose the foreground, and build a window of the whole sequence for `split_window`.

    Cropping the window reads its probabilities. Frames and flow are read when a step needs them.

    Raises:
        ValueError: the components or the features belong to other frames.
    """
    if store.attributes["names"] != list(video.frames):
        remedy = "delete the store and run its rule again"
        raise ValueError(f"{store.path} is not of the frames of {video.name}; {remedy}")
    if config.features:
        FeatureStore.open(config.features).check(video)
    count, size = len(video.frames), tuple(store.attributes["size"])
    foreground = select_foreground(store, video, flow, gap, config)
    from_flow = "flow" in network_entry(store.attributes.get("network")).reads
    is_blended = config.proposed and config.affinity in PROPOSERS and not from_flow

    def proposals(frames: range) -> np.ndarray:
        return np.concatenate([read_proposals(config, some, size) for some in blocks(frames)])

    window = Window(
        frames=OnDemand(video.frame, range(count)),
        foreground=cast(np.ndarray, Unread(lambda frames: foreground(frames).numpy(), count)),
        forward=(),
        backward=(),
        from_flow=from_flow,
        proposals=cast(np.ndarray, Unread(proposals, count)) if is_blended else None,
    )
    if flow is None:
        return window
    steps = cache(lambda: steps_of(flow, 2 * config.steady, size))
    return replace(
        window,
        forward=OnDemand(lambda t: steps()[0].read(t)[0].numpy(), range(count - 1)),
        backward=OnDemand(lambda t: steps()[1].read(t)[0].numpy(), range(count - 1)),
    )


def split_window(
    whole: Window, config: MergeConfig, steps: Iterable[Step] = ()
) -> Iterator[Window]:
    """Read a sequence in overlapping windows, so that memory does not grow with its length.

    If there are several windows, the `steps` survey the whole sequence first.
    """
    count, lookahead = len(whole), max(NEARBY_FRAMES, config.steady)
    if count > WINDOW_FRAMES + lookahead:
        for step in steps:
            whole = step.survey(whole)
    for start in range(0, max(count - lookahead, 1), WINDOW_FRAMES):
        first, end = max(start - config.steady, 0), min(start + WINDOW_FRAMES + lookahead, count)
        ahead = lookahead if end < count else 0
        yield replace(whole.crop(first, end), context=start - first, lookahead=ahead)


@dataclass(frozen=True)
class Unread:
    """An array of `length` frames, whose values are read at each access."""

    read: Callable[[range], np.ndarray]
    length: int

    def __len__(self) -> int:
        return self.length

    def __getitem__(self, index: int | slice) -> np.ndarray:
        frames = range(self.length)[index]
        return self.read(frames) if isinstance(frames, range) else self[frames : frames + 1][0]
