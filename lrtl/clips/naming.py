"""Give every clip an output name of its own, which stays the same in later calls."""

import logging
import os
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import count, takewhile
from pathlib import Path

from lrtl.clips.references import passes_through, reference_to
from lrtl.media.paths import folded, name_of, safe_name

Sources = Mapping[str, Sequence[str]]  # an output's name to its clip's reference and checksum
MAX_PREFIX = 3  # folder names before the name of a clip

logger = logging.getLogger(__name__)


def clip_name(shots: Iterable[str]) -> str:
    """Return the name that the shots of one clip share.

    >>> clip_name(["cam_1"]), clip_name(["cam_1", "cam_10"]), clip_name(["cam", "cam_2"])
    ('cam_1', 'cam', 'cam')
    """
    columns = zip(*(shot.split("_") for shot in shots), strict=False)
    return "_".join(words[0] for words in takewhile(lambda words: len({*words}) == 1, columns))


def earlier_outputs(contents: Mapping[Path, str], sources: Sources) -> dict[Path, list[str]]:
    """Find the outputs that earlier calls made of each clip, whatever they called them.

    A clip is recognised by its path. A moved or copied clip is recognised by its name and content.

    Args:
        contents: the content hash of each clip.
        sources: the outputs in a folder. An empty hash stands for any content.
    """
    by_path: dict[str, list[str]] = defaultdict(list)
    for name, (path, *_) in sources.items():
        by_path[path].append(name)
    found = {clip: by_path.pop(reference_to(clip), []) for clip in contents}
    moved: dict[tuple[str, str], list[str]] = {}
    for path, names in by_path.items():
        for name in (name_of(Path(path)), clip_name(names)):
            moved.setdefault((folded(name), sources[names[0]][1]), []).append(path)
    for clip in (clip for clip in contents if not found[clip]):
        name = folded(name_of(clip))
        paths = moved.get((name, contents[clip])) or moved.get((name, ""), [])
        found[clip] = next((by_path.pop(path) for path in paths if path in by_path), [])
    return found


def choose_names(
    earlier: Mapping[Path, list[str]],
    sources: Sources,
    taken: Mapping[str, str],
    files_of: Callable[[Path, str], set[str]],
) -> dict[Path, str]:
    """Name the outputs of clips, so that no clip gets the files of another.

    A clip keeps its name from an earlier call. Like names get the folders that tell them apart in
    front (`camA_IMAG0001`), or else their suffix (`a_mov`) or a number (`a-2`). Names are alike
    if they are equal when `folded`, so that the folder can be copied to any system.

    Args:
        earlier: the result of `earlier_outputs`.
        sources: the outputs in the folder.
        taken: the files in the folder, each with the name of the output that it belongs to.
        files_of: lists the files that a clip would get under a name.
    """
    new = [clip for clip, names in earlier.items() if not names]
    prefixes = _prefixes(new, [sources[name][0] for name in {*taken.values()} & {*sources}])
    names: dict[Path, str] = {}
    owners: dict[str, set[str]] = defaultdict(set)
    for file, owner in taken.items():
        owners[folded(file)].add(owner)
    chosen: set[str] = set()
    for clip in sorted(earlier, key=lambda clip: not earlier[clip]):
        own = earlier[clip]
        for name in _candidates(clip, own, prefixes.get(_parent(clip), [""])):
            files = files_of(clip, name)
            added = {folded(file) for file in files if taken.get(file) not in own}
            if not added & chosen and all(owners[file] <= {*own} for file in added):
                names[clip] = name
                chosen |= {*map(folded, files)}
                break
        if names[clip] != name_of(clip):
            logger.info(f"{clip}: its outputs are called {names[clip]}")
    return names


def _candidates(clip: Path, earlier: list[str], prefixes: list[str]) -> Iterator[str]:
    plain = name_of(clip)
    if earlier:
        is_plain = all(re.fullmatch(rf"{re.escape(plain)}(_\d+)?", name) for name in earlier)
        yield plain if is_plain else clip_name(earlier) or plain
    yield from (prefix + plain for prefix in prefixes)
    prefix = prefixes[-1]
    if clip.suffix and not clip.is_dir():
        yield prefix + plain + safe_name(clip.suffix)
    yield from (f"{prefix}{plain}-{number}" for number in count(2))


def _prefixes(new: list[Path], known: list[str]) -> dict[Path, list[str]]:
    """List prefixes for each folder in which a new clip has the name of a clip elsewhere.

    The first names as few folders as tell the new clips apart, because outputs may be shared.
    """
    alike: dict[str, set[str]] = defaultdict(set)
    for clip in (*new, *known):
        alike[folded(Path(reference := reference_to(clip)).stem)].add(reference)
    groups = [some for some in alike.values() if len({Path(one).parent for one in some}) > 1]
    references = {one for some in groups if some - {*known} for one in some}
    folders = {_parent(clip) for clip in new if reference_to(clip) in references}
    common = set.intersection(*({*folder.parts} for folder in folders)) if folders else set()
    others = references & {*known}
    common = {part for part in common if all(passes_through(one, part) for one in others)}
    own = {folder: [part for part in folder.parts if part not in common] for folder in folders}

    def prefix(folder: Path, length: int) -> str:
        return "".join(f"{safe_name(part)}_" for part in own[folder][-length:])

    lengths = range(1, MAX_PREFIX + 1)
    least = max(lengths, key=lambda length: len({prefix(folder, length) for folder in own}))
    return {folder: [prefix(folder, n) for n in lengths if n >= least] for folder in own}


def _parent(clip: Path) -> Path:
    return Path(os.path.abspath(clip)).parent
