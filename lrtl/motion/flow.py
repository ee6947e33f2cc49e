"""The flow of a sequence at several frame gaps."""

from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import Annotated, Any

import cv2
import numpy as np
from cyclopts import Parameter
from pydantic import PositiveInt
from tqdm import tqdm

import lrtl
from lrtl.datasets.layout import Sequence
from lrtl.files.images import resize_frame
from lrtl.files.sources import checked_sha256
from lrtl.motion.excerpts import describe, first_frames, stored_frames
from lrtl.motion.parts import Part
from lrtl.motion.repeats import refuse_repeats
from lrtl.motion.store import FlowStore
from lrtl.motion.workers import Workers, open_workers
from lrtl.settings.excerpts import Excerpts
from lrtl.settings.methods import ESTIMATORS, IMPORTED
from lrtl.settings.stages import FlowConfig


def estimate_flow(
    sequence: Path,
    out: Path,
    config: FlowConfig,
    part: str = "1/1",
    threads: Annotated[PositiveInt, Parameter(show=False)] = 1,
    *,
    folder: Path | None = None,
    excerpts: str | None = None,
    only_quads: bool = False,
    positions: Path | None = None,
    large_frames: Path | None = None,
) -> None:
    """Estimate the flow of every frame of a sequence at every gap into a Zarr store.

    Args:
        sequence: the prepared sequence.
        out: the flow store to write, `results/flow/{dataset}/{sequence}/{flow}.zarr`.
        config: estimator, stored size and gaps.
        part: INDEX/COUNT, to process only one of COUNT parts of the frames. The store then stays
            incomplete until a final call without this option.
        threads: the number of CPU cores to use.
        folder: for the estimator `imported_flow`, the folder that holds Flows_gap1 and the like.
        excerpts: COUNTxFRAMES, such as 3x0-1-5-6, to store only those frames of COUNT excerpts.
        only_quads: of the excerpts, store only the pairs of frames that quads of these gaps have.
        positions: the file of `lrtl excerpts` that places them. Without it, they lie as in 0.7.0.
        large_frames: for `--davis-frames 1080p`, the sequence that `lrtl prepare` writes with that.

    Raises:
        ValueError: a flow is not finite or out of range; the pair is named.
    """
    frames, share = Sequence.distinct(sequence), Part.parse(part)
    if config.estimator == IMPORTED["flow"]:
        return ESTIMATORS[config.estimator](refuse_repeats(frames), folder, out, config, share)
    count, size, gaps = len(frames.frames), tuple(config.size), list(config.gaps)
    starts = first_frames(frames, excerpts, positions)
    pairs = _wanted_pairs(count, gaps, excerpts, starts, only_quads)
    source = _frames_to_estimate(frames, config, large_frames)
    input_size = size if source is frames else source.size
    with open_workers(replace(config, size=input_size), threads) as workers:
        made_by = {
            "estimator": config.estimator,
            "weights_sha256": checked_sha256(config.weights),
            "updates": config.updates,
            "precision": config.precision,
            "gaps": gaps,
            "content": frames.content,
            "version": lrtl.__version__,
            "opencv_version": cv2.__version__,
        }
        made_by |= describe(excerpts, starts, positions) | frames.skipped
        if source is not frames:
            made_by |= {"davis_frames": config.davis_frames, "large_content": source.content}
        store = FlowStore.build(out, count, size, made_by)
        _fill(store, source, input_size, share.of(count), pairs, workers)
    if share.is_all:
        store.finish()


def reduce_flow(flow: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    """Resize flow (2, H, W) to (2, h, w) as the authors of LRTL and GWM do, in px of that size.

    Pixel (x, y) takes the vector at (floor(x W / w), floor(y H / h)), so boundaries stay sharp.
    """
    if flow.shape[1:] == size:
        return flow
    scales = size[1] / flow.shape[2], size[0] / flow.shape[1]
    planes = (cv2.resize(plane, size[::-1], interpolation=cv2.INTER_NEAREST) for plane in flow)
    return np.stack([plane * scale for plane, scale in zip(planes, scales, strict=True)])


def _frames_to_estimate(frames: Sequence, config: FlowConfig, folder: Path | None) -> Sequence:
    """Choose a sequence's own frames, or the 1080p frames of the same names in a folder."""
    if (config.davis_frames == "1080p") != (folder is not None):
        raise ValueError("pass both --davis-frames 1080p and --large-frames, or neither")
    if folder is None:
        return frames
    large = Sequence.open(folder)
    if large.name != frames.name or not {*frames.frames} <= {*large.frames}:
        remedy = "write it with `lrtl prepare --davis-frames 1080p` from the same archive"
        raise ValueError(f"{folder} does not have the frames of {frames.folder}; {remedy}")
    return replace(large, frames=frames.frames)


def _wanted_pairs(
    count: int, gaps: list[int], excerpts: str | None, starts: list[int] | None, only_quads: bool
) -> set[tuple[int, int]]:
    """List the pairs of frames whose flow a store holds."""
    if only_quads and excerpts and starts:
        pairs = Excerpts.parse(excerpts).pairs(gaps)
        return {(start + one, start + other) for start in starts for one, other in pairs}
    stored = {*stored_frames(count, excerpts, starts)}
    return {(frame, frame + gap) for frame in stored for gap in gaps if frame + gap in stored}


def _fill(
    store: FlowStore,
    frames: Sequence,
    input_size: tuple[int, int],
    sources: range,
    wanted: set[tuple[int, int]],
    workers: Workers,
) -> None:
    """Estimate the missing flow of some frames. Each frame is encoded once, and kept briefly."""
    gaps, size = store.attributes["gaps"], (store.attributes["height"], store.attributes["width"])
    pairs = [
        (frame, frame + gap)
        for frame in sources
        for index, gap in enumerate(gaps)
        if (frame, frame + gap) in wanted and not store.is_done(index, frame)
    ]
    encodings: dict[int, Any] = {}

    def encode(estimator: Any, frame: int) -> Any:
        return estimator.encode(resize_frame(frames.frame(frame), input_size))

    def estimate(estimator: Any, batch: list[tuple[int, int]]) -> np.ndarray:
        return estimator.flow(*([encodings[t] for t in side] for side in zip(*batch, strict=True)))

    step = workers.batch if workers.threads == 1 else workers.threads * len(gaps)
    with tqdm(total=len(pairs), desc=f"flow {frames.name}", unit="pair") as bar:
        for some in _split(pairs, step):
            new = sorted({*chain(*some)} - encodings.keys())
            encodings.update(zip(new, workers.map(encode, new), strict=True))
            flows = chain.from_iterable(workers.map(estimate, _split(some, workers.batch)))
            for (frame, other), flow in zip(some, flows, strict=True):
                store.write(gaps.index(other - frame), frame, reduce_flow(flow, size))
            for frame in [t for t in encodings if t < some[-1][0] - max(map(abs, gaps))]:
                del encodings[frame]
            bar.update(len(some))


def _split(items: list, length: int) -> list[list]:
    return [items[start : start + length] for start in range(0, len(items), length)]
