"""The output folder of `lrtl segment` and `lrtl predict`: its clips, and which shots are done."""

import json
import logging
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import lrtl
from lrtl.clips.clip_masks import (
    ENDINGS,
    FORMAT_FILE,
    MADE_OF,
    NO_MASKS,
    OBJECTS,
    OUTLINES,
    RECORD,
    STREAMING,
    UNREFINED,
    WAITING,
    WORK,
    files_of_shot,
    has_results,
    has_shots,
    has_store,
    read_sources,
    write_sources,
)
from lrtl.clips.failures import Failures
from lrtl.clips.frame_clock import at_rate
from lrtl.clips.index import read_index
from lrtl.clips.naming import choose_names, earlier_outputs
from lrtl.clips.qualities import RUN, Options
from lrtl.clips.records import (
    Record,
    edited_file,
    read_json,
    read_record,
    why_outdated,
    write_json,
    write_record,
)
from lrtl.clips.references import reference_to
from lrtl.clips.renaming import follow_renamed
from lrtl.clips.set_aside import free_place, say_moved
from lrtl.clips.shot_data.faults import DamageError
from lrtl.clips.shot_data.mending import needs_segmenting, stage_restored
from lrtl.clips.shot_data.ownership import make_way
from lrtl.clips.shot_data.pictures import own_files, record_pictures, users_pictures
from lrtl.clips.shot_data.shot import ShotData
from lrtl.clips.shot_data.staging import commit, holding, stage_move, stage_removal, staged
from lrtl.compat import outputs as earlier_releases
from lrtl.compat.outputs import PREDICTED
from lrtl.datasets.clips import Shot
from lrtl.datasets.decoding import OWN_LEVELS
from lrtl.files.formats import FORMAT
from lrtl.files.whole import SUMS, check_record, remove_recorded, sha256_of, sha256_of_folder
from lrtl.files.yaml_files import load_yaml
from lrtl.media.deep_videos import is_stretched
from lrtl.media.paths import check_length, folded
from lrtl.objects.labels import OBJECTS_FILE

UNFINISHED = f"{STREAMING}/unfinished"  # in `WORK`: surveys, and the masks of finished windows

logger = logging.getLogger(__name__)


def is_output_folder(folder: Path) -> bool:
    """Tell whether `lrtl segment` or `lrtl predict` wrote a folder."""
    return _is_ours(folder) or any(folder.glob(f"*/{PREDICTED}"))


def check_folder_format(folder: Path) -> None:
    """Raise ValueError if a later release wrote an output folder."""
    read_json(folder / FORMAT_FILE)


def _is_ours(folder: Path) -> bool:
    marks = f"{WORK}/*/.lrtl", f"*/{NO_MASKS}"  # the second outlasts the loss of `WORK`
    return has_shots(folder) or any(any(folder.glob(mark)) for mark in marks)


def _is_empty(folder: Path) -> bool:
    """Tell whether a folder has no more than a call leaves that is killed at its start."""
    has_work = any(not path.is_dir() for path in (folder / WORK).rglob("*"))
    own = {folder / WAITING} | ({folder / WORK} if (folder / WORK).is_dir() else set())
    return not has_work and own.issuperset(folder.iterdir())


def records_for(shots: Iterable[Shot], options: Options) -> dict[Shot, Record]:
    """Describe the outputs that a call wants."""
    records, settings = {}, options.flat_settings
    if options.ignored:  # for the summary
        settings["ignored fraction"] = options.ignored.fraction
    for shot in shots:
        own = _input_settings(shot.to_json())
        if fps := options.timing.rate_of(Path(shot.clip)):
            own["fps"] = fps
        if is_stretched(Path(shot.clip)):
            own |= OWN_LEVELS
        records[shot] = Record(own | settings, [*own, *options.chosen])
    return records


def _input_settings(shot: dict) -> dict:
    frames = f"{shot['first']}:{shot['last'] + 1}"
    size = f"{shot['width']} x {shot['height']}"
    settings = {"content": shot["content"], "frames": frames, "every": shot["every"], "size": size}
    return settings | ({"damaged": json.dumps(shot["damaged"])} if shot.get("damaged") else {})


def _loses_settings(earlier: Record | None, wanted: Record) -> bool:
    """Tell whether a setting that the user chose for earlier outputs is now at its default."""
    chosen = {*earlier.chosen} - {*wanted.chosen} if earlier else ()
    return any("." in key for key in chosen)


class OutputFolder:
    """A folder that is new, empty, or the output of earlier calls.

    Args:
        path: of the folder.
        no_cuts: whether this call takes each clip for one shot.
        predicts: whether this call is `lrtl predict`, which may write beside other files.
        name: of the outputs of a workflow's job, which sets even edited masks aside.
        no_masks: whether this call writes no PNG for each frame, and no overlay.

    Raises:
        ValueError: it holds other files, or a later release wrote it.
    """

    def __init__(
        self,
        path: Path,
        no_cuts: bool = False,
        predicts: bool = False,
        name: str | None = None,
        no_masks: bool = False,
    ) -> None:
        if path.exists() and not (
            path.is_dir() and (predicts or _is_ours(path) or _is_empty(path))
        ):
            raise ValueError(f"{path} holds other files; name a new or empty folder with -o")
        check_folder_format(path)
        self.path, self.work, self.no_cuts, self.name = path, path / WORK, no_cuts, name
        self.predicts, self.predicted = predicts, earlier_releases.predicted_clips(path)
        self.no_masks = no_masks
        self.former: dict[str, list[str]] = {}  # by a clip's path, shots that it no longer has
        self.reasons: dict[str, str] = {}  # why `plan` has a shot made again
        self.damaged: set[str] = set()  # the shots that are made again only to restore lost files
        self.places: dict[str, Path] = {}  # by a clip's path, where its earlier results go

    def files(self, name: str) -> list[Path]:
        """List the outputs of a shot: masks, objects, overlay, contact sheet and motion sheet."""
        return [self.path / f"{name}{ending}" for ending in ENDINGS]

    def needed(self, name: str) -> list[Path]:
        """List the outputs without which a shot is made again, the masks first.

        A single frame has its regions as objects, and a photo's overlay is an image. So it was for
        all masks of `lrtl predict` up to 0.9.0. Other shots' pictures are drawn from their masks.
        """
        masks, objects, video, sheet, _ = self.files(name)
        if (masks / OBJECTS_FILE).exists() or (masks / PREDICTED).exists():
            return [masks, video if video.exists() else sheet]
        return [masks, objects]

    def is_photo(self, name: str) -> bool:
        """Tell whether a finished shot is an image, whose overlay is one too."""
        return not self.has_ids(name) and not self.files(name)[2].exists()

    def has_ids(self, name: str) -> bool:
        """Tell whether a shot has a folder of ids, or a store from which to write one."""
        return self.files(name)[1].is_dir() or has_store(self.path, name)

    def lacking(self, name: str) -> list[Path]:
        """List the `needed` outputs that a shot has lost, and that no store can give again."""
        missing = [path for path in self.needed(name) if not path.exists()]
        is_view = missing and self.files(name)[1] in self.needed(name)
        return [] if is_view and has_store(self.path, name) else missing

    def highest_id(self, names: Iterable[str]) -> int:
        """Find the highest object id of some finished shots."""
        return max((number for name in names for number in self.shot(name).id_range), default=0)

    def shot(self, name: str, stage: Path | None = None) -> ShotData:
        """Open the results of a shot, with any changes in a stage."""
        return ShotData(self.path, name, stage)

    def sources(self) -> dict[str, list[str]]:
        """Map each shot to the reference to its clip, and its checksum, which may be empty."""
        sources = self.predicted | read_index(self.path)
        return {name: [reference_to(clip), *rest] for name, (clip, *rest) in sources.items()}

    def name_shots(self, clips: dict[Path, list[Shot]]) -> dict[Path, list[Shot]]:
        """Rename the shots of clips, so that they replace nothing of other clips."""

        def renamed(clip: Path, name: str) -> list[Shot]:
            shots = clips[clip]
            names = [name] if len(shots) == 1 else [f"{name}_{n + 1}" for n in range(len(shots))]
            return [replace(shot, name=name) for shot, name in zip(shots, names, strict=True)]

        def files_of(clip: Path, name: str) -> set[str]:
            return {shot.name + ending for shot in renamed(clip, name) for ending in ENDINGS}

        contents = {clip: clips[clip][0].content for clip in clips}
        if not self.name:
            follow_renamed(self.path, contents, self.sources())
        sources = self.sources()
        present = [name for name in sources if self._is_present(name)]
        taken = {name + ending: name for name in present for ending in ENDINGS} | {WORK: ""}
        earlier = earlier_outputs(contents, sources)
        if self.name and len(clips) == 1 and folded(self.name) != WORK:
            names = dict.fromkeys(clips, self.name)
        else:
            names = choose_names(earlier, sources, taken, files_of)
        named = {clip: renamed(clip, names[clip]) for clip in clips}
        current = {shot.name for shots in named.values() for shot in shots}
        for clip, shots in named.items():
            self.former[shots[0].clip] = [name for name in earlier[clip] if name not in current]
        return named

    def keep_earlier_cuts(self, shots: list[Shot], options: Options) -> list[Shot]:
        """Return the finished shots of a clip, if a release that cut it elsewhere made them.

        Otherwise, return the shots of the clip that this call has found.
        """
        new, former = shots[0], self.former.get(shots[0].clip)
        if not former or self.no_cuts or self.predicts:
            return shots
        names = {*former, *(shot.name for shot in shots)}
        if any(read_json(self._record_file(name)).get("no_cuts") for name in names):
            return shots  # an earlier flag made these shots, and not an earlier release
        old = [replace(shot, clip=new.clip) for shot in self.recorded_shots(names)]
        old.sort(key=lambda shot: shot.first)
        if [n for shot in old for n in shot.numbers] != [n for shot in shots for n in shot.numbers]:
            return shots
        for shot, wanted in records_for(old, options).items():
            earlier = self._record(shot, wanted)
            if shot.content != new.content or why_outdated(
                earlier, wanted, self.lacking(shot.name)
            ):
                return shots
        self.former[new.clip] = []
        return old

    def claim(self, shots: list[Shot]) -> None:
        """Enter new shots into the folder's index, and update the paths of moved clips."""
        sources = self.sources()
        for shot in shots:
            made = shot.name in sources and has_results(self.path, shot.name)
            content = sources[shot.name][1] if made else ""
            sources[shot.name] = [reference_to(shot.clip), content or shot.content]
        make_way(self.path, MADE_OF, FORMAT_FILE)
        write_sources(self.path, sources)
        write_json(self.path / FORMAT_FILE, {"format": FORMAT})

    def check_free(self, shots: list[Shot], sources: dict[str, list[str]]) -> None:
        """Raise ValueError if a shot's name is too long, or is that of a file of the user."""
        for shot in shots:
            check_length(shot.name, Path(shot.clip))
            is_ours = shot.name in sources or (self.path / f"{shot.name}{OBJECTS}").is_dir()
            masks, *_ = paths = self.files(shot.name)
            if self.predicts:  # it replaces only its own results
                names = [shot.name, *self.former.get(shot.clip, ())]
                paths += [self.path / name for name in names]
                is_ours = shot.name in sources and all(map(self._is_predicted, names))
                is_ours |= shot.name not in sources and (masks / NO_MASKS).exists()
                is_ours |= any(
                    earlier_releases.is_first_release_prediction(masks, p) for p in paths
                )
            for path in () if is_ours else paths:
                if path.exists():
                    raise ValueError(f"{path} would be replaced; move it, or use another -o folder")

    def _is_predicted(self, name: str) -> bool:
        """Tell whether `lrtl predict` wrote a shot, or else may have begun to."""
        settings = (read_record(self._record_file(name)) or {}).get("settings")
        return RUN in settings if settings else True

    def plan(
        self,
        wanted: dict[Shot, Record],
        failures: Failures,
        unread: str | None = None,
        forced: bool = False,
    ) -> tuple[dict[Shot, Record], set[Shot]]:
        """Split shots into pending and done ones. With `forced`, none is done.

        The outputs of another file at a clip's path are set aside now, and others by `make_room`.
        A shot fails if masks that the user changed would be replaced. It also fails if it would
        lose settings while a config file is `unread`, which is the error of that file.
        """
        # A later format raises here, before anything is written.
        earlier = {shot: self._record(shot, record) for shot, record in wanted.items()}
        pending, done, changed = {}, set(), self._of_other_files(earlier)
        for shot, record in wanted.items():
            masks, lacking = self.files(shot.name)[0], self.lacking(shot.name)
            reason = why_outdated(earlier[shot], record, lacking) or self._lost_mask(shot.name)
            if not forced and (damage := self._damage(shot, earlier[shot], record)):
                pending[shot], self.reasons[shot.name] = record, f"{damage.path} is {damage.fault}"
                logger.warning(f"{self.reasons[shot.name]}, so {shot.name} is segmented again")
                self.damaged.add(shot.name)
                continue
            if not (reason := "the job is forced" if forced else reason):
                done.add(shot)
                continue
            with failures.caught():
                self._check_unedited(shot.name, is_lost=not forced and reason.endswith(" missing"))
                self._check_same_cuts(shot, wanted)
                if (
                    unread
                    and has_results(self.path, shot.name)
                    and _loses_settings(earlier[shot], record)
                ):
                    raise ValueError(
                        f"{masks} is kept, because {reason} and the settings cannot be read "
                        f"({unread}); correct or remove that file, or use another -o folder"
                    )
                pending[shot], self.reasons[shot.name] = record, reason
                if self.name and (edited := self.edit_of(shot.name)):
                    self.set_aside(shot.name, shot.clip, f"{edited} was edited, and {reason}")
        kept = {shot.name for shot in wanted if shot not in pending}
        for name, clip in (item for item in changed.items() if item[0] not in kept):
            self.set_aside(name, clip, f"{clip} has changed since it was segmented")
        self.claim([*pending, *done])
        for (
            shot,
            record,
        ) in earlier.items():  # a training may overwrite an older record
            is_same = record and record.settings.get("quality") == wanted[shot].settings["quality"]
            is_new = shot.name not in self.predicted and not self._record_file(shot.name).exists()
            if shot in done and is_same and is_new:
                self.record(shot, record)
        if done:
            logger.info(f"Kept {len(done)} of {len(wanted)} shots from an earlier call")
        return pending, done

    def _damage(self, shot: Shot, earlier: Record | None, wanted: Record) -> DamageError | None:
        """Find a lost file of a shot that is otherwise as wanted, as far as is known."""
        if earlier is not None and earlier.difference(wanted):
            return None
        if self.lacking(shot.name):
            return None  # it is made anew
        return needs_segmenting(ShotData(self.path, shot.name, trusts_dates=False))

    def is_restored(self, name: str) -> bool:
        """Tell whether `add` has kept a shot, and has only restored its lost files."""
        return name in self.damaged

    def _of_other_files(self, earlier: dict[Shot, Record | None]) -> dict[str, str]:
        """Find the unedited outputs of clips whose content has changed, with the clips' paths."""
        made_of = {name: source[1] for name, source in self.sources().items()}
        made_of |= {s.name: one.settings.get("content", "") for s, one in earlier.items() if one}
        return {
            name: shot.clip
            for shot in earlier
            for name in (shot.name, *self.former.get(shot.clip, ()))
            if made_of.get(name, "") not in ("", shot.content) and has_results(self.path, name)
            if not self.edit_of(name)
        }

    def add(self, shot: Shot, record: Record | None, stage: Path, new: list[Path]) -> None:
        """Commit a stage of `new_shot`, whose masks are in the folders `new`.

        Raises:
            ValueError: the user has changed the shot's earlier outputs in the meantime.
        """
        with holding(self.path):
            self.record(shot, record, stage)
            is_damaged = shot.name in self.damaged
            if not (is_damaged and stage_restored(self.shot(shot.name), stage)):
                self.damaged.discard(shot.name)
                self._make_room(shot, stage, new, is_damaged)
                remove_recorded(self.path / UNREFINED / shot.name)
                record_pictures(self.path, shot.name, stage)
            commit(self.path, stage)

    def _make_room(self, shot: Shot, stage: Path, new: list[Path], is_damaged: bool) -> None:
        """Set a shot's outputs aside, unless they have the masks that are in the folders `new`."""
        if not is_damaged:
            self._check_unedited(shot.name)
        elif self.edit_of(shot.name):
            self.reasons[shot.name] += ", and its repairs and edits do not fit the new masks"
        masks, objects, video, sheet, motion_sheet = self.files(shot.name)
        old = [path for path in (masks, objects) if path.exists()]
        is_same = old and {*map(sha256_of_folder, old)} <= {*map(sha256_of_folder, new)}
        # A single frame has one picture, so any other is not replaced by its like.
        has_more = len(new) == 1 and sum(map(Path.exists, (video, sheet, motion_sheet))) > 1
        outlines = [root / OUTLINES.format(shot.name) for root in (self.path, stage)]
        if is_same and not any(masks.glob("*.png")):  # no checksums of masks tell them
            is_same = outlines[0].exists() and sha256_of(outlines[0]) == sha256_of(outlines[1])
        if not is_same or has_more or self.edit_of(shot.name):
            self.set_aside(shot.name, shot.clip, self.reasons.get(shot.name, "it is made again"))

    def set_aside(self, name: str, clip: str, reason: str) -> None:
        """Move a shot to an output folder within this one, with the other shots of its clip."""
        if not has_results(self.path, name):
            return
        sources = self.sources()
        if clip not in self.places:
            own = {name, *self.former.get(clip, ())}
            own |= {other for other, source in sources.items() if source[0] == reference_to(clip)}
            self.places[clip] = free_place(
                self.path, [f for one in own for f in files_of_shot(one)]
            )
        place = self.places[clip]
        inside, moved = place.relative_to(self.path), sources.get(name, [reference_to(clip), ""])
        say_moved(self.path / name, place, reason)
        with holding(self.path), staged(self.path) as stage:
            write_sources(stage / inside, read_sources(place) | {name: moved})
            write_json(stage / inside / FORMAT_FILE, {"format": FORMAT})
            for file in own_files(self.path, name):
                stage_move(stage, file, f"{inside.as_posix()}/{file}")

    def _is_present(self, name: str) -> bool:
        return has_results(self.path, name) or any(map(Path.exists, self.files(name)))

    def _check_same_cuts(self, shot: Shot, wanted: Iterable[Shot]) -> None:
        """Raise ValueError if a clip's new shots would have frames of one that the user changed."""
        new = {one.name: one for one in wanted if one.clip == shot.clip}
        for old in self.recorded_shots({*self.former.get(shot.clip, ()), *new}):
            same = new.get(old.name)
            if old.content != shot.content or (
                same and (same.first, same.last) == (old.first, old.last)
            ):
                continue
            if any(one.first <= old.last and old.first <= one.last for one in new.values()):
                self._check_unedited(old.name)

    def _check_unedited(self, name: str, is_lost: bool = False) -> None:
        """Raise ValueError if the user changed or repaired a shot.

        A job replaces such a shot, unless its only reason is that some files are lost.
        """
        if (is_lost or not self.name) and (path := self.edit_of(name)):
            remedy = "move its folder elsewhere to have it made again, or use another -o folder"
            raise ValueError(f"{path} was changed after lrtl wrote it and is kept; {remedy}")

    def _lost_mask(self, name: str) -> str | None:
        """Name a mask that a job has to make again. Elsewhere, to delete a mask is an edit.

        So it is in a shot that has other edits or repairs, which would not last otherwise.
        """
        records = [folder / SUMS for folder in self.files(name)[:2] if self.name]
        faults = (one for sums in filter(Path.exists, records) for one in check_record(sums, ""))
        lost = next((f"{path} is missing" for path, fault in faults if fault == "missing"), None)
        return None if lost and self.edit_of(name) else lost

    def edit_of(self, name: str) -> Path | None:
        """Find a changed mask of a shot, its repaired ids, or a changed picture that it needs."""
        masks, objects, *_ = self.files(name)
        if (last := self.needed(name)[-1]) != objects and last.name in users_pictures(
            self.path, name
        ):
            return last
        with suppress(ValueError):  # its timeline is damaged, and `objects.json` then tells
            if objects.exists() and self.shot(name).repairs:
                return objects
        if read_json(objects / OBJECTS_FILE).get("repairs"):
            return objects
        return edited_file([masks, objects], or_removed=not self.name)

    def record(self, shot: Shot, record: Record | None, stage: Path | None = None) -> None:
        """Mark a shot as done, or with None as unfinished, in the folder or in a stage."""
        root, about = stage or self.path, replace(shot, clip=Path(shot.clip).name).to_json()
        done = {"version": lrtl.__version__, "shot": about, **record._asdict()} if record else {}
        flags: dict[str, object] = {"no_cuts": True} if self.no_cuts else {}
        if record and stage:  # else it is the record of an early release's outputs
            flags["has_store"] = True
        write_record(root / RECORD.format(shot.name), {"format": FORMAT} | done | flags)
        source = [reference_to(shot.clip), shot.content]
        if record and (sources := self.sources()).get(shot.name) != source:
            write_sources(root, sources | {shot.name: source})

    def amend(self, shot: Shot, lost_end: str | None) -> None:
        """Note a lost end in a finished shot's record, and the present names of shot and clip."""
        if "shot" in (stored := read_record(path := self._record_file(shot.name)) or {}):
            names = {"name": shot.name, "clip": Path(shot.clip).name}
            amended = stored | {"shot": stored["shot"] | names}
            if (amended := amended | ({"lost_end": lost_end} if lost_end else {})) != stored:
                write_record(path, amended)

    def recorded_shots(self, names: Iterable[str]) -> list[Shot]:
        """List the finished shots of some names. They have only the names of their clips."""
        shots = []
        for name in names:
            if "shot" in (record := read_record(self._record_file(name)) or {}):
                shot = replace(Shot.from_json(record["shot"]), name=name)
                shots += at_rate([shot], record["settings"].get("fps"))  # 0.12.0 stored no rate
        return shots

    def clear_former(self, failed: list[Shot]) -> None:
        """Set unedited shots aside that their clip no longer has, unless it has failed."""
        gone, unfinished = set[str](), {shot.clip for shot in failed}
        for clip, names in self.former.items():
            for name in () if clip in unfinished else names:
                reason = f"{clip} has other shots now"
                if not self.name and (edited := self.edit_of(name)):
                    logger.warning(f"{reason}; {self.path / name} stays, as {edited} was changed")
                    continue
                self.set_aside(name, clip, reason)
                gone.add(name)
                with holding(self.path), staged(self.path) as stage:
                    for file in own_files(self.path, name):  # of a shot whose results were deleted
                        stage_removal(stage, file)
        if gone:
            left = {name: source for name, source in self.sources().items() if name not in gone}
            write_sources(self.path, left)

    def _record_file(self, name: str) -> Path:
        return self.path / RECORD.format(name)

    def _record(self, shot: Shot, wanted: Record) -> Record | None:
        """Read the record of a shot in the form of any release."""
        about = read_json((masks := self.path / shot.name) / PREDICTED)
        if (path := self._record_file(shot.name)).exists():
            stored = read_record(path) or {}
            complete = stored.keys() >= {*Record._fields}
            if complete and self.predicts and stored.get("no_cuts", False) != self.no_cuts:
                return Record(stored["settings"] | {"no_cuts": not self.no_cuts}, ["no_cuts"])
            return Record(stored["settings"], stored["chosen"]) if complete else None
        if about:
            # It does not state the frames in a form that can be compared with a shot's.
            fits = {*shot.names()} == {mask.stem for mask in masks.glob("*.png")}
            frames = {} if fits or edited_file([masks]) else {"frames": "another range"}
            stated = {"fps": None, "ignore": None} | earlier_releases.predicted_settings(about)
            return Record(wanted.settings | stated | frames, [*stated])
        if not (old := earlier_releases.find_record(self.path, self.work, shot, load_yaml)):
            return None
        inputs = _input_settings(old.shot)
        return Record(inputs | old.settings, [*inputs, *old.chosen])
