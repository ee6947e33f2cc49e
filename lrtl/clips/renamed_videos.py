"""Let the results of a collection's video follow it when it is renamed."""

from contextlib import suppress
from itertools import count
from pathlib import Path

from lrtl.clips.clip_masks import (
    COLLECTION,
    SUMMARY,
    WORK,
    collection_around,
    has_results,
    read_sources,
)
from lrtl.clips.folder import OutputFolder
from lrtl.clips.records import read_record
from lrtl.clips.references import locate, reference_to
from lrtl.clips.renaming import is_at, lost_reference, rename_shots, with_name
from lrtl.clips.same_footage import is_same_footage
from lrtl.clips.shot_data.ownership import make_way
from lrtl.clips.shot_data.staging import (
    finish_staged,
    holding,
    holding_collection,
)
from lrtl.files.collections import TABLE
from lrtl.files.outputs import EARLIER
from lrtl.media.decoding import content_of, is_image


def follow_renamed_video(out: Path, clip: Path) -> None:
    """Move the results of a collection's renamed video into its new output folder.

    Results of another recording that are in that folder get a folder of their own. Those of an
    earlier copy of the video are set aside, unless they are archived or have repairs or edits.
    The next call finishes an interrupted move.
    """
    if not (root := collection_around(out)) or is_image(clip):
        return
    try:
        content = content_of(clip)
    except ValueError:  # the job names what is wrong with it
        return
    if content not in _contents_in(out) and (_contents_in(out) or _former_folder(out, content)):
        with holding_collection(root):  # another job may have moved any folder meanwhile
            former = _former_folder(out, content)
            archived = (read_record(root / COLLECTION) or {}).get("archived", ())
            _vacate(out, clip, must_stay=former is not None or out.name in archived)
            if former:
                _move_results(former, out)
    finish_staged(out)
    if len(sources := read_sources(out)) == 1:
        ((name, (path, made_of)),) = sources.items()
        if name != out.name and path != reference_to(clip) and made_of == content:
            rename_shots(out, {reference_to(clip): {name: out.name}}, sources)


def _finished(out: Path) -> dict[str, list[str]]:
    """Read the entries of an index whose shots have results."""
    return {name: source for name, source in read_sources(out).items() if has_results(out, name)}


def _contents_in(out: Path) -> set[str]:
    return {content for _, content in _finished(out).values()}


def _former_folder(out: Path, content: str) -> Path | None:
    """Find the folder beside `out` of a video that had some content, and is no longer there."""
    others = {
        folder: path
        for folder in sorted(out.parent.glob("*/"))
        for name, (path, made_of) in read_sources(folder).items()
        if made_of == content and has_results(folder, name)
    }
    paths = locate(others.values(), out)
    return next((one for one, path in others.items() if not is_at(paths[path], content)), None)


def _vacate(out: Path, clip: Path, must_stay: bool) -> None:
    """Take the results of another recording out of the folder of a video."""
    if not (sources := _finished(out)):
        return
    results = OutputFolder(out, predicts=True, name=out.name)
    if not must_stay and all(_is_replaced(results, name, clip) for name in sources):
        for name in sources:
            results.set_aside(name, str(clip), f"{clip} has changed since it was segmented")
        return
    folders = (out.with_name(f"{out.name}-{number}") for number in count(2))
    _move_results(out, place := next(folder for folder in folders if not folder.exists()))
    reference = lost_reference(clip.name, place.name)
    rename_shots(place, {reference: with_name([*sources], place.name)}, sources)


def _is_replaced(results: OutputFolder, name: str, clip: Path) -> bool:
    """Tell whether a clip gives the rows of a shot anew, and no work of the user is lost."""
    with suppress(ValueError):  # the shot or the clip is damaged
        data = results.shot(name)
        return not (data.repairs or results.edit_of(name)) and is_same_footage(data, clip)
    return False


def _move_results(former: Path, out: Path) -> None:
    """Move all but the job's own outputs and records. `WORK` goes last, as it has the index."""
    out.mkdir(exist_ok=True)
    with holding(former):  # waits for an export
        make_way(former, TABLE, SUMMARY)
        for file in (TABLE, SUMMARY):  # so that its job runs if the name returns
            (former / file).unlink(missing_ok=True)
    for path in sorted(former.glob("[!.]*"), key=lambda path: path.name == WORK):
        stays = path.name == EARLIER and (out / EARLIER).exists()
        if not (stays or path.name.startswith((TABLE, SUMMARY))):
            make_way(out, path.name)
            path.replace(out / path.name)
