"""Tell what was found in the shots of an output folder: in words, and as a page to look at."""

import logging
from math import prod
from pathlib import Path
from statistics import median

from lrtl.clips.clip_masks import MOTION_SHEET, OVERLAY, SHEET
from lrtl.clips.damage import describe_damage
from lrtl.clips.failures import Failures
from lrtl.clips.folder import OutputFolder
from lrtl.clips.frame_clock import FrameClock
from lrtl.clips.id_doubts import find_losses, list_doubts
from lrtl.clips.ignored import percent
from lrtl.clips.page import VIEWER, Summary, is_viewer, write_page
from lrtl.clips.shot_data.contacts import count_open, describe_contacts
from lrtl.clips.shot_data.manifest import Timeline
from lrtl.clips.shot_data.paths import is_fixed, trace_paths
from lrtl.clips.shot_data.pictures import picture_sums
from lrtl.clips.shot_data.staging import holding
from lrtl.clips.shot_data.timeline import BRIEF_HINT, ends_inside, has_removals, missing_fraction
from lrtl.clips.waiting import refusals
from lrtl.compat.outputs import PREDICTED
from lrtl.media.bars import Bars
from lrtl.media.spans import spans
from lrtl.objects.counting.pace import Pace
from lrtl.postprocess.doubts import advice_on_network, doubts_of_network, find_doubts
from lrtl.postprocess.notes import describe_gaps, describe_methods
from lrtl.postprocess.scene import BY_NETWORK, frames_of

MIN_BRIEF_FRAMES = 3  # the user is told if this many frames have foreground without an id
HINTS = (
    "For slow motion try --every 4. Crop the clip if objects are narrower than a fiftieth of the "
    "frame. An object that fills most of the frame is taken for the background."
)
EARLIER_PREDICTION = "An earlier release made these masks without ids; remove them to get ids."
MISSED = "something moves outside the masks."
UNCERTAIN = 'Contacts or gaps with uncertain ids: {}; "Next doubtful" in the viewer visits them.'

logger = logging.getLogger(__name__)


def report(names: list[str], folder: OutputFolder) -> None:
    """Write the viewer for all shots in the folder, and describe those of this call."""
    page = folder.path / VIEWER
    hint = f"To view the results, open {page}"
    with holding(folder.path):
        summaries = _summaries(folder)
        if page.exists() and not is_viewer(page):
            hint = f"No viewer was written, because {page} is a file of yours; rename it"
        elif summaries:
            write_viewer(folder, [*summaries.values()])
    if lines := [describe(folder, summaries[name]) for name in names if name in summaries]:
        logger.info("\n".join([*lines, hint]))


def stage_viewer(folder: OutputFolder, name: str, stage: Path) -> None:
    """Add the viewer to a stage that has new ids of a shot, unless it is a file of the user's."""
    if not (page := folder.path / VIEWER).exists() or is_viewer(page):
        summaries = _summaries(folder) | {name: summarise(folder, name, stage)}
        write_viewer(folder, [*summaries.values()], stage)


def _summaries(folder: OutputFolder) -> dict[str, Summary]:
    summaries, unreadable = {}, Failures()
    for name in folder.sources():
        if not folder.lacking(name):
            with unreadable.caught(name):
                summaries[name] = summarise(folder, name)
    for error in unreadable:
        logger.warning(f"The viewer leaves out {error}")
    return summaries


def summarise(out: OutputFolder, name: str, stage: Path | None = None) -> Summary:
    """Describe a shot: its timeline, stability, and a remark if the masks deserve one.

    A `stage` has the shot's new ids and timeline.

    Raises:
        ValueError: one of its files is damaged.
    """
    masks, objects, *_ = out.files(name)
    data, has_ids = out.shot(name, stage), objects in out.needed(name)
    summary, about = data.summary(), data.findings
    summary |= {"name": name, "stability": about.get("stability")}
    pictures = {e for e in picture_sums(out.path, name, stage) if (out.path / (name + e)).exists()}
    summary |= {"sheet": SHEET in pictures and has_ids, "overlay": OVERLAY in pictures}
    summary |= {"motion_sheet": MOTION_SHEET in pictures}
    summary |= {"has_ids": has_ids, "is_photo": out.is_photo(name)}
    summary["reasons"] = []  # for doubtful frames, each behind its first and last frame
    if (scene := about.get("scene", {})).get(BY_NETWORK) or not has_ids:
        doubtful = frames_of(summary, "doubtful") | frames_of(scene, "missed")
        summary["doubtful"] = spans(sorted(doubtful))
        summary["reasons"] += [[*span, MISSED] for span in scene.get("missed", ())]
        status, remark = _remark_on_network(summary, scene)
        notes = [EARLIER_PREDICTION] if (masks / PREDICTED).exists() else []
    else:
        status, remark = _remark(summary, scene)
        notes = describe_methods(scene, len(summary["frames"]))
    notes += describe_gaps(scene, summary["objects"], len(summary["frames"]))
    if repairs := about.get("repairs"):
        summary["repairs"] = repairs
        notes.append(f"Repairs of the ids: {len(repairs)}.")
    summary |= describe_contacts(about, summary["frames"], data.stored_rows)
    contacts = [contact[:2] for contact in summary.get("uncertain", ())]
    paths = summary.pop("paths", None)  # which 0.12.0 did not store
    length, inside = len(summary["frames"]), set[tuple[int, int]]()
    has_paths = is_fixed(scene.get("fixed_camera", ()), length)
    if data.manifest and has_paths:
        summary["paths"] = paths or trace_paths(data.stored_rows(), prod(data.manifest.size))
        inside = ends_inside(data.stored_rows(), data.manifest.size)
    if scene.get("closed"):
        inside = {(one["id"], t) for one in summary["objects"] for t in _ends(one)}
    summary["missing"] = missing_fraction(summary["objects"], length, inside)
    losses = find_losses(data, summary, inside) if data.manifest and has_paths else []
    if doubts := list_doubts(data, summary, losses):
        status, notes = (
            status or "doubtful",
            [f"The ids are doubtful: {'; '.join(doubts)}.", *notes],
        )
    lost = [[*span, f"{loss.reason}."] for loss in losses for span in loss.stretches]
    summary["reasons"] += lost
    summary["doubtful"] = sorted(summary["doubtful"] + contacts + [one[:2] for one in lost])
    record = data.record
    if shot := record.get("shot"):
        summary["pauses"] = _long_pauses(data.stored_timeline(), shot)
        summary["numbers"] = {key: shot.get(key, []) for key in ("first", "every", "damaged")}
    if any(bars := Bars(*record.get("shot", {}).get("bars", ()))):
        notes.append(describe_bars(bars))
    if fraction := record.get("settings", {}).get("ignored fraction"):
        notes.append(f"--ignore left out {percent(fraction)} of each frame.")
    if damage := describe_damage(about.get("damaged", ()), record):
        summary["damage"] = damage
        notes.append(f"The clip is damaged: {damage}.")
    count = summary.get("unlabelled_frames", 0)
    if has_removals(about):  # the user knows why that foreground has no id
        count = min(count, data.unrepaired().count_unlabelled())
    if summary["objects"] and count >= MIN_BRIEF_FRAMES:
        shadows = " Reflections and shadows get none." * bool(frames_of(scene, "fixed_camera"))
        notes.append(f"In {count} frames some foreground has no object id.{shadows} {BRIEF_HINT}")
    return summary | {"status": status, "remark": " ".join([remark, *notes]).strip()}


def _ends(listed: Summary) -> tuple[int, int]:
    return listed["spans"][0][0], listed["spans"][-1][1]


def _long_pauses(timeline: Timeline, shot: Summary) -> list[int]:
    """List the frames after the pauses through which only a resting object keeps its id."""
    pauses = FrameClock(timeline.times, timeline.slots).pauses(shot.get("every", 1)) or {}
    return [t for t, frames in pauses.items() if frames >= Pace.at(shot.get("rate")).long_pause]


def describe_bars(bars: Bars) -> str:
    """Say which black bars were not segmented."""
    sides = ", ".join(
        f"{width} px at the {side}" for side, width in bars._asdict().items() if width
    )
    return f"Black bars in which nothing moves were left out: {sides}."


def describe(out: OutputFolder, summary: Summary) -> str:
    """Say how many objects a shot has and where its masks are."""
    count, (masks, objects, *_) = len(summary["objects"]), out.files(summary["name"])
    frames = len(summary["frames"])
    found = f"{count} object{'s' * (count != 1)} in {frames} frame{'s' * (frames != 1)}"
    found += f", usually {usual} in view" if count > 1 and (usual := summary.get("in_view")) else ""
    line = f"{summary['name']}: {found}."
    if not summary.get("no_masks"):
        line += f" Masks are in {masks}/"
        line += f", object ids in {objects}/" if summary["has_ids"] else ""
    uncertain = count_open(summary)
    remark = f"{summary['remark']} {UNCERTAIN.format(uncertain) if uncertain else ''}".strip()
    return f"{line}\n  {remark}" if remark else line


def write_viewer(out: OutputFolder, summaries: list[Summary], to: Path | None = None) -> None:
    """Write the page that plays the shots of a folder. It needs only the files beside it."""
    sources = out.sources()
    shots = [one | {"source": sources[one["name"]][0]} for one in summaries]
    damage = [f"{Path(s['source']).name}: {s['damage']}" for s in shots if "damage" in s]
    write_page((to or out.path) / VIEWER, shots, [*refusals(out.path).values(), *damage])


def _remark_on_network(summary: Summary, scene: Summary) -> tuple[str, str]:
    """Do what `_remark` does for the masks of `lrtl predict`."""
    frames, marked = len(summary["frames"]), summary["foreground_frames"]
    empty = f"{frames - marked} of {frames} frames are empty." if marked < frames else ""
    if doubts := doubts_of_network(scene, summary["area"]):
        remark = f"The masks are doubtful: {'; '.join(doubts)}. {advice_on_network(scene)} {empty}"
        return "doubtful", remark.strip()
    return "" if marked else "empty", empty


def _remark(summary: Summary, scene: Summary) -> tuple[str, str]:
    """Return a status of "empty", "doubtful" or "", and what the user should know about it."""
    frames, stability = len(summary["frames"]), summary["stability"]
    if not summary["foreground_frames"]:
        return "empty", f"The masks are empty: nothing was found that moves independently. {HINTS}"
    if not summary["objects"]:
        some = f"{summary['foreground_frames']} of {frames} frames have some foreground"
        return "empty", f"{some}, but it is too brief or too small to be an object. {BRIEF_HINT}"
    if doubts := find_doubts(stability, scene, frames, median(summary["area"])):
        return "doubtful", f"The masks are doubtful: {'; '.join(doubts)}."
    return "", ""
