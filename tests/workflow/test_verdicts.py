"""The cache's one rule, without Snakemake."""

import contextlib
import json
import os
import random
import shutil
from pathlib import Path

import pytest

from lrtl.files.digests import digest_of
from lrtl.files.formats import LaterFormatError
from lrtl.files.verify import verify
from lrtl.workflow.cache.adoption import LastRun
from lrtl.workflow.cache.lineages import LINEAGES
from lrtl.workflow.cache.records import read_record, record_path
from lrtl.workflow.cache.verdicts import Verdicts
from tests.workflow import toy
from tests.workflow.toy import (
    ARCHIVE,
    COMPONENTS,
    FLOW,
    MASKS,
    METRICS,
    NETWORK,
    RUN,
    SEQUENCES,
    TABLE,
    TRACKS,
    Killed,
    Toy,
    delete,
    read,
    write_archive,
    write_weights,
)

AFTER_TRAINING = {"components", "merge", "score"}
OUTPUTS = [*SEQUENCES, *FLOW, *TRACKS, RUN, *COMPONENTS, *MASKS]


@pytest.fixture
def work(tmp_path, monkeypatch):
    (tmp_path / "work/.snakemake").mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "work")
    monkeypatch.setattr("lrtl.workflow.cache.preview.prepare", toy.prepare)
    monkeypatch.setattr("lrtl.workflow.cache.actions.code_of_job", lambda _job: None)
    write_archive()
    write_weights()
    work = Toy()
    work.make()
    return work


def from_an_empty_folder(settings, target):
    shutil.rmtree("../empty", ignore_errors=True)
    shutil.copytree("resources", "../empty/resources")
    with contextlib.chdir("../empty"):
        for job in toy.jobs_of(settings):
            toy.compute(job)
        return read(target, annotations=True)


class History:
    """Random things that happen to a working folder."""

    def __init__(self, work, seed):
        self.work, self.rng, self.stashes, self.forced = work, random.Random(seed), [], set()
        # The recipes of expensive results that the cache has no excuse to compute again.
        self.safe = {self.recipe(job) for job in toy.jobs_of(work.settings)}
        work.on_compute = self.check_need

    def recipe(self, job):
        return str(job.home), str(toy.recipe(job))

    def check_need(self, job):
        if job.step.is_expensive:
            assert self.recipe(job) not in self.safe or job.rule in self.forced, job.name
            self.safe.add(self.recipe(job))

    def victim(self):
        home = self.rng.choice(OUTPUTS)
        self.safe = {recipe for recipe in self.safe if recipe[0] != home}
        return Path(home)

    def edit_setting(self):
        self.work.settings[self.rng.choice([*toy.SETTINGS])] = self.rng.randrange(1, 4)

    def edit_sources(self):
        frames = self.rng.choice([(0, 0), (0, 0), (0, 1)])
        write_archive(frames, self.rng.choices(range(2), k=2))
        write_weights(int(self.rng.random() < 0.2))

    def delete_output(self):
        delete(self.victim())

    def delete_record(self):
        record_path(self.victim()).unlink(missing_ok=True)

    def delete_lineages(self):
        delete(LINEAGES)

    def damage(self):
        home = self.victim()
        if (path := home / ("weights.safetensors" if home == Path(RUN) else "data")).exists():
            path.write_text("damaged")

    def stash(self):
        if (home := Path(self.rng.choice(OUTPUTS))).exists():
            self.stashes.append((home, shutil.copytree(home, f"../stash{len(self.stashes)}")))

    def move_back(self):
        if self.stashes:
            home, copy = self.rng.choice(self.stashes)
            self.safe = {recipe for recipe in self.safe if recipe[0] != str(home)}
            delete(home)
            shutil.copytree(copy, home)  # with its dates

    def scramble_dates(self):
        for path in Path().rglob("*"):
            os.utime(path, (0, self.rng.randrange(10**9)))
        shutil.rmtree(".snakemake/lrtl", ignore_errors=True)

    def interrupt(self):
        force = self.rng.choice([(), (), ("prepare",), ("tracks",), ("train",)])
        self.forced |= {*force}
        with contextlib.suppress(Killed):
            self.work.make(force=force, kill=lambda _job: self.rng.random() < 0.3)

    def make(self):
        target = self.rng.choice([TABLE, TABLE, TABLE, NETWORK, *OUTPUTS[:6], *MASKS])
        self.work.make(target)
        assert read(target, annotations=True) == from_an_empty_folder(self.work.settings, target)
        assert not self.work.plan(target)


EVENTS = [
    *("edit_setting", "edit_setting", "edit_sources", "delete_output", "delete_record", "damage"),
    *("stash", "move_back", "scramble_dates", "interrupt", "make", "make", "make"),
    "delete_lineages",
]


@pytest.mark.long
@pytest.mark.parametrize("seed", range(8))
def test_any_history_gives_the_results_of_an_empty_folder_without_needless_work(work, seed):
    history = History(work, seed)
    for event in history.rng.choices(EVENTS, k=30):
        getattr(history, event)()
    history.make()


def test_new_data_reaches_the_network_and_identical_data_does_not(work):
    assert work.rules(force=["tracks"]) == {"tracks"}
    work.noise["tracks"] = "edited"
    assert work.rules(TRACKS[0], force=["tracks"]) == {"tracks"}
    assert work.plan() == {"train", *AFTER_TRAINING} and TRACKS[0] in work.said


@pytest.mark.long
def test_corrected_annotations_are_only_scored(work):
    write_archive(annotations=(0, 1))
    assert work.plan() == work.rules() == {"prepare", "score"} and not work.said


def test_other_frames_redo_their_own_flow_alone(work):
    write_archive(frames=(0, 1))
    assert work.plan() > {"flow", "train"} and FLOW[1] in work.said and FLOW[0] not in work.said
    assert {job.name for job in work.make()} & {*FLOW, *TRACKS} == {FLOW[1], TRACKS[1]}


@pytest.mark.long
def test_deleted_inputs_outdate_nothing_until_their_own_inputs_change(work):
    for path in (*SEQUENCES, *FLOW, *TRACKS, *COMPONENTS, ARCHIVE):
        delete(path)
    assert not work.plan()
    write_weights(1)
    assert "train" in work.plan(NETWORK)
    write_weights(0)
    work.settings["stride"] = 2
    assert "train" in work.plan(NETWORK)


def test_a_deleted_run_outdates_nothing_until_what_it_read_changes(work):
    for path in (RUN, *SEQUENCES, *FLOW, *TRACKS, *COMPONENTS):
        delete(path)
    assert not work.plan() and not work.plan(MASKS[0])
    write_archive(frames=(0, 1))  # the masks of the other video come from it through the run
    assert "train" in work.plan(MASKS[0])


@pytest.mark.parametrize("text", [None, "{", '{"lineage": 1}'])
def test_a_lost_lineage_is_stored_again_or_else_costs_only_its_run(work, text):
    (path,) = LINEAGES.iterdir()
    stored = path.read_text()
    path.write_text(text) if text else path.unlink()
    assert not work.rules() and path.read_text() == stored
    path.write_text(text) if text else path.unlink()
    delete(RUN)
    assert work.rules() == {"train"}


def test_records_that_copy_the_lineage_of_their_run_stay_valid(work):
    """Releases up to 0.9.0 wrote these."""
    lineage = read_record(Path(RUN)).lineage
    for path in (record_path(Path(home)) for home in (*COMPONENTS, *MASKS, TABLE)):
        record = json.loads(path.read_text())
        del record["runs"]
        path.write_text(json.dumps(record | {"lineage": lineage | record["lineage"]}))
    for path in (LINEAGES, RUN, *TRACKS):
        delete(path)
    assert not work.rules() and not work.plan()
    work.settings["stride"] = 2
    assert "train" in work.plan(MASKS[0])


def with_videos(count, monkeypatch):
    """Make the table of a dataset of this many videos in a new folder."""
    Path(str(count), ".snakemake").mkdir(parents=True)
    monkeypatch.chdir(str(count))
    monkeypatch.setattr(toy, "NAMES", [f"v{number}" for number in range(count)])
    for kind in ("flow", "tracks", "components"):
        monkeypatch.setattr(toy, kind.upper(), toy.each(kind))
    monkeypatch.setattr(toy, "SEQUENCES", toy.each("datasets", ""))
    monkeypatch.setattr(toy, "MASKS", toy.each("masks", ""))
    write_archive([0] * count, [0] * count), write_weights()
    (call := Toy()).make()
    return call


def test_a_video_has_the_same_records_among_more_videos(work, monkeypatch):
    sizes = []
    for count in (2, 4):
        with_videos(count, monkeypatch)
        homes = map(Path, (toy.COMPONENTS[0], toy.MASKS[0]))
        sizes.append([record_path(home).stat().st_size for home in homes])
    assert sizes[0] == sizes[1]


@pytest.mark.long
@pytest.mark.parametrize("change", ["nothing", "no run", "settings", "no tracks"])
def test_twice_the_videos_take_twice_the_verdicts(work, monkeypatch, change):
    def counted(name):
        method = getattr(Verdicts, name)
        return lambda self, job, *rest: calls.append(job.rule) or method(self, job, *rest)

    counts = []
    for count in (4, 8):
        call, calls = with_videos(count, monkeypatch), []
        call.settings["stride"] += change == "settings"
        for path in {"no run": [RUN], "no tracks": toy.TRACKS}.get(change, []):
            delete(path)
        with monkeypatch.context() as patch:
            for name in ("_judge", "_expected"):
                patch.setattr(Verdicts, name, counted(name))
            if change == "no tracks":  # they come out as they were
                cache = call.cache()
                for job in [*cache.needed([TABLE, *toy.TRACKS]).values()]:
                    toy.compute(job)
                    assert not cache.finish(job)
                calls = [rule for rule in calls if rule == "components"]
            else:
                call.plan()
        counts.append(len(calls))
    assert 0 < counts[1] <= 2 * counts[0]


@pytest.mark.long
def test_an_input_that_comes_out_otherwise_outdates_its_readers_in_the_same_call(work):
    delete(FLOW[0])
    work.noise["flow"], work.settings["steady"] = "a GPU", 2
    assert work.plan() == {"flow", "merge", "score"}
    assert work.expensive() == {"flow", "tracks", "train"} and not work.plan()


@pytest.mark.long
def test_every_network_comes_back_with_its_settings(work):
    tables = {}
    for steps in (1, 2, 3):
        work.settings["steps"] = steps
        work.make()
        tables[steps] = read(TABLE)
    for steps in (1, 2, 1, 3):
        work.settings["steps"] = steps
        assert work.plan() == AFTER_TRAINING and "restore" in work.said and RUN in work.said
        assert not work.expensive() and read(TABLE) == tables[steps]
    assert len([*Path("results/replaced/runs/toy/lrtl").iterdir()]) == 2


@pytest.mark.long
def test_a_run_without_its_metrics_serves_and_is_kept(work):
    first = read(NETWORK)
    delete(METRICS)
    assert not work.expensive(force=["components"]) and work.plan(METRICS) == {"train"}
    work.settings["steps"] = 2
    assert "train" in work.plan() and RUN in work.said
    work.make()
    assert read(NETWORK.replace("results", "results/replaced")) == first


@pytest.mark.long
def test_an_unfinished_forced_run_outdates_its_table(work):
    with pytest.raises(Killed):
        work.make(force=["train"], kill=lambda job: job.rule == "train")
    assert work.plan() == {"train", *AFTER_TRAINING}
    assert work.rules() == {"train"} and not work.plan()


def test_unfinished_work_is_continued_only_from_the_same_data(work):
    partial = Path(f"{TRACKS[0]}.partial")
    work.settings["stride"] = 2
    for noise, is_continued in (("", True), ("", True), ("other flow", False)):
        work.noise["flow"] = noise
        partial.mkdir(exist_ok=True)
        with pytest.raises(Killed):
            work.make(force=["flow"], kill=lambda job: job.rule == "tracks")
        assert partial.exists() == is_continued


@pytest.mark.long
def test_a_changed_output_is_named_and_kept_before_it_is_replaced(work):
    Path(MASKS[0], "data").write_text("painted")
    assert not work.plan() and MASKS[0] in work.said
    assert work.rules(MASKS[0]) == {"merge"}
    assert read(MASKS[0].replace("results", "results/replaced")) == "painted"
    assert not verify(Path("results"))["damaged"]


@pytest.mark.long
def test_an_edit_without_its_checksums_is_the_users_and_is_followed(work):
    Path(MASKS[0], "data").write_text("painted")
    Path(MASKS[0], "SHA256SUMS").unlink()
    assert work.rules() == {"score"} and read(MASKS[0]) == "painted" and not work.plan()


def test_going_by_dates_waives_settings_but_settles_nothing(work):
    work.settings["stride"] = 2
    assert not work.rules(by_dates=True)
    assert "train" in work.plan()


def test_a_record_of_a_later_format_is_refused(work):
    path = record_path(Path(RUN))
    path.write_text(json.dumps(json.loads(path.read_text()) | {"format": 3}))
    with pytest.raises(LaterFormatError, match=RUN):
        work.plan()


def test_a_file_that_keeps_its_size_and_date_is_still_hashed_again(work, monkeypatch):
    monkeypatch.setattr("lrtl.files.digests.time.time_ns", lambda: 0)  # so it is remembered
    path = Path(ARCHIVE)
    before, stat = digest_of(path), path.stat()
    with monkeypatch.context() as patch:
        patch.setattr("lrtl.files.digests.sha256_of", None)
        assert digest_of(path) == before
    while path.stat().st_ctime_ns == stat.st_ctime_ns:
        write_archive(frames=(1, 0))
        os.utime(path, ns=(stat.st_atime_ns, stat.st_mtime_ns))
    assert digest_of(path) != before


@pytest.mark.long
def test_masks_that_a_new_network_leaves_behind_are_named(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_archive(), write_weights()
    (call := Toy()).make()
    shutil.copytree(MASKS[0], removed := "results/masks/toy/removed")
    call.settings["steady"] = 2
    assert "merge" in call.plan() and removed not in call.said
    call.settings["steps"] = 2
    assert "train" in call.plan() and removed in call.said and MASKS[0] not in call.said


@pytest.mark.parametrize("has_record", [True, False])
def test_masks_stay_current_without_the_flow_that_they_did_not_read(work, monkeypatch, has_record):
    def without_flow(verb, outputs, reads, **settings):
        reads = {flag: paths for flag, paths in reads.items() if (verb, flag) != ("merge", "flow")}
        return job(verb, outputs, reads, **settings)

    job, before = toy.job, toy.jobs_of(work.settings)
    last_runs = {one.name: LastRun(one.command, [*one.inputs], {}) for one in before}
    monkeypatch.setattr(toy, "job", without_flow)
    if not has_record:
        record_path(Path(MASKS[0])).unlink()
    assert not work.rules(history=lambda one: last_runs[one.name])
    delete(MASKS[0])
    assert not work.plan()
    work.settings["steady"] += 1
    assert work.plan() == {"merge", "score"}
