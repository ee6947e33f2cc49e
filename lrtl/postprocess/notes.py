"""Say in words which methods made the masks of a clip."""

from collections.abc import Mapping
from typing import Any

from lrtl.postprocess.scene import frames_of

NOTES = {  # on the findings of `lrtl.postprocess.scene`
    "fixed_camera": "The camera is fixed in {}, so a background model was used.",
    "masked_view": "A still surround hides a part of the scene in {}, and was ignored.",
    "fell_back": "In {} SAM 2.1 did not hold an object, which has its motion mask there.",
}


def describe_methods(scene: Mapping[str, Any], length: int) -> list[str]:
    """Write a sentence for each method, given the `Scene.summary` of a clip with some frames."""
    return [
        note.format(f"{len(frames)} of {length} frames")
        for finding, note in NOTES.items()
        if (frames := frames_of(scene, finding))
    ]
