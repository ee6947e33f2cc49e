"""Training samples: quads of frames of one sequence with their flow and tracks.

A quad is [F, F+g, F+d, F+d+g]: F and F+d carry forward flow of gap g, the other two backward flow
of gap -g; F and F+d, and F+g and F+d+g, are compared by the smoothness loss.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import lru_cache, partial
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
import torch
from torch import Tensor
from torch.utils.data import default_convert

from lrtl.datasets.layout import Sequence, checked_masks
from lrtl.files.images import read_mask
from lrtl.files.on_demand import OnDemand
from lrtl.machine.compute import Compute
from lrtl.models.feature_store import FeatureStore
from lrtl.models.inputs import training_frame
from lrtl.models.interface import Batch
from lrtl.motion.reading import Tracks, can_shift, read_speeds, read_tracks
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.settings.stages import LossConfig, NetworkConfig, SamplesConfig
from lrtl.train.building import Builder, Drawn, mirror
from lrtl.train.loader import to_device
from lrtl.train.pseudo_labels import augment, smooth_targets
from lrtl.train.resident import MIN_HIT_RATE
from lrtl.train.track_batches import draw_columns, pair_tracks

SHUFFLE = 1  # tells the generator of an epoch's order from those of steps
CACHE_BYTES = 3 * 2**30  # of each of the caches on the host, in all processes together
CHOICE_BYTES = 4096  # of a frame's `Tracks`, beside the bit for each column
CPU = torch.device("cpu")


class Image(NamedTuple):
    """One image of a batch."""

    frame: int
    gap: int  # of its flow
    offset: int = 0  # to the frame with which the smoothness loss compares it


@dataclass(frozen=True)
class Motion:
    """A sequence's frames at network size with its flow and track stores."""

    name: str  # of the sequence
    frames: np.ndarray | OnDemand | FeatureStore  # (F, 3, h, w) uint8, or their stored features
    flow: FlowStore
    tracks: TrackStore | None  # where a loss reads them
    targets: np.ndarray | OnDemand | None = None  # (F, h, w) uint8, see `read_targets`; likewise
    gaps: tuple[int, ...] | None = None  # of its flow; None: `samples.quad_gaps`
    starts: list[int] | None = None  # the first frames of its quads; None: all frames
    is_placed: bool = False  # whether `lrtl excerpts` chose those

    @property
    def followed(self) -> TrackStore:
        """The tracks of the sequence, which a loss reads.

        Raises:
            ValueError: there are none.
        """
        if self.tracks is None:
            raise ValueError(
                f"{self.name} has no tracks, which one of the losses needs; pass --tracks"
            )
        return self.tracks

    def inputs(self, frame: int) -> dict[str, np.ndarray]:
        """Read the network's input for a frame: `frames`, and `keys` if features are stored."""
        if isinstance(self.frames, FeatureStore):
            colours, keys = self.frames.read(frame, "colours", "keys")
            return {"frames": colours, "keys": keys}
        return {"frames": self.frames[frame]}

    @classmethod
    def load(
        cls,
        sequence: Sequence,
        flow: FlowStore,
        tracks: TrackStore | None,
        network: NetworkConfig,
        targets: list[Path] | None = None,
        gaps: tuple[int, ...] | None = None,
        features: Path | None = None,
    ) -> "Motion":
        """Open a sequence's frames and pseudo-labels, which are read on demand; see `held`."""
        count = len(sequence.frames)
        remedy = "delete the store and run its rule again, without --cache"
        for store in filter(None, (flow, tracks)):
            if store.attributes["frames"] != count:
                stored = store.attributes["frames"]
                raise ValueError(
                    f"{store.path} has {stored} frames, {sequence.name} has {count}; {remedy}"
                )
            if _content_of(store) not in (None, sequence.content):
                raise ValueError(
                    f"{store.path} was made from other frames than {sequence.name}; {remedy}"
                )
        if features:
            frames = FeatureStore.open_for(features, sequence, network)
        else:
            frames = OnDemand(partial(_read_frame, sequence, network), range(count))
        known = read_targets(targets, sequence, network) if targets else None
        return cls(sequence.name, frames, flow, tracks, known, gaps)


def _read_frame(sequence: Sequence, network: NetworkConfig, t: int) -> np.ndarray:
    """Read a frame in the memory layout of a held one, on which a network's rounding depends."""
    frame = training_frame(sequence.frame(t), network.frame_size, network.resize)
    return np.ascontiguousarray(frame)


def _content_of(store: FlowStore | TrackStore) -> str | None:
    """The frames that a store was made of, those of its flow if it follows flow."""
    about = store.attributes
    return about.get("content") or about.get("flow", {}).get("content")


def read_targets(folders: list[Path], sequence: Sequence, network: NetworkConfig) -> OnDemand:
    """Open the mean foreground (F, h, w) of folders of masks at a network's size, from 0 to 255."""
    folders, size = [checked_masks(one, sequence) for one in folders], network.output_size[::-1]

    def read(t: int) -> np.ndarray:
        masks = (read_mask(one / f"{sequence.frames[t]}.png", sequence.size) for one in folders)
        each = [
            cv2.resize(255 * (mask > 0).astype(np.uint8), size, interpolation=cv2.INTER_AREA)
            for mask in masks
        ]
        return np.rint(np.mean(each, 0)).astype(np.uint8)

    return OnDemand(read, range(len(sequence.frames)))


class Quads:
    """Draws training batches; the batch of a step depends on the seed and the step alone.

    `draw` makes the random choices and reads the stores, in any process. `builder` turns its
    result into a batch on any device.
    """

    def __init__(
        self,
        motions: list[Motion],
        samples: SamplesConfig,
        losses: LossConfig,
        workers: int = 0,
    ) -> None:
        if "released" in (losses.smoothness, losses.track_use):  # defined on the whole window
            samples = replace(samples, window_survival=0.0, window_sides="both")
        self.motions, self.samples, self.losses = motions, samples, losses
        self.gaps = [motion.gaps or samples.quad_gaps for motion in motions]
        self._check()
        self.targets = [
            smooth_targets(motion.targets, motion.flow)
            if losses.target_confidence and motion.targets is not None
            else motion.targets
            for motion in motions
        ]
        self.offset = samples.quad_offset
        if losses.reads_tracks:  # of which the window has to show both frames of a pair
            self.offset = min(self.offset, samples.context)
        self.items = [
            (index, frame, gap)
            for index, motion in enumerate(motions)
            for gap in sorted(self.gaps[index])
            for frame in motion.starts or range(len(motion.frames) - gap)
        ]
        if not self.items:
            gaps = sorted({gap for own in self.gaps for gap in own})
            raise ValueError(f"no pair of frames to train on at gaps {gaps}; shorten quad_gaps")
        self.frames = [
            (index, frame, gaps)
            for index in range(len(motions))
            for frame, gaps in self.gaps_by_frame(index).items()
        ]
        cache = CACHE_BYTES // max(workers, 1)
        if losses.reads_tracks:
            points = max(motion.followed.attributes["points"] for motion in motions)
            columns = points * (2 * samples.neighbours + 1)
            entries = cache // (columns // 8 + CHOICE_BYTES)
            self.tracks = _cached(self._read_tracks, entries, len(self.frames))
            self._speeds = _cached(self._read_speeds, cache // (4 * columns), len(self.frames))
        few = all(motion.starts for motion in motions)
        input_bytes = sum(x.nbytes for x in self._read_inputs(*self.frames[0][:2]).values())
        self._inputs = _cached(self._read_inputs, few * cache // input_bytes, len(self.frames))
        tracks = [motion.followed for motion in motions] if losses.reads_tracks else []
        counts = 2 * len(self.items), len(self.frames)
        self.builder = Builder([motion.flow for motion in motions], tracks, samples, *counts)

    def _check(self) -> None:
        """Stop unless every store holds what quads need."""
        samples, losses = self.samples, self.losses
        if samples.augment and (losses.reads_flow or losses.reads_tracks):
            raise ValueError(
                "samples.augment cannot transform motion; use it with target_weight alone"
            )
        look = samples.reach(losses.track_use)
        for motion, gaps in zip(self.motions, self.gaps, strict=True):
            stored = motion.flow.attributes["gaps"]
            if not {sign * gap for gap in gaps for sign in (-1, 1)} <= set(stored):
                raise ValueError(
                    f"{motion.flow.path} has flow of gaps {stored}, quads need both signs of "
                    f"{list(gaps)}; set flow.gaps and run its rule again"
                )
            if not losses.reads_tracks:
                continue
            reach = motion.followed.attributes["window"] // 2
            if min(look, len(motion.frames) - 1) > reach:
                raise ValueError(
                    f"{motion.followed.path}: context {samples.context}, neighbours "
                    f"{samples.neighbours} and track_filter {samples.track_filter} look {look} "
                    f"frames each way, tracks reach only {reach} frames; lower samples.context or "
                    "raise tracks.radius"
                )
            if samples.boundary == "released" and not can_shift(motion.followed, samples):
                raise ValueError(
                    f"{motion.followed.path}: shifted windows look {samples.shifted_reach} frames "
                    f"ahead, too far for tracks with a radius of {reach} frames; set "
                    "tracks.windows to shifted, or raise tracks.radius"
                )

    def gaps_by_frame(self, index: int) -> dict[int, list[int]]:
        """Map each frame of a sequence that training reads to the gaps of its flow."""
        motion, frames = self.motions[index], range(len(self.motions[index].frames))
        both = [sign * gap for gap in self.gaps[index] for sign in (-1, 1)]
        firsts = {t + offset for t in motion.starts or () for offset in (0, self.offset)} or frames
        found = {
            t: [gap for gap in both if t + gap in frames and min(t, t + gap) in firsts]
            for t in frames
        }
        return {frame: gaps for frame, gaps in found.items() if gaps}

    def _read_inputs(self, index: int, frame: int) -> dict[str, np.ndarray]:
        return self.motions[index].inputs(frame)

    def _read_tracks(self, index: int, frame: int, future: bool | None) -> Tracks:
        store = self.motions[index].followed
        return read_tracks(store, frame, self.samples, self.losses.track_use, future)

    def _read_speeds(self, index: int, frame: int) -> np.ndarray:
        return read_speeds(self.motions[index].followed, self.tracks(index, frame, None))

    def batch(self, seed: int, step: int) -> Batch:
        """Draw quads, uniformly over frames and gaps of all sequences; B is 4 times their number.

        With `batches: frames` they are B frames, each drawn for itself, and so is its gap.

        Returns:
            frames (B, 3, h, w) uint8; flow (B, 2, H, W); targets (B, h, w) uint8, if there are any;
            keys (B, C, h / 8, w / 8) int8, if features are stored;
            where a loss reads tracks points (B, 2, N) in [-1, 1], see `sample_masks`; tracks (B, T,
            2, N) in reference pixels; valid (B, T - 1, N), see `build_tracks`; later_points
            (B, 2, N) where the tracks are in the partner frame and visible (B, N) bool, whether in
            both. If some images have no tracks these are zeros, visible nowhere, and tracked (n,)
            says which images have some. With `samples.augment`, frames and targets alone.
        """
        return self._on_cpu(self.draw(seed, step))

    def draw(self, seed: int, step: int) -> Batch:
        """Make the random choices of `batch`, and read what `builder` needs for them."""
        rng = np.random.default_rng([seed, step])
        if self.samples.batches == "frames":
            images = [self._frame(rng) for _ in range(4 * self.samples.quads)]
        else:
            items = [self.items[item] for item in self._draw_items(rng, seed, step)]
            images = [image for item in items for image in self._quad(rng, *item)]
        if not self.samples.augment:
            return self.builder.read(images)
        pictures = [np.stack([one.pictures[k] for one in images]) for k in ("frames", "targets")]
        for values in pictures:
            mirror(torch.from_numpy(values), [one.is_flipped for one in images])
        return augment(rng, *pictures)

    def build(self, drawn: dict[str, Tensor], compute: Compute) -> dict[str, Tensor]:
        """Turn the result of `draw`, as tensors on the host, into the batch on a device."""
        if self.samples.augment:
            return to_device(drawn, compute.device)
        return self.builder.build(drawn, compute)

    def batch_of(self, index: int, images: list[Image], flip: bool = False) -> Batch:
        """Build the batch of some images of a sequence. It is always the same."""
        rng = np.random.default_rng(0)
        drawn = [self._image(rng, index, *image, flip=flip) for image in images]
        return self._on_cpu(self.builder.read(drawn))

    def _on_cpu(self, drawn: Batch) -> Batch:
        built = self.build(default_convert(drawn), Compute(CPU))
        return {name: x.numpy() for name, x in built.items()}

    def _draw_items(self, rng, seed: int, step: int) -> np.ndarray:
        """The items of a step: drawn each by itself, or the next of all of them in random order."""
        count, quads = len(self.items), self.samples.quads
        if self.samples.batches == "independent":
            return rng.integers(count, size=quads)
        epoch, place = divmod(step, max(count // quads, 1))  # what is left over is dropped
        order = np.random.default_rng([seed, epoch, SHUFFLE]).permutation(count)
        return np.resize(order, max(count, quads))[place * quads : (place + 1) * quads]

    def _frame(self, rng) -> Drawn:
        """Any frame of all sequences, with its flow at one of the gaps that it has (GWM, 4.1)."""
        index, frame, gaps = self.frames[rng.integers(len(self.frames))]
        flip = rng.random() < self.samples.flip
        return self._image(rng, index, frame, gaps[rng.integers(len(gaps))], 0, flip)

    def _quad(self, rng, index: int, frame: int, gap: int) -> list[Drawn]:
        flip = rng.random() < self.samples.flip
        return [self._image(rng, index, *image, flip) for image in self.quad(index, frame, gap)]

    def quad(self, index: int, frame: int, gap: int) -> list[Image]:
        """List the four images of one of the `items`."""
        count, offset = len(self.motions[index].frames), self.offset
        if (ahead := count - 1 - gap - frame) < offset:  # the other pair is behind, or nearer
            offset = min(offset, max(ahead, frame))
            frame -= offset if ahead < offset else 0
        return [
            Image(frame, gap, offset),
            Image(frame + gap, -gap, offset),
            Image(frame + offset, gap, -offset),
            Image(frame + offset + gap, -gap, -offset),
        ]

    def _image(self, rng, index: int, frame: int, gap: int, offset: int, flip: bool) -> Drawn:
        motion, gaps, tracks = self.motions[index], [gap], None
        pictures = dict(self._inputs(index, frame))
        if self.samples.flows_per_image == 2:
            stored, count = motion.flow.attributes["gaps"], len(motion.frames)
            others = [other for other in stored if other != gap and 0 <= frame + other < count]
            gaps.append(rng.choice(others or [gap]))
        if (targets := self.targets[index]) is not None:
            pictures["targets"] = targets[frame]
        if self.losses.reads_tracks:
            future = rng.random() < 0.5 if self.samples.window_sides == "one" else None
            chosen = self.tracks(index, frame, future)
            speeds = self._speeds(index, frame) if self.samples.moving_share else None
            columns = draw_columns(rng, chosen.usable, self.samples, speeds)
            tracks = pair_tracks(chosen, columns, offset, self.samples, self.losses.smoothness)
        return Drawn(index, frame, gaps, flip, pictures, tracks)


def _cached(read: Callable, entries: int, total: int) -> Callable:
    """Keep up to `entries` recent results of `read` in memory, of `total` equally likely ones."""
    return lru_cache(maxsize=max(entries, 1) if entries >= MIN_HIT_RATE * total else 1)(read)
