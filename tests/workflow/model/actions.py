"""What users do to a project, and the strategies that draw it."""

from signal import SIGINT, SIGKILL
from typing import NamedTuple

from hypothesis import strategies as st

from tests.workflow.model.calls import Pause, Stop

NAMES = ("blackswan", "camel", "cows")
EXPERIMENTS = ("proposals", "flow_only")  # a bundled network, and a trained one
# The values of each setting, of which a project starts with the first, and a step that it changes.
SETTINGS = {
    "steady": ((1, 2), "merge"),
    "sequences": ((NAMES[:2], NAMES, NAMES[1:]), "components"),
    "width": ((16, 24), "flow"),
    "steps": ((1, 2), "train"),
}
TABLE = "results/davis_table.csv"
FLOW = [f"results/flow/davis/{name}/dis_fast.zarr" for name in NAMES]
MASKS = [f"results/masks/davis/{one}/seed0/{name}" for one in EXPERIMENTS for name in NAMES]
AREAS = [
    *(f"results/{stage}/**/*" for stage in ("masks", "flow", "runs", "components", "datasets")),
    *(f"results/{stage}/**/*" for stage in ("scores", "replaced")),
    *("results/**/*", "results/*", "results/**/SHA256SUMS", "results/**/.*", ".snakemake/**/*"),
]
USERS_FILES = ("notes.txt", ".notes", "mine/notes.txt", "notes.json")
UNFINISHED = [
    "results/**/*.partial/flow/c/**/0",
    "results/**/*.partial/**/*",
    "results/**/.*.begun",
]


class Change(NamedTuple):
    """Give a setting the value that comes so many places after its present one."""

    setting: str
    places: int = 1


class GoBack(NamedTuple):
    """Restore the settings from before the last change."""


class Place(NamedTuple):
    """A path, by its number among those that match a pattern."""

    pattern: str
    number: int


class Harm(NamedTuple):
    """Delete or damage a file. To delete a folder is to delete all of it."""

    place: Place
    how: str  # delete, truncate or overwrite


class Put(NamedTuple):
    """Put a file of one's own beside a file, or into a folder."""

    place: Place
    name: str


class Edit(NamedTuple):
    """Paint in a mask. The manual says to delete its checksums then."""

    masks: str
    deletes_sums: bool


class BreakFrame(NamedTuple):
    """Cut off a frame at its source. It is mended after the next call."""

    sequence: str


class Second(NamedTuple):
    """Another call, perhaps with another setting, while the first is at work."""

    target: str
    change: Change | None


class Call(NamedTuple):
    target: str = TABLE
    force: str | None = None
    split: bool = False
    keep_going: bool = False
    cores: int = 1
    stop: Stop | None = None
    pause: Pause | None = None
    seconds: tuple[Second, ...] = ()


def one_of(*values):
    return st.sampled_from(values)


def places(patterns):
    return st.builds(Place, one_of(*patterns), st.integers(0, 99))


def harms(patterns):
    return st.builds(Harm, places(patterns), one_of("delete", "delete", "truncate", "overwrite"))


def puts(patterns):
    return st.builds(Put, places(patterns), one_of(*USERS_FILES))


def calls(**fixed):
    drawn = {"split": one_of(False, False, True), "keep_going": one_of(False, False, True)}
    drawn |= {"cores": one_of(1, 1, 1, 2)}
    return st.fixed_dictionaries(drawn | fixed).map(lambda fields: Call(**fields))


CHANGES = st.builds(Change, one_of(*SETTINGS), one_of(1, 2))
TARGETS = one_of(*[TABLE] * 6, *MASKS, *FLOW)
RULES = one_of("merge", "merge", "flow", "train", "components", "score", "table", "prepare")


@st.composite
def busy_calls(draw, **fixed):
    """Draw actions that end with a call, and a step which that call has a reason to run."""
    if draw(st.booleans()):
        change = draw(CHANGES)
        return [change, draw(calls(**fixed))], SETTINGS[change.setting][1]
    step = draw(RULES)
    return [draw(calls(force=st.just(step), **fixed))], step


@st.composite
def interruptions(draw):
    (*before, call), step = draw(busy_calls())
    stop = Stop(
        draw(one_of(step, step, step, None)),
        draw(st.integers(0, 12) | st.integers(0, 80)),
        draw(SIGNALS),
    )
    after = st.lists(harms(UNFINISHED) | puts(UNFINISHED) | st.just(GoBack()), max_size=2)
    return [*before, call._replace(stop=stop), *draw(after)]


@st.composite
def purges(draw):
    """Draw a call that is stopped between the chunks of a store, and harm to that store."""
    before, force = draw(one_of(([Change("width")], None), ([], "flow")))
    stop = Stop("flow", draw(st.integers(1, 8)), draw(SIGNALS), within=".partial/done/c/")
    return [*before, draw(calls())._replace(force=force, stop=stop), draw(harms(UNFINISHED[:2]))]


@st.composite
def overlaps(draw):
    (*before, call), step = draw(busy_calls(cores=st.just(1)))
    seconds = draw(
        st.lists(st.builds(Second, TARGETS, CHANGES | st.none()), min_size=1, max_size=2)
    )
    pause = Pause(draw(one_of(step, "merge", "score")), draw(one_of(1, 0)))
    return [*before, call._replace(pause=pause, seconds=tuple(seconds))]


def in_turn(*strategies):
    return st.tuples(*strategies).map(list)


SIGNALS = one_of(SIGKILL, SIGINT)
EDITS = st.builds(Edit, one_of(*MASKS), one_of(True, True, False))
BROKEN = st.builds(BreakFrame, one_of(*NAMES))
# An episode is a few actions that bear on each other. Single actions would rarely meet.
EPISODES = st.one_of(
    in_turn(CHANGES),
    in_turn(st.just(GoBack())),
    in_turn(calls(target=TARGETS, force=st.none() | RULES)),
    in_turn(harms(AREAS)),
    in_turn(harms(AREAS), harms(AREAS), calls(target=TARGETS)),
    in_turn(puts(AREAS), puts(AREAS[:3]), CHANGES),
    in_turn(EDITS, calls(), CHANGES | harms(AREAS[:1])),
    in_turn(BROKEN, CHANGES, calls(keep_going=one_of(True, True, False))),
    interruptions(),
    interruptions().map(list),  # `one_of` would drop the same strategy
    purges(),
    overlaps(),
)
MIN_ACTIONS = 6


@st.composite
def histories(draw):
    """Draw whether a project starts with finished results, and what then happens to it."""
    is_finished, actions = draw(one_of(True, True, True, False)), []
    while len(actions) < MIN_ACTIONS:
        actions += draw(EPISODES)
    return is_finished, actions
