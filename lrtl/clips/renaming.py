"""Recognise a clip that has been renamed, and let its results follow it."""

import logging
from collections import Counter, defaultdict
from collections.abc import Collection, Mapping
from contextlib import suppress
from itertools import count
from pathlib import Path

from lrtl.clips.clip_masks import (
    ENDINGS,
    RECORD,
    files_of_shot,
    write_sources,
)
from lrtl.clips.naming import Sources, clip_name
from lrtl.clips.references import GONE, locate, reference_to
from lrtl.clips.shot_data.pictures import own_files
from lrtl.clips.shot_data.staging import (
    holding,
    stage_move,
    staged,
)
from lrtl.files.whole import LONGEST_NAME
from lrtl.media.decoding import content_of, is_image
from lrtl.media.paths import folded, name_of

type Recording = tuple[str, str]  # the reference to a clip, and the content that it had
type Renamed = dict[
    str, dict[str, str]
]  # by a clip's reference, the old and new names of its shots

logger = logging.getLogger(__name__)


def follow_renamed(out: Path, contents: Mapping[Path, str], sources: Sources) -> None:
    """Give the results of renamed clips to those clips, under their new names if all are free.

    Results of another recording that had such a name stay in the folder, under a numbered name.

    Args:
        out: the output folder.
        contents: the content hash of each clip of a call.
        sources: the shots in the folder.
    """
    if renamed := _find_renamed(out, contents, sources):
        rename_shots(out, renamed, sources)


def rename_shots(out: Path, renamed: Renamed, sources: Sources) -> None:
    """Give shots other clips, and their new names if all are free."""
    leaving = {name for names in renamed.values() for name in names}
    index = {name: [*source] for name, source in sources.items() if name not in leaving}
    with holding(out), staged(out) as stage:
        is_free = _are_free(out, renamed, leaving, {*index})
        for clip, names in renamed.items():
            _say_renamed(clip, names, is_free)
            for old, new in names.items():
                index[new if is_free else old] = [clip, sources[old][1]]
                moving = own_files(out, old) if is_free and new != old else ()
                for file, moved in zip(files_of_shot(old), files_of_shot(new), strict=True):
                    if file in moving:
                        stage_move(stage, file, moved)
        write_sources(stage, index)


def _say_renamed(clip: str, names: dict[str, str], is_free: bool) -> None:
    old, file = ", ".join(names), Path(clip).name
    if Path(clip).parent.parent == GONE:
        new = f", as {', '.join(names.values())}," * is_free
        logger.warning(
            f"{file} is another recording now. The results of {old} stay{new} until a call "
            "finds their recording under its new name."
        )
    else:
        logger.info(f"{file} was renamed, and keeps the results of {old}")


def _find_renamed(out: Path, contents: Mapping[Path, str], sources: Sources) -> Renamed:
    """Find the clips with the content of one that is gone. A copy is a clip of its own."""
    shots = defaultdict[Recording, list[str]](list)
    for name, (path, content, *_) in sources.items():
        shots[path, content].append(name)
    given = {reference_to(clip): content for clip, content in contents.items()}
    new = _without_results(contents, shots.keys())
    if not (wanted := {contents[clip] for clip in new} & {content for _, content in shots}):
        return {}
    moved = {_identity(clip, content) for clip, content in contents.items() if clip not in new}
    paths, gone = locate((path for path, _ in shots), out), defaultdict[str, list[str]](list)
    for path, content in (one for one in shots if one[1] in wanted):
        if path in given:
            is_there = given[path] == content
        else:
            is_there = _identity(path, content) in moved or is_at(paths[path], content)
        gone[content] += [path] * (not is_there)
    found = {clip: gone[contents[clip]].pop(0) for clip in new if gone[contents[clip]]}
    vacated = (paths[path] for path in found.values() if path not in given)
    if others := {path: content for path in vacated if (content := _content_at(path))}:
        return _find_renamed(out, others | {**contents}, sources)  # they may be renamed too
    taken = {*map(folded, sources), *(folded(name_of(clip)) for clip in contents)}
    return _new_names({clip: (path, contents[clip]) for clip, path in found.items()}, shots, taken)


def _new_names(
    found: dict[Path, Recording], shots: dict[Recording, list[str]], taken: set[str]
) -> Renamed:
    """Name the results of renamed clips, and those of other recordings that they displace."""
    renamed: Renamed = {}
    for clip, recording in found.items():
        reference, name = reference_to(clip), name_of(clip)
        for occupant in (one for one in shots if one[0] == reference):
            name = clip_name(shots[occupant]) or name
            if occupant not in found.values():
                others = (f"{name}-{number}" for number in count(2))
                other = next(o for o in others if not any(t.startswith(folded(o)) for t in taken))
                renamed[lost_reference(reference, other)] = with_name(shots[occupant], other)
        renamed[reference] = with_name(shots[recording], name)
    return renamed


def _without_results(contents: Mapping[Path, str], made: Collection[Recording]) -> list[Path]:
    """List the clips whose results `earlier_outputs` would not find, given paths and contents."""
    known, paths = {_identity(*one) for one in made}, {path for path, _ in made}
    return [
        clip
        for clip, content in contents.items()
        if (reference_to(clip), content) not in made
        if reference_to(clip) in paths or _identity(clip, content) not in known
        if not is_image(clip)  # a photo's mask has the photo's name
    ]


def with_name(shots: list[str], name: str) -> dict[str, str]:
    """Give the shots of a clip the name of another, with their numbers."""
    return {shot: name + shot[len(clip_name(shots)) :] for shot in shots}


def lost_reference(reference: str, name: str) -> str:
    """Make the reference to a recording of unknown place, whose results have some name."""
    return str(GONE / name / Path(reference).name)


def is_at(path: Path, content: str) -> bool:
    """Tell whether a recording is at a path. One that cannot be read may still be."""
    return path.exists() and _content_at(path) in (content, None)


def _content_at(path: Path) -> str | None:
    with suppress(ValueError, OSError):
        return content_of(path)
    return None


def _identity(clip: Path | str, content: str) -> tuple[str, str]:
    """Give what `earlier_outputs` knows a moved clip by."""
    return folded(name_of(Path(clip))), content


def _are_free(out: Path, renamed: Renamed, leaving: set[str], staying: set[str]) -> bool:
    """Tell whether shots can take their new names. Early releases have records elsewhere."""
    new = [name for names in renamed.values() for name in names.values()]
    wanted = Counter(folded(name + ending) for name in new for ending in ENDINGS)
    vacated = {folded(file) for name in leaving for file in own_files(out, name)}
    taken = {folded(path.name) for path in out.iterdir()} - vacated | {*map(folded, staying)}
    return (
        all(count == 1 and file not in taken for file, count in wanted.items())
        and all(len(name.encode()) <= LONGEST_NAME for name in new)
        and all((out / RECORD.format(name)).exists() for name in leaving)
    )
