"""A project in the current folder, what its user does to it, and what the user may rely on."""

import json
import shutil
from contextlib import chdir
from functools import cache
from pathlib import Path

import numpy as np
from PIL import Image

from lrtl.files.digests import digest_of
from lrtl.files.whole import SUMS, sum_of
from lrtl.workflow.cache.records import read_record
from tests.workflow.model import actions
from tests.workflow.model.actions import MASKS, NAMES, SETTINGS, TABLE, Call
from tests.workflow.model.calls import call
from tests.workflow.model.stand_ins import JOURNAL, row_of

FRAMES = ("00000", "00001", "00002")
FIRST = {name: values[0] for name, (values, _) in SETTINGS.items()}
RUN_FILES = ("weights.safetensors", "config.yaml", "metrics.csv")
PLAIN = [TABLE, "--cores=1"]
REFUSAL = "cannot be locked"


def write_config(settings, path="config.yaml"):
    davis = {"folder": "data", "flow": {"size": [16, settings["width"]]}}
    davis |= {"training": {"steps": settings["steps"]}}
    merging = {"merge": {"steady": settings["steady"]}}
    config = {"preset": "instant", "sequences": settings["sequences"], "preflight": False}
    config |= {"datasets": {"davis": davis}, "tables": {"davis": actions.EXPERIMENTS}}
    config |= {"experiments": dict.fromkeys(actions.EXPERIMENTS, merging)}
    Path(path).write_text(json.dumps(config))


def write_frames(name):
    for frame in FRAMES:
        for kind, suffix in (("JPEGImages", "jpg"), ("Annotations", "png")):
            (folder := Path("data", kind, "480p", name)).mkdir(parents=True, exist_ok=True)
            grey = 60 * NAMES.index(name) + 20 * int(frame)
            Image.fromarray(np.full((16, 16), grey, np.uint8)).save(folder / f"{frame}.{suffix}")


def lay_out(folder, settings=FIRST):
    """Make a project without results, in a folder that has its own parent."""
    folder.mkdir(parents=True)
    with chdir(folder):
        write_config(settings)
        for name in NAMES:
            write_frames(name)
    return folder


class Fresh:
    """The results that settings give in a new folder."""

    def __init__(self, root):
        self.root, self._folder = root, cache(self._make)

    def folder(self, settings):
        return self._folder(*settings.items())

    def _make(self, *settings):
        folder = self.root / str(self._folder.cache_info().misses) / "project"
        with chdir(lay_out(folder, dict(settings))):
            outcome = call(PLAIN)
        assert outcome.status == 0, outcome.text
        return folder


def changed(settings, change):
    values = SETTINGS[change.setting][0]
    step = 1 + (change.places - 1) % (len(values) - 1)
    place = values.index(settings[change.setting]) + step
    return settings | {change.setting: values[place % len(values)]}


def find(place):
    paths = sorted(Path().glob(place.pattern))
    return paths[place.number % len(paths)] if paths else None


def intact_data():
    """Collect the digests of all intact stores and networks, wherever they are."""
    stores = map(digest_of, Path("results").glob("**/dis_fast.zarr*"))
    runs = (weights.parent for weights in Path("results").glob(f"**/seed0*/{RUN_FILES[0]}"))
    files = ([digest_of(run / name) for name in RUN_FILES] for run in runs)
    networks = [run[0] for run in files if all(one and one.intact for one in run)]
    return {digest.data for digest in (*stores, *networks) if digest.intact}


def contents():
    return {path.read_bytes() for path in Path("results").rglob("*") if path.is_file()}


def masks_in(folder):
    return [path.read_bytes() for path in sorted(folder.glob("*.png"))]


class Project:
    """Does actions, and asserts after each call what a user may rely on."""

    def __init__(self, fresh):
        self.fresh, self.history, self.broken = fresh, [FIRST], set()
        self.own = set()  # the contents of the user's files
        self.made = {}  # the data of the stores and networks that must stay, by their recipes
        self.forced = set()  # the recipes among those that may be computed again
        self.masks = set()  # the folders of masks that were there, and that the user did not delete
        self.journal_lines = self.files_written = 0
        self.said = ""
        self._check_work()

    @property
    def settings(self):
        return self.history[-1]

    def do(self, action):
        match action:
            case Call():
                return self._call(action)
            case actions.Change():
                self.history.append(changed(self.settings, action))
            case actions.GoBack():
                self.history = self.history[:-1] or self.history
            case actions.BreakFrame(name):
                Path(f"data/JPEGImages/480p/{name}/{FRAMES[1]}.jpg").write_bytes(b"\xff\xd8")
                self.broken.add(name)
            case actions.Harm(place, how) if path := find(place):
                self._harm(path, how)
            case actions.Put(place, name) if path := find(place):
                folder = path if path.is_dir() else path.parent
                if not any(part.startswith(".") for part in folder.parts):  # as of temporary copies
                    self._write_own(folder / name)
            case actions.Edit(masks, deletes_sums) if Path(masks).exists():
                self._write_own(Path(masks, f"{FRAMES[1]}.png"))
                if deletes_sums:
                    Path(masks, SUMS).unlink(missing_ok=True)
        write_config(self.settings)
        self.own &= contents()
        intact = intact_data()
        self.made = {recipe: data for recipe, data in self.made.items() if data in intact}

    def _harm(self, path, how):
        if path.is_dir():
            shutil.rmtree(path)
        elif how == "delete":
            path.unlink()
        else:
            path.write_bytes(b"" if how == "truncate" else b"damaged")
        self.masks = {masks for masks in self.masks if Path(masks).exists()}

    def _write_own(self, path):
        self.files_written += 1
        path.parent.mkdir(exist_ok=True)
        path.write_text(text := f"the user's file {self.files_written}")
        self.own.add(text.encode())

    def _call(self, action):
        words = [self._known(action.target, self.settings), f"--cores={action.cores}"]
        words += ["--keep-going"] * action.keep_going + ["--config", "split=2"] * action.split
        words += ["--forcerun", action.force] if action.force else []
        self.forced |= {recipe for recipe in self.made if recipe[0] == action.force}
        outcome = call(words, action.stop, action.pause, lambda: self._overlap(action.seconds))
        self.said += outcome.text
        shutil.rmtree(".snakemake/locks", ignore_errors=True)  # as --unlock does
        self._check_work(action.force)
        assert action.stop or self.broken or outcome.status == 0, "the call has failed"
        if outcome.status == 0:
            self._check_result(words[0], self.settings)
        elif action.keep_going and words[0] == TABLE and not action.stop:
            for masks in MASKS[: len(NAMES)]:  # those of the bundled network; training needs all
                is_due = Path(masks).name in {*self.settings["sequences"]} - self.broken
                if is_due and self._were_never_scored(masks):
                    self._check_result(masks, self.settings)
        while self.broken:
            write_frames(self.broken.pop())

    def _overlap(self, seconds):
        for target, change in seconds:
            settings = changed(self.settings, change) if change else self.settings
            write_config(settings, "other.yaml")
            target = self._known(target, settings)
            outcome = call([target, "--cores=1", "--configfile", "other.yaml"])
            self.said += outcome.text
            assert outcome.status == 0 or REFUSAL in outcome.text, "the second call has failed"
            if outcome.status == 0:
                self._check_result(target, settings)

    def _known(self, target, settings):
        """Put a sequence of the settings in the place of one that they leave out."""
        for name in {*NAMES} - {*settings["sequences"]}:
            target = target.replace(name, settings["sequences"][0])
        return target

    def _check_work(self, forced_rule=None):
        """Check that nothing was lost, or computed again."""
        lines = JOURNAL.read_text().splitlines() if JOURNAL.exists() else []
        for event, *recipe, data in map(json.loads, lines[self.journal_lines :]):
            recipe = tuple(recipe)
            if event == "finished":
                self.made[recipe] = data
                self.forced.discard(recipe)
            elif recipe[0] != forced_rule and recipe not in self.forced:
                assert recipe not in self.made, f"{recipe[1]} was computed again"
        self.journal_lines = len(lines)
        self.masks |= {masks for masks in MASKS if Path(masks).exists()}
        intact = intact_data()
        lost = [recipe[1] for recipe, data in self.made.items() if data not in intact]
        assert not lost, f"stores or networks are gone: {lost}"
        assert not (gone := self.own - contents()), f"files are gone: {gone}"

    def _check_result(self, target, settings):
        path, fresh = Path(target), self.fresh.folder(settings) / target
        if target in MASKS:
            is_edited = path.exists() and not (path / SUMS).exists()
            assert is_edited or masks_in(path) == masks_in(fresh), f"{target} has other masks"
        elif target != TABLE:
            assert digest_of(path) == digest_of(fresh), f"{target} has other flow"
        elif all(sum_of(one).exists() for one in (path, *Path().glob("results/scores/**/*.csv"))):
            # A file without its checksum counts as the user's, and so does a folder of masks.
            rows = zip(path.read_text().splitlines(), fresh.read_text().splitlines(), strict=True)
            for row, expected in rows:
                masks = Path(expected.split()[0])
                is_edited = masks.exists() and not (masks / SUMS).exists()
                assert row == expected or (is_edited and row == row_of(masks, FRAMES)), row

    def _were_never_scored(self, masks):
        """Tell whether the table needs some masks, because no score or table has their row."""
        row = row_of(self.fresh.folder(self.settings) / masks, FRAMES).split()[1]
        return not any(row in path.read_text() for path in Path().glob("results/**/*.csv"))

    def finish(self):
        """Give the plain command, and check the masks beside its table."""
        self._call(Call())
        fresh = self.fresh.folder(self.settings)
        gone = [one for one in self.masks if (fresh / one).exists() and not Path(one).exists()]
        assert not gone, f"masks are gone: {gone}"
        for masks in filter(lambda one: (fresh / one).exists(), MASKS):
            # Damaged masks, and those without a record, wait until a job reads them.
            if read_record(Path(masks)) and (digest := digest_of(Path(masks))).intact:
                assert digest == digest_of(fresh / masks), f"{masks} has other masks"
