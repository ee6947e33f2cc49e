"""Tell without ground truth whether the masks of a clip are probably wrong."""

from collections.abc import Mapping, Sequence
from statistics import median
from typing import Any

from lrtl.objects.stability import MIN_STABILITY
from lrtl.postprocess.scene import frames_of

MIN_AGREEMENT = 0.63  # see `Scene.summary`; docs/results.md says how often the warning is right
MIN_RETAINED, MAX_PINNED = 0.25, 0.5  # see `Scene.summary` and `count_pinned`
# A background model keeps resting objects and ignores swaying leaves, where motion disagrees.
STABLE = 0.75  # stability above which its masks are trusted all the same
MIN_MATCHED = 0.65  # fraction of the foreground that flow finds in the next frame
MIN_CONTINUITY = 0.15  # IoU of consecutive masks
ENOUGH_FRAMES = 8  # a background model of this many frames is trusted without flow
MAX_UNMOVED = 0.25  # see `Scene.summary`
MAX_AREA = 0.5  # of the frame; the camera's motion is estimated from the larger part
MAX_OVERLOOKED = 0.4  # see `Scene.summary`
MAX_SPECK, MAX_LASTING = 0.0002, 0.25  # of the frame
MIN_RESTARTS, RESTARTING = 3, 0.2  # ids that start again, also as a fraction of all ids
MIN_SEEN = 0.9  # of a stated count; with fewer in view, the footage contradicts it
ADD_VIDEO = "Add this video to the project's dataset, and train the network again."
# Findings about a network: the clip is one of its training videos, or those are only a sample.
TRAINED_ON, SAMPLED = "trained_on", "sampled"


def advice_on_network(scene: Mapping[str, Any]) -> str:
    """Say how a network can learn a clip whose masks are doubtful."""
    if scene.get(TRAINED_ON):
        return "The network was trained on this video, so correct a few of its masks."
    always = " Also correct one of its masks, or a large dataset's sample may leave it out."
    return ADD_VIDEO + always * (SAMPLED in scene)


def doubts_of_network(scene: Mapping[str, Any], areas: Sequence[float]) -> list[str]:
    """List the reasons to doubt a trained network's masks, given the areas of some frames."""
    doubts, marked = [], [area for area in areas if area]
    if scene.get("overlooked", 0) > MAX_OVERLOOKED:
        doubts.append("something clearly moves outside them")
    is_new = 2 * len(frames_of(scene, "new_scene")) > len(frames_of(scene, "fixed_camera"))
    if is_new and not scene.get(TRAINED_ON):
        doubts.append("the network was trained on other scenes")
    if marked and median(marked) < MAX_SPECK:
        doubts.append("they are only specks")
    if "fixed_camera" in scene and min(areas) > MAX_LASTING:
        doubts.append(
            f"they always cover {min(areas):.0%} or more, so they may show the background"
        )
    return doubts


def doubts_of_ids(scene: Mapping[str, Any], ids: int) -> list[str]:
    """List the reasons to doubt the number of a clip's ids; see `ObjectLinker.findings`."""
    stated, restarts = scene.get("stated"), scene.get("restarts", 0)
    if not stated:
        if restarts < max(MIN_RESTARTS, RESTARTING * ids):
            return []
        often = f"{restarts} ids start and end away from the frame's edge"
        return [f"{often}, so one individual may have several; state their number with --count"]
    if (moving := scene.get("moving", 0)) > 1:
        return [f"the camera moves in {moving} frames, where the count only keeps the longest ids"]
    if (usual := scene.get("usual", 0)) > stated:
        return [f"the count is {stated}, but {usual} objects are usually in view"]
    if ids < stated:
        return [f"the count is {stated}, but only {ids} {'was' if ids == 1 else 'were'} found"]
    if (most := scene.get("most", 0)) < MIN_SEEN * stated:
        return [f"the count is {stated}, but at most {most} objects were seen apart"]
    return []


def find_doubts(
    stability: float | None, scene: Mapping[str, Any], frames: int, area: float
) -> list[str]:
    """List the reasons to doubt the masks of a clip.

    Args:
        stability: see `Stability`. A background model does not depend on flow, so it may be low.
        scene: the results of `Scene.summary` and of `pinned_fraction`.
        frames: their number.
        area: the median fraction of the frame that is foreground.
    """
    if 2 * len(frames_of(scene, "only_specks")) > frames:  # the measures below need their flow
        return ["the objects are very small, so some may be missing"]
    doubts, agreement = [], scene.get("agreement", 1)
    # A few frames show all of the background too, if no object covers a place twice.
    leaps = scene.get("continuity", 1) < MIN_CONTINUITY
    has_model = 2 * len(frames_of(scene, "fixed_camera")) > frames
    is_fixed = has_model and (frames >= ENOUGH_FRAMES or leaps)
    if stability is not None and stability < MIN_STABILITY and not is_fixed:
        doubts.append(
            f"the foreground comes and goes (stability {stability:.2f}, below {MIN_STABILITY})"
        )
    if agreement < MIN_AGREEMENT and not (is_fixed and (stability or 1) > STABLE):
        doubts.append(
            "the objects are hard to tell from the background, as with water, smoke or "
            f"very small objects (agreement {agreement}, below {MIN_AGREEMENT})"
        )
    untracked = stability is None and "continuity" in scene  # masks, but no points on them
    jumps = leaps or scene.get("matched", 1) < MIN_MATCHED
    if (untracked or jumps) and not is_fixed:
        doubts.append("the objects move too far between frames for optical flow")
    if scene.get("retained", 1) < MIN_RETAINED:
        doubts.append("most independent motion has no solid mask, so an object may be missing")
    if scene.get("pinned", 0) > MAX_PINNED:
        doubts.append("they stay in place while the camera moves, as a watermark or a caption does")
    if scene.get("unmoved", 0) > MAX_UNMOVED:
        doubts.append("much of the foreground hardly ever moves, as a parked car does")
    if area > MAX_AREA:
        doubts.append(f"they cover {area:.0%} of the frame, so they may show the background")
    return doubts
