"""What a training says of its motion before it begins: what is lacking, counted per sequence."""

from collections.abc import Iterable

import numpy as np

from lrtl.motion.reading import Tracks, can_shift, read_flow
from lrtl.motion.store import FlowStore
from lrtl.settings.stages import SamplesConfig
from lrtl.train.samples import Quads

LOOKED_AT = 10  # frames of a sequence whose flow is looked at
WORTH_SAYING = 0.01  # share of the flow that is clipped


def survey(quads: Quads) -> list[str]:
    """Lines to print: what sequences lack, and what the training does without it.

    Raises:
        ValueError: all losses are of tracks, and no frame has enough of them.
    """
    samples, losses, lines, tracked = quads.samples, quads.losses, [], 0
    if any(motion.starts for motion in quads.motions):
        total = sum(len(motion.frames) for motion in quads.motions)
        lines.append(f"samples.excerpts leaves {len(quads.frames)} of {total} frames to train on")
    for index, motion in enumerate(quads.motions):
        gaps = sorted(quads.gaps[index])
        count, remarks = len(motion.frames), []
        if missing := [gap for gap in gaps if gap >= count]:
            remarks.append(f"{count} frames are too few for gaps {missing}")
        if losses.reads_tracks:
            read = quads.gaps_by_frame(index) if motion.starts else range(count)
            frames, remark = survey_tracks((quads.tracks(index, t, None) for t in read), samples)
            tracked += frames
            remarks.append(remark)
            if samples.boundary == "auto" and not can_shift(motion.followed, samples):
                remarks.append("windows are reflected, because tracks are too short to shift them")
        if losses.reads_flow:
            remarks.append(survey_flow(motion.flow, gaps[0], samples, motion.starts))
        lines += [f"{motion.name}: {remark}" for remark in remarks if remark]
    if quads.offset < samples.quad_offset:
        lines.append(f"pairs are {quads.offset} frames apart, as far as samples.context reaches")
    if not (tracked or losses.reads_flow or losses.target_weight or not losses.reads_tracks):
        raise ValueError(
            f"no frame of {len(quads.motions)} sequences has {samples.track_least} tracks visible "
            f"in {samples.track_floor:.0%} of its window, and there is no flow loss; lower "
            "track_least or track_floor, or set flow_weight"
        )
    return lines


def survey_tracks(chosen: Iterable[Tracks], samples: SamplesConfig) -> tuple[int, str | None]:
    """How many frames of a sequence have losses of tracks, and what to say where some are short."""
    counts, short = np.array([(len(tracks.usable), tracks.is_short) for tracks in chosen]).T
    frames = len(counts)
    lacking, without = np.count_nonzero(short), np.count_nonzero(counts == 0)
    said = (
        f"{lacking} of {frames} frames have fewer than {samples.track_least} tracks visible in "
        f"{samples.track_visibility:.0%} of their window: {lacking - without} take less visible "
        f"ones too, down to {samples.track_floor:.0%}, {without} have no track losses"
    )
    return frames - int(without), said if lacking else None


def survey_flow(
    store: FlowStore, gap: int, samples: SamplesConfig, read: list[int] | None = None
) -> str | None:
    """What to say where flow is clipped: its share, in `read` or evenly spaced frames."""
    pairs = max(store.attributes["frames"] - gap, 0)
    shares = []
    for frame in read or range(0, pairs, -(-pairs // LOOKED_AT) or 1):
        flow = read_flow(
            store, frame, gap, samples.flow_size, samples.flow_centre, samples.flow_clip
        )
        shares.append((np.abs(flow) >= samples.flow_clip).any(0).mean())
    share = np.mean(shares) if shares else 0.0
    said = f"{share:.0%} of the flow of gap {gap} is clipped to {samples.flow_clip:g} px"
    return said if share >= WORTH_SAYING else None
