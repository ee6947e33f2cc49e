"""Say in words which methods made the masks of a clip."""

from collections.abc import Mapping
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
