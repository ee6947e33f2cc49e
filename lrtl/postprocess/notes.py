"""Say in words which methods made the masks of a clip, and how complete its paths are."""

from collections.abc import Mapping, Sequence
from typing import Any

from lrtl.postprocess.scene import frames_of

NOTES = {  # on the findings of `lrtl.postprocess.scene`
    "arena": "The camera is fixed on an arena in {}, so animals were found by their contrast.",
    "fixed_camera": "The camera is fixed in {}, so a background model was used.",
    "masked_view": "A still surround hides a part of the scene in {}, and was ignored.",
    "fell_back": "In {} SAM 2.1 did not hold an object, which has its motion mask there.",
}
LOOKALIKES = (
    "Things that resemble the animals but never move get no id ({} found). "
    "If they are animals, state the number of all with --count."
)
COVERED = "A clock was covered at x {}-{}, y {}-{}; no animal is found there."
INCOMPLETE = "Nobody enters or leaves, but some ids lack rows: {}."
MAX_NAMED = 5  # of those ids


def describe_methods(scene: Mapping[str, Any], length: int) -> list[str]:
    """Write a sentence for each method, given the `Scene.summary` of a clip with some frames."""
    frames = {finding: frames_of(scene, finding) for finding in NOTES}
    frames["fixed_camera"] -= frames["arena"]
    notes = [
        NOTES[finding].format(f"{len(own)} of {length} frames")
        for finding, own in frames.items()
        if own
    ]
    if lookalikes := scene.get("lookalikes"):
        notes.append(LOOKALIKES.format(lookalikes))
    return notes


def describe_gaps(
    scene: Mapping[str, Any], objects: Sequence[Mapping[str, Any]], length: int
) -> list[str]:
    """Name the covered regions, and the ids that lack rows in a closed arena, the worst first.

    Args:
        scene: the `Scene.summary` of a clip, with the findings of linking.
        objects: the `id` of each, and its number of `frames`.
        length: the frames of the clip.
    """
    boxes = (box for one in scene.get("intervals", ()) for box in one.get("covered", ()))
    notes = [*dict.fromkeys(COVERED.format(*box["x"], *box["y"]) for box in boxes)]
    lacking = sorted((one["frames"], one["id"]) for one in objects if one["frames"] < length)
    if lacking and scene.get("closed"):
        named = [f"id {n} in {length - own} of {length} frames" for own, n in lacking[:MAX_NAMED]]
        if others := len(lacking[MAX_NAMED:]):
            named.append(f"and {others} more; see objects.json")
        notes.append(INCOMPLETE.format(", ".join(named)))
    return notes
