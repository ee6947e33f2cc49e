"""Collect the doubts about the ids of a shot. A repair clears only a doubt that it answers."""

from collections.abc import Container
from typing import Any, NamedTuple

import numpy as np

from lrtl.clips.page import Summary
from lrtl.clips.shot_data.lost import count_restarts, dropped_frames, lasting
from lrtl.clips.shot_data.shot import ShotData
from lrtl.clips.shot_data.timeline import count_rows
from lrtl.postprocess.doubts import doubts_of_ids

MIN_LOST = 0.01  # fraction of a shot's frames from which a lost animal makes all of it doubtful
DROPPED = "a part of the foreground loses its id, so an animal may be lost"
LACKING = "an id has no row, so an animal may be lost or hidden, or that id is false"
STATE_COUNT = "state the number of animals with --count"
ENCLOSED = ("closed", "arena", "stated")  # findings of a scene from which no animal should vanish


class Loss(NamedTuple):
    """The stretches [first, last] of a shot in which an animal may be lost for one reason."""

    reason: str
    stretches: list[list[int]]

    @property
    def frames(self) -> int:
        """Their number."""
        return sum(last + 1 - first for first, last in self.stretches)


def find_losses(data: ShotData, summary: Summary, inside: Container[tuple[int, int]]) -> list[Loss]:
    """Find where a fixed camera's shot may have lost an animal; see `count_rows` for `inside`."""
    frames, known = summary["frames"], summary["store"]["edited"]
    edited = {t for t, name in enumerate(frames) if name in known}
    dropped = dropped_frames(data.unrepaired(), data.stored_rows(), edited)
    present, expected = count_rows(summary["objects"], len(frames), inside)
    lacking = np.flatnonzero(present < expected).tolist()
    return [Loss(DROPPED, lasting(dropped)), Loss(LACKING, lasting(lacking))]


def list_doubts(data: ShotData, summary: Summary, losses: list[Loss]) -> list[str]:
    """List the reasons to doubt the ids that a shot has after its repairs."""
    scene, length = data.findings.get("scene", {}), len(summary["frames"])
    # An id that the user removes, as that of a toy, was found all the same.
    found = max(data.id_range) + 1 - min(data.id_range) if data.repairs and data.id_range else 0
    doubts = doubts_of_ids(_after_repairs(data, scene, length), max(found, len(summary["objects"])))
    is_enclosed = any(scene.get(finding) for finding in ENCLOSED)
    lost = [
        f"in {loss.frames} of {length} frames {loss.reason}"
        for loss in losses
        if loss.frames >= MIN_LOST * length and (is_enclosed or loss.reason == DROPPED)
    ]
    return doubts + lost + [STATE_COUNT] * bool(lost and not doubts and not scene.get("stated"))


def _after_repairs(data: ShotData, scene: dict[str, Any], length: int) -> dict[str, Any]:
    """Take from a scene's restarts those that repairs have joined or removed."""
    if not (scene.get("restarts") and data.repairs and data.manifest):
        return scene
    size, versions = data.manifest.size, (data.unrepaired().rows, data.stored_rows())
    before, after = (count_restarts(rows, size, length) for rows in versions)
    return scene | {"restarts": scene["restarts"] - (before - after)}
