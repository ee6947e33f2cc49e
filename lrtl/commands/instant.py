"""`--quality instant`, `raft` and `sam`: masks and pictures of a clip while it is read."""

import json
from collections.abc import Callable, Iterable, Iterator
from contextlib import nullcontext
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any, NamedTuple, Self

import numpy as np
import torch
from tqdm import tqdm

import lrtl
from lrtl.commands.clip_masks import OBJECTS, WORK
from lrtl.commands.delivery import MOTION_SHEET, made_of
from lrtl.commands.jobs import ROOT
from lrtl.datasets.clips import Shot
from lrtl.figures.segments import (
    LEGEND,
    draw_foreground,
    draw_objects,
    overlay_line,
)
from lrtl.figures.sheets import SHEET_FRAMES, Legend, outline_width, spaced, write_sheet
from lrtl.figures.trails import draw_tracks, track_legend
from lrtl.figures.videos import write_video
from lrtl.figures.wheel import colour_flows
from lrtl.files.fetch import fetch_file
from lrtl.files.images import write_mask
from lrtl.files.whole import sum_of, whole_file, whole_folder
from lrtl.machine.clock import Clock
from lrtl.machine.packages import optional
from lrtl.masks.instant import Moving, find_foreground
from lrtl.masks.objects import Linking
from lrtl.masks.probe import Encoder
from lrtl.masks.sam import Sam
from lrtl.media.bars import NO_BARS, Bars
from lrtl.models.backbones import TRANSFORMERS
from lrtl.settings.config import read_config
from lrtl.settings.methods import ESTIMATORS, OUTLINES, REFINEMENTS, WEIGHTS, Method
from lrtl.settings.resolve import resolve
from lrtl.settings.stages import FlowConfig, MergeConfig, ObjectsConfig

AT_ONCE = ("instant", "raft", "sam")  # presets that train nothing on a clip
INSTANT = "instant"  # in `WORK`: what they need, and which shots are done
UNREFINED = f"{WORK}/{INSTANT}/unrefined"  # with --refine: the masks of each shot without it
PROGRESS = "{l_bar}{bar}| {elapsed}<{remaining}"  # a frame counts when it is read, and when done


class Instant(NamedTuple):
    """What such a preset of `config.yaml` says."""

    flow: FlowConfig
    merge: MergeConfig
    objects: ObjectsConfig
    sam: Sam | None = None  # what draws masks anew
    encoder: Encoder | None = None  # by whose features a probe refines them

    @classmethod
    def read(cls, quality: str, **differs: Any) -> Self:
        """Read one by its name, but for what `differs` in its merging."""
        settings = resolve(read_config(ROOT) | {"preset": quality}, "clips")
        flow, merge = FlowConfig(**settings["flow"]), MergeConfig(**settings["merge"] | differs)
        return cls(flow, merge, ObjectsConfig(**settings["objects"]))

    def ready(self, weights: Path, mirror: str | None = None) -> Self:
        """The same with published weights, if it takes some.

        Args:
            weights: a folder, to which they are fetched.
            mirror: a folder or URL that is searched for them first.
        """
        estimator, outlines = ESTIMATORS[self.flow.estimator], OUTLINES[self.merge.outlines]
        if outlines.weights:  # known before they are fetched
            optional("transformers", TRANSFORMERS)
        flow = replace(self.flow, weights=_fetched(estimator, weights, mirror))
        drawn_by = _fetched(outlines, weights, mirror)
        sam = Sam(self.merge.outlines, drawn_by) if drawn_by else None
        refined_by = _fetched(REFINEMENTS[self.merge.refinement], weights, mirror)
        encoder = Encoder(refined_by) if refined_by else None
        return self._replace(flow=flow, sam=sam, encoder=encoder)

    def record(self, shot: Shot, work: Path) -> None:
        """Say in a folder that a shot is done, and by which settings."""
        with whole_file(record_of(shot, work), record=False) as path:
            path.write_text(self._about(shot))

    def is_made(self, shot: Shot, out: Path, work: Path) -> bool:
        """Whether an earlier call has done the same; what people changed in it since may stay."""
        record = record_of(shot, work)
        there = all(path.exists() for path in (record, *(out / n for n in made_of(shot.name))))
        return there and record.read_text() == self._about(shot)

    def _about(self, shot: Shot) -> str:
        """What the masks of a shot depend on."""
        parts = replace(shot, clip=""), replace(self.flow, weights=None), self.merge
        settings = [asdict(part) for part in parts]
        return json.dumps([*settings, asdict(self.objects), lrtl.__version__], default=str)

    def find(
        self, frames: Iterable[np.ndarray], cores: int, clock: Clock, bars: Bars = NO_BARS
    ) -> Iterator[Moving]:
        """What `find_foreground` yields of the frames of one shot."""
        stages = self.flow, self.merge, self.objects.gap
        found = find_foreground(frames, *stages, cores, clock, bars, self.encoder)
        return _drawn(found, clock.timed("sam", self.sam.draw), cores) if self.sam else found


def record_of(shot: Shot, work: Path) -> Path:
    """Where it is said that a shot is done."""
    return work / f"{shot.name}.json"


def _fetched(method: Method, folder: Path, mirror: str | None) -> Path | None:
    """The published file of a method, in a folder, if it has one."""
    name = method.weights
    if name and not (folder / name).exists():
        fetch_file(name, WEIGHTS[name], folder / name, mirror)
    return folder / name if name else None


def _drawn(found: Iterator[Moving], draw: Callable, cores: int) -> Iterator[Moving]:
    """The same with masks drawn anew, on all cores, while `find_foreground` keeps torch to one."""
    for one in found:
        torch.set_num_threads(cores)
        mask = draw(one.frame, one.soft > 0.5)
        torch.set_num_threads(1)
        yield one._replace(soft=mask.astype(np.float32))


def write_shot(
    shot: Shot,
    frames: Iterable[np.ndarray],
    out: Path,
    settings: Instant,
    cores: int,
) -> None:
    """Write masks to `{shot}/`, ids of objects to `{shot}_objects/`, and pictures.

    These are `{shot}.mp4`, the overlay, `{shot}.png`, some frames of it, and `{shot}_motion.png`,
    their flow and tracks. Where masks are refined, those without that go to `UNREFINED`.
    """
    linking, names = Linking(settings.objects), shot.names()
    chosen, shown = spaced(shot.length, SHEET_FRAMES), []

    def pictures(masks: Path, plain: Path | None, bar: tqdm) -> Iterator[np.ndarray]:
        found = settings.find(_counted(frames, bar), cores, Clock(), shot.bars)
        for index, one in enumerate(_counted(found, bar)):
            mask = one.soft > 0.5
            write_mask(masks / f"{names[index]}.png", mask)
            if plain and one.unrefined is not None:
                write_mask(plain / f"{names[index]}.png", one.unrefined)
            linking.add(mask, one.points)
            if index in chosen:
                shown.append(one)
            yield draw_foreground(one.frame, mask, None, overlay_line(one.frame.shape[1]))

    with (
        whole_folder(out / shot.name) as masks,
        whole_folder(out / UNREFINED / shot.name) if settings.encoder else nullcontext() as plain,
        whole_file(out / f"{shot.name}.mp4", record=False) as video,
        tqdm(total=2 * shot.length, desc=shot.name, bar_format=PROGRESS) as bar,
    ):
        write_video(pictures(masks, plain, bar), video, shot.rate, shot.aspect)
    with whole_folder(out / f"{shot.name}{OBJECTS}") as folder:
        linking.save(folder, names)
    captions = [names[index] for index in chosen]
    objects_of = linking.objects()
    ids = [objects_of[index] for index in chosen]
    for suffix, (rows, legend) in {"": _masked(shown, ids), MOTION_SHEET: _moved(shown)}.items():
        sheet = out / f"{shot.name}{suffix}.png"
        write_sheet(shot.name, captions, rows, legend, sheet, shot.aspect)
        sum_of(sheet).unlink()  # what is delivered is people's to change


def _masked(shown: list[Moving], objects: Iterable[np.ndarray]) -> tuple[dict[str, list], Legend]:
    """Rows of a sheet: frames, their foreground and their objects."""
    rows: dict[str, list] = {"frame": [], "foreground": [], "objects": []}
    for one, ids in zip(shown, objects, strict=True):
        rows["frame"].append(one.frame)
        line = outline_width(one.frame)
        rows["foreground"].append(draw_foreground(one.frame, one.soft > 0.5, None, line))
        rows["objects"].append(draw_objects(one.frame, ids))
    return rows, LEGEND[:1]


def _moved(shown: list[Moving]) -> tuple[dict[str, list], Legend]:
    """Rows of a sheet: frames, their flow, and where their points were before."""
    flows, wheel = colour_flows({"flow": [one.flows[0] for one in shown]})
    trails, reach = [], max(len(one.points[1]) for one in shown) - 1
    for one in shown:
        positions, visible = (part[::-1] for part in one.points)  # the latest last
        tracks = positions, visible, np.arange(1 - len(visible), 1)
        trails.append(draw_tracks(one.frame, tracks, one.frame.shape[:2], reach))
    rows = {"frame": [one.frame for one in shown], **flows, "tracks": trails}
    return rows, wheel + track_legend(reach, ahead=False)


def _counted(values: Iterable, bar: tqdm) -> Iterator:
    """The same values, each of which moves a bar."""
    for value in values:
        yield value
        bar.update()
