"""Recognise a clip that has been renamed, and let its results follow it."""

import logging
from collections import Counter, defaultdict
from collections.abc import Mapping
from pathlib import Path

from lrtl.clips.clip_masks import (
    ENDINGS,
    RECORD,
    SUMMARY,
    WORK,
    files_of_shot,
    read_sources,
    write_sources,
)
from lrtl.clips.naming import Sources, clip_name
from lrtl.clips.references import locate, reference_to
from lrtl.clips.shot_data.staging import (
    collection_around,
    finish_staged,
    holding,
    holding_collection,
    stage_move,
    staged,
)
from lrtl.files.collections import TABLE
from lrtl.files.whole import LONGEST_NAME
from lrtl.media.decoding import content_of, is_image
from lrtl.media.paths import folded, name_of

type Renamed = dict[Path, dict[str, str]]  # for each clip, the old and new names of its shots

logger = logging.getLogger(__name__)


def follow_renamed(out: Path, contents: Mapping[Path, str], sources: Sources) -> None:
    """Give the results of renamed clips to those clips, under their new names if all are free.

    Args:
        out: the output folder.
        contents: the content hash of each clip of a call.
        sources: the shots in the folder.
    """
    if renamed := _find_renamed(out, contents, sources):
        _rename(out, renamed, sources)


def follow_renamed_video(out: Path, clip: Path) -> None:
    """Move the results of a collection's renamed video into its new output folder.

    The next call finishes an interrupted move.
    """
    if not (root := collection_around(out)) or is_image(clip):
        return
    if not (out / WORK).exists() and _former_folder(out, clip):
        with holding_collection(root):
            if former := _former_folder(out, clip):  # unless a copy of the video has taken it
                _move_results(former, out)
    finish_staged(out)
    if len(sources := read_sources(out)) == 1:
        ((name, (path, content)),) = sources.items()
        if name != out.name and path != reference_to(clip) and content == content_of(clip):
            _rename(out, {clip: {name: out.name}}, sources)


def _former_folder(out: Path, clip: Path) -> Path | None:
    """Find the folder beside `out` of a video that had the content of a clip, and is gone."""
    others = {
        folder: source
        for folder in sorted(out.parent.glob("*/"))
        for source in read_sources(folder).values()
    }
    paths = locate((path for path, _ in others.values()), out)
    gone = {content: one for one, (path, content) in others.items() if not paths[path].exists()}
    return gone.get(content_of(clip)) if gone else None


def _move_results(former: Path, out: Path) -> None:
    """Move all but the job's own outputs and records. `WORK` goes last, as it has the index."""
    out.mkdir(exist_ok=True)
    with holding(former):  # waits for an export
        (former / SUMMARY).unlink(missing_ok=True)  # so that its job runs if the name returns
    for path in sorted(former.glob("[!.]*"), key=lambda path: path.name == WORK):
        if not path.name.startswith((TABLE, SUMMARY)):
            path.replace(out / path.name)


def _rename(out: Path, renamed: Renamed, sources: Sources) -> None:
    leaving = {name for names in renamed.values() for name in names}
    index = {name: [*source] for name, source in sources.items() if name not in leaving}
    is_free = _are_free(out, renamed, leaving, {*index})
    with holding(out), staged(out) as stage:
        for clip, names in renamed.items():
            logger.info(f"{clip} was renamed, and keeps the results of {', '.join(names)}")
            for old, new in names.items():
                index[new if is_free else old] = [reference_to(clip), sources[old][1]]
                for file, moved in zip(files_of_shot(old), files_of_shot(new), strict=True):
                    if is_free and (out / file).exists():
                        stage_move(stage, file, moved)
        write_sources(stage, index)


def _find_renamed(out: Path, contents: Mapping[Path, str], sources: Sources) -> Renamed:
    """Find the clips with the content of one that is gone. A copy is a clip of its own."""
    shots = defaultdict[tuple[str, str], list[str]](list)
    for name, (path, content, *_) in sources.items():
        shots[path, content].append(name)
    known = {_identity(path, content) for path, content in shots}
    new = [clip for clip, content in contents.items() if _identity(clip, content) not in known]
    if not {contents[clip] for clip in new} & {content for _, content in shots}:
        return {}
    given = {_identity(clip, content) for clip, content in contents.items()}
    references, paths = {*map(reference_to, contents)}, locate((path for path, _ in shots), out)
    gone = defaultdict[str, list[str]](list)
    for path, content in shots:
        may_be_there = path not in references and paths[path].exists()
        if not may_be_there and _identity(path, content) not in given:
            gone[content].append(path)
    new = [clip for clip in new if not is_image(clip)]  # a photo's mask has the photo's name
    found = {clip: gone[contents[clip]].pop(0) for clip in new if gone[contents[clip]]}
    # A path that has the results of another file gets no more, unless that file was renamed too.
    occupied, renamed = {path for path, _ in shots} - {*found.values()}, {}
    for clip in (clip for clip in found if reference_to(clip) not in occupied):
        names = shots[found[clip], contents[clip]]
        renamed[clip] = {name: name_of(clip) + name[len(clip_name(names)) :] for name in names}
    return renamed


def _identity(clip: Path | str, content: str) -> tuple[str, str]:
    """Give what `earlier_outputs` knows a moved clip by."""
    return folded(name_of(Path(clip))), content


def _are_free(out: Path, renamed: Renamed, leaving: set[str], staying: set[str]) -> bool:
    """Tell whether shots can take their new names. Early releases have records elsewhere."""
    new = [name for names in renamed.values() for name in names.values()]
    wanted = Counter(folded(name + ending) for name in new for ending in ENDINGS)
    vacated = {folded(name + ending) for name in leaving for ending in ENDINGS}
    taken = {folded(path.name) for path in out.iterdir()} - vacated | {*map(folded, staying)}
    return (
        all(count == 1 and file not in taken for file, count in wanted.items())
        and all(len(name.encode()) <= LONGEST_NAME for name in new)
        and all((out / RECORD.format(name)).exists() for name in leaving)
    )
