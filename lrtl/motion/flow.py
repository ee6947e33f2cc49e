"""The flow of a sequence at several frame gaps."""

from pathlib import Path

from tqdm import tqdm

import lrtl
from lrtl.datasets.layout import Sequence
from lrtl.files.images import resize_frame
from lrtl.files.sources import checked_sha256
from lrtl.motion.parts import Part
from lrtl.motion.store import FlowStore
from lrtl.settings.methods import ESTIMATORS
from lrtl.settings.stages import FlowConfig


def estimate_flow(sequence: Path, out: Path, config: FlowConfig, part: str = "1/1") -> None:
    """Estimate the flow of every frame of a sequence at every gap into a Zarr store.

    Args:
        sequence: the prepared sequence.
        out: the flow store to write, `results/flow/{dataset}/{sequence}/{flow}.zarr`.
        config: estimator, stored size and gaps.
        part: INDEX/COUNT, to process only one of COUNT parts of the frames. The store then stays
            incomplete until a final call without this option.

    Raises:
        ValueError: a flow is not finite or out of range; the pair is named.
    """
    frames, share = Sequence.open(sequence), Part.parse(part)
    count, size, gaps = len(frames.frames), tuple(config.size), list(config.gaps)
    estimator = ESTIMATORS[config.estimator](config)
    made_by = {
        "estimator": config.estimator,
        "weights_sha256": checked_sha256(config.weights),
        "updates": config.updates,
        "precision": config.precision,
        "gaps": gaps,
        "content": frames.content,
        "version": lrtl.__version__,
    }
    store = FlowStore.build(out, count, size, made_by)
    encodings: dict = {}

    def encoding(frame: int):
        if frame not in encodings:
            encodings[frame] = estimator.encode(resize_frame(frames.frame(frame), size))
        return encodings[frame]

    pairs = [
        (frame, index)
        for frame in share.of(count)
        for index, gap in enumerate(gaps)
        if 0 <= frame + gap < count and not store.is_done(index, frame)
    ]
    with tqdm(total=len(pairs), desc=f"flow {frames.name}", unit="pair") as bar:
        for start in range(0, len(pairs), estimator.batch):
            batch = pairs[start : start + estimator.batch]
            first = [encoding(frame) for frame, _ in batch]
            second = [encoding(frame + gaps[index]) for frame, index in batch]
            for (frame, index), flow in zip(batch, estimator.flow(first, second), strict=True):
                store.write(index, frame, flow)
            behind = batch[-1][0] - max(map(abs, gaps))
            encodings = {key: value for key, value in encodings.items() if key >= behind}
            bar.update(len(batch))
    if share.is_all:
        store.finish()
