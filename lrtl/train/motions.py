"""Open the sequences and stores that a segmenter is trained on."""

from dataclasses import replace
from pathlib import Path

from lrtl.datasets.layout import Sequence
from lrtl.files.on_demand import OnDemand
from lrtl.files.store import Store
from lrtl.motion.excerpts import first_frames
from lrtl.motion.placeholders import check_store
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.settings.excerpts import Excerpts, training_excerpts
from lrtl.settings.stages import NetworkConfig, SamplesConfig
from lrtl.train.samples import Motion

HELD_BYTES = 2**30  # of frames and pseudo-labels in memory; DAVIS takes 0.7 GB at the papers' size


def open_motions(
    samples: SamplesConfig,
    network: NetworkConfig,
    sequences: list[Path],
    flow: list[Path],
    tracks: list[Path] | None,
    targets: list[Path],
    gaps: list[str] | None,
    features: list[Path] | None,
    positions: list[Path] | None,
) -> list[Motion]:
    """Open each sequence with its stores. The arguments are those of `train_segmenter`."""
    if "features" in network.reads and len(features or []) != len(sequences):
        raise ValueError(
            f"{network.network} is trained on stored features; pass --features, with a store of "
            "`lrtl features` for each sequence"
        )
    followed = [TrackStore.open(path) for path in tracks] if tracks else [None] * len(flow)
    for store in filter(None, followed):
        check_store(store)
    if len(targets) % len(flow):
        raise ValueError(
            f"{len(targets)} --targets for {len(flow)} sequences; pass the same number for each"
        )
    if positions and len(positions) != len(sequences):
        raise ValueError(
            f"{len(positions)} --positions for {len(sequences)} sequences; pass one each"
        )
    masks = [targets[index :: len(flow)] for index in range(len(flow))]
    own = [tuple(map(int, each.split(","))) for each in gaps] if gaps else [None] * len(flow)
    motions = []
    for video, path, store, folder, at, stored, placed in zip(
        map(Sequence.distinct, sequences),
        flow,
        followed,
        masks,
        own,
        features or [None] * len(flow),
        positions or [None] * len(flow),
        strict=True,
    ):
        motion = Motion.load(video, FlowStore.open(path), store, network, folder, at, stored)
        excerpts = training_excerpts(samples, None if placed else len(sequences), at)
        starts = first_frames(video, excerpts and str(excerpts), placed)
        _check_excerpts(motion, excerpts, starts if placed else ())
        motions.append(replace(motion, starts=starts, is_placed=bool(placed)))
    return motions


def held(motions: list[Motion], samples: SamplesConfig, steps: int) -> list[Motion]:
    """Read all frames and pseudo-labels into memory, if they fit and training will reuse them.

    Otherwise they stay on disk, and each batch reads its own. The batches are the same either way.
    """
    unread = [{k: v for k, v in vars(one).items() if isinstance(v, OnDemand)} for one in motions]
    size = sum(len(images) * images[0].nbytes for own in unread for images in own.values())
    if size > HELD_BYTES or 4 * samples.quads * steps < sum(len(one.frames) for one in motions):
        return motions
    return [
        replace(motion, **{name: images.stacked() for name, images in own.items()})
        for motion, own in zip(motions, unread, strict=True)
    ]


def _check_excerpts(motion: Motion, excerpts: Excerpts | None, starts: object) -> None:
    """Refuse a store of other excerpts. A complete store serves any."""
    for store in (motion.frames, motion.flow, motion.tracks):
        if not (isinstance(store, Store) and store.is_sparse):
            continue
        if (held := store.attributes["excerpts"]) != str(excerpts):
            raise ValueError(
                f"{store.path} has only the excerpts {held}, but this run reads "
                f"{excerpts or 'all frames'}; pass a complete store, or change --excerpts"
            )
        if store.attributes.get("starts", ()) != starts:
            raise ValueError(
                f"{store.path} has its excerpts at other frames than this run; pass the same "
                "--positions to both"
            )
