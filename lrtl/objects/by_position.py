"""Link the objects before a fixed camera by their positions, once the clip has ended.

`counting` finds the individuals. Only if tracks usually tell more objects apart, as they can in a
short clip of large ones, do their labels stay. An id lasts while the camera stops or starts,
because both linkers label the frames around that moment.
"""

import math
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any

import numpy as np

from lrtl.motion.points import POINTS
from lrtl.objects.by_given_ids import GivenIds
from lrtl.objects.counting.clip import Counter
from lrtl.objects.labels import Labels
from lrtl.objects.ledger import Ledger
from lrtl.objects.stability import Stability
from lrtl.objects.tracklets import Tracklet, count_lumped, inherit, join

type Pairs = tuple[np.ndarray, np.ndarray]  # the individual and the tracklet of some pixels


class PositionLinker:
    """Turn the individuals of a `counter` into tracklets, and label the frames that it holds."""

    def __init__(
        self, ledger: Ledger, given: GivenIds, counter: Counter, stability: Stability
    ) -> None:
        self.ledger = ledger
        self.given = given
        self.counter = counter
        self.config = counter.config
        self.stability = stability
        self.offset = 0  # from the numbers of individuals to those of tracklets

    def add_without_flow(self, foreground: np.ndarray, tracked: np.ndarray | None) -> None:
        """Add the next mask (H, W) bool, which no tracks will label; see `ObjectLinker.add`."""
        self.ledger.store.put("flowless", self.ledger.linked, True)
        if tracked is None:
            self.ledger.append(None)
        else:
            self.given.add_tracked(foreground, tracked)

    def link(self) -> None:
        """Label the frames of a fixed camera. In those around them, match both linkers' labels."""
        store, tracklets, count = self.ledger.store, self.ledger.tracklets, self.config.count
        self.offset = max(tracklets, default=0)
        parted = [n for n, one in tracklets.items() if 2 * one.parted >= self.config.shortest]
        untracked = max(count - self.given.usually_tracked(), 0)
        lumped: dict[int, int] = {}  # by how many the objects of tracks outnumber the individuals
        moving = defaultdict[int, list[Pairs]](list)  # for each run of a moving camera's frames
        run = 0
        for index, is_fixed, is_resumed, counted in self.counter.link(untracked):
            if count and not untracked:
                foreground = counted.foreground()
                counted = Labels.pack(np.zeros(foreground.shape, np.int32), foreground)
            run += is_fixed or is_resumed
            if not is_fixed:
                moving[run].append(self._pairs(index, counted))
            elif store.get("flowless", index):
                self._relabel(index, counted, keeps_tracks=False)
            else:
                store.put("counted", index, counted)
                lumped[index] = count_lumped(*self._pairs(index, counted), parted)
        keeps_tracks = not count and 2 * sum(lumped.values()) > len(lumped)
        for index in lumped:
            self._relabel(index, Labels(*store.get("counted", index)), keeps_tracks)
        if not keeps_tracks:
            join_ids(moving.values(), self.offset, tracklets)

    def _pairs(self, index: int, counted: Labels) -> Pairs:
        individuals = counted.unpack()
        some = np.flatnonzero(individuals)[:: 1 + np.count_nonzero(individuals) // POINTS]
        return individuals.take(some), self.ledger.labels(index).unpack().take(some)

    def _relabel(self, index: int, counted: Labels, keeps_tracks: bool) -> None:
        """Label a frame with its individuals, around the objects of tracks or instead."""
        config, store = self.config, self.ledger.store
        numbers = counted.tracklets + np.int32(self.offset) * (counted.tracklets > 0)
        packed = counted._replace(tracklets=numbers)
        if earlier := store.get("labels", index):
            packed = self._merged(Labels(*earlier), packed.unpack(), keeps_tracks)
        old = []
        for number in self.ledger.put(index, packed):
            tracklet = self.ledger.tracklets[number]
            if number > self.offset:  # counting has judged its length
                tracklet.alone = max(tracklet.alone + 1, 0 if keeps_tracks else config.shortest)
            if tracklet.first <= max(index - config.gap, 0):
                old.append(number)
        if store.get("flowless", index):  # a flickering foreground has young objects
            areas = dict(zip(packed.tracklets.tolist(), packed.areas().tolist(), strict=True))
            stable = sum(areas[number] for number in old)
            self.stability.count(stable, sum(areas.values()), math.prod(packed.size))

    def _merged(self, packed: Labels, individuals: np.ndarray, keeps_tracks: bool) -> Labels:
        """Add individuals (H, W) to the labels of a tracker, and perhaps to those of tracks."""
        labels = packed.unpack()
        of_tracks = {*packed.tracklets} - {0, *self.given.tracked.values()}
        for number in () if keeps_tracks else of_tracks:
            labels[labels == number] = 0
            self.ledger.tracklets[number].alone -= 1
        is_counted = individuals > 0
        if keeps_tracks:  # individuals that tracks have taken over are left out altogether
            is_counted &= ~np.isin(individuals, individuals[labels > 0])
        np.copyto(labels, individuals, where=is_counted)
        return Labels.pack(labels, packed.foreground())

    def findings(self) -> dict[str, Any]:
        """Return the measures that counting adds to those of a clip's scene, after `link`."""
        counter, findings = self.counter, {}
        if counter.restarts:
            findings["restarts"] = counter.restarts
        if counter.is_closed and counter.wanted == [[0, counter.count - 1]]:
            findings["closed"] = True
        if self.config.count:
            fixed = sum(last + 1 - first for first, last in counter.wanted)
            in_view = counter.in_view + self.given.usually_tracked()
            findings |= {"usual": int(np.median(in_view)), "most": int(in_view.max())}
            findings |= {"stated": self.config.count, "moving": counter.count - fixed}
        return findings

    def uncertain(self, ids: np.ndarray, names: Sequence[str]) -> list[dict[str, Any]]:
        """List the uncertain contacts and gaps, given each tracklet's id and each frame's name."""
        id_of = dict(enumerate(ids[self.offset :].tolist()))
        listed = []
        for choice, risk, _ in self.counter.doubts:
            if own := sorted({id_of.get(number, 0) for number in choice.numbers} - {0}):
                when = {key: names[getattr(choice, key)] for key in ("first", "last", "swap_from")}
                listed.append({"kind": choice.kind, **when, "ids": own, "risk": round(risk, 2)})
        return listed


def join_ids(runs: Iterable[list[Pairs]], offset: int, tracklets: dict[int, Tracklet]) -> None:
    """Make each individual one object with the tracklet that covers it in a run of frames."""
    for frames in runs:
        for individual, number in inherit(*zip(*frames, strict=True)).items():
            tracklets.setdefault(individual + offset, Tracklet(0))
            join(individual + offset, number, tracklets)
