"""Histories that once ended wrongly. Each starts from finished results."""

from signal import SIGINT, SIGKILL

from tests.workflow.model.actions import (
    FLOW,
    MASKS,
    UNFINISHED,
    BreakFrame,
    Call,
    Change,
    Edit,
    GoBack,
    Harm,
    Place,
    Put,
    Second,
)
from tests.workflow.model.calls import Pause, Stop


def delete(pattern):
    return Harm(Place(pattern, 0), "delete")


def put(pattern):
    return Put(Place(pattern, 0), "notes.txt")


def seconds(change, *targets):
    return tuple(Second(target, change) for target in targets)


MERGING, OTHER_FLOW = Change("steady"), Change("width")
EXAMPLES = {
    "lost_chunk": [
        Call(FLOW[0], force="flow", stop=Stop("flow", 4, SIGKILL, ".partial/done/c/")),
        delete(UNFINISHED[0]),
    ],
    "two_calls": [
        Call(force="merge", pause=Pause("merge", 1), seconds=seconds(MERGING, MASKS[0], MASKS[3])),
    ],
    "edited_masks": [Edit(MASKS[0], deletes_sums=True), Call(), MERGING],
    "forced_and_interrupted": [Call(force="merge", stop=Stop("merge", 0, SIGINT))],
    "notes_among_masks": [put(MASKS[0]), MERGING],
    "purge_with_split": [delete(f"{FLOW[0]}/SHA256SUMS"), Call(FLOW[0], split=True)],
    "broken_frame": [BreakFrame("blackswan"), MERGING, Call(keep_going=True)],
    "interrupted_and_reverted": [MERGING, Call(stop=Stop("merge", 0, SIGKILL)), GoBack()],
    "edited_masks_deleted": [Edit(MASKS[0], deletes_sums=True), Call(), delete(MASKS[0])],
    "one_sequence_and_back": [MERGING, Call(MASKS[0]), GoBack()],
    "metadata_of_a_single_job": [
        *(Call(MASKS[0], force="merge"), MERGING, Call(), GoBack()),
        delete(f"{MASKS[0]}/.record.json"),
    ],
    "forced_and_finished_unseen": [
        Call(FLOW[0], force="flow", stop=Stop("flow", 0, SIGKILL, ".record")),
        *(Call(), delete(FLOW[0]), Call(FLOW[0])),
    ],
    "purged_masks": [delete(f"{MASKS[0]}/SHA256SUMS"), delete(f"{MASKS[0]}/*.png")],
    "notes_in_a_store_with_a_copy": [Call(FLOW[0], force="flow"), put(FLOW[0]), OTHER_FLOW],
    "store_restored_under_a_call": [
        OTHER_FLOW,
        Call(pause=Pause("score", 0), seconds=seconds(OTHER_FLOW, FLOW[0])),
    ],
}
