"""The flow of a sequence at several frame gaps."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from itertools import chain, islice
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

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
from lrtl.motion.half_precision import choose_precision, fill_store, start_compute
from lrtl.motion.parts import Part
from lrtl.motion.precision_check import LAST_BITS, Comparison, compare_flows, moving_frame
from lrtl.motion.repeats import refuse_repeats
from lrtl.motion.store import FlowStore
from lrtl.motion.workers import Workers, open_workers
from lrtl.motion.writing import write_behind
from lrtl.settings.excerpts import Excerpts
from lrtl.settings.methods import ESTIMATORS, IMPORTED
from lrtl.settings.stages import FlowConfig

if TYPE_CHECKING:
    from lrtl.machine.compute import Compute

type Pair = tuple[int, int]  # the frames from which and to which a flow leads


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
        positions: the file of `lrtl excerpts` that places them. The default is the choice `even`.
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
    network = replace(config, size=input_size)
    compute = start_compute(ESTIMATORS[config.estimator].precisions)
    compare = partial(compare_precisions, frames, source, network, size)
    chosen = choose_precision(config.precision, compute, compare)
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

    def build(precision: dict[str, Any], wanted: str) -> FlowStore:
        return FlowStore.build(out, count, size, made_by | precision, wanted)

    def fill(store: FlowStore) -> None:
        stated = compute and compute.in_precision(store.attributes["precision"])
        with open_workers(network, stated, threads) as workers:
            _fill(store, source, input_size, share.of(count), pairs, workers)

    store = fill_store(build, fill, chosen, config.precision, share)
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
) -> set[Pair]:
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
    wanted: set[Pair],
    workers: Workers,
) -> None:
    """Estimate the missing flow of some frames. Other threads store it meanwhile."""
    gaps, size = store.attributes["gaps"], (store.attributes["height"], store.attributes["width"])
    pairs = [
        (frame, frame + gap)
        for frame in sources
        for index, gap in enumerate(gaps)
        if (frame, frame + gap) in wanted and not store.is_done(index, frame)
    ]

    def write(pair: Pair, flow: np.ndarray) -> None:
        store.write(gaps.index(pair[1] - pair[0]), pair[0], reduce_flow(flow, size))

    flows = _estimate(frames, input_size, pairs, gaps, workers)
    bar = tqdm(total=len(pairs), desc=f"flow {frames.name}", unit="pair")
    write_behind(write, pairs, flows, workers.batch, bar)


def _estimate(
    frames: Sequence, size: tuple[int, int], pairs: list[Pair], gaps: list[int], workers: Workers
) -> Iterator[np.ndarray]:
    """Yield the flow of each pair. A frame is decoded ahead, encoded once, and kept briefly."""
    step = workers.batch if workers.threads == 1 else workers.threads * len(gaps)
    batches = _split(pairs, step)
    needed = dict.fromkeys(frame for some in batches for frame in sorted({*chain(*some)}))
    encodings: dict[int, Any] = {}

    def decode(frame: int) -> np.ndarray:
        return resize_frame(frames.frame(frame), size)

    def encode(estimator: Any, image: np.ndarray) -> Any:
        return estimator.encode(image)

    def estimate(estimator: Any, batch: list[Pair]) -> np.ndarray:
        return estimator.flow(*([encodings[t] for t in side] for side in zip(*batch, strict=True)))

    with ThreadPoolExecutor(1, "lrtl-decode") as decoder:
        images = decoder.map(decode, needed, buffersize=step + len(gaps))
        for some in batches:
            new = sorted({*chain(*some)} - encodings.keys())
            encodings.update(zip(new, workers.map(encode, islice(images, len(new))), strict=True))
            yield from chain.from_iterable(workers.map(estimate, _split(some, workers.batch)))
            for frame in [t for t in encodings if t < some[-1][0] - max(map(abs, gaps))]:
                del encodings[frame]


def compare_precisions(
    frames: Sequence, source: Sequence, config: FlowConfig, size: tuple[int, int], compute: Compute
) -> Comparison:
    """Compare float16 with float32 on a moving pair at the largest gap, in px of `size`."""
    gap = min(max(map(abs, config.gaps)), len(frames.frames) - 1)
    first = moving_frame(frames, gap)
    images = [resize_frame(source.frame(frame), config.size) for frame in (first, first + gap)]

    def estimate(precision: str, factor: float = 1) -> np.ndarray:
        estimator = ESTIMATORS[config.estimator](config, compute.in_precision(precision))
        (flow,) = estimator.flow(*([estimator.encode(image, factor)] for image in images))
        return reduce_flow(flow, size)

    return compare_flows(estimate("float16"), estimate("float32"), estimate("float32", LAST_BITS))


def _split(items: list, length: int) -> list[list]:
    return [items[start : start + length] for start in range(0, len(items), length)]
