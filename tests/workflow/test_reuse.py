"""What a change makes the workflow compute again, in a working folder of format version 2."""

import shutil
import time

import pytest
import yaml

from lrtl.commands.init import init
from lrtl.datasets import sprites
from lrtl.files.formats import FORMAT
from lrtl.files.whole import RECORD, write_sums
from lrtl.motion.tracks import track_sequence
from lrtl.settings.comparing import same_run
from lrtl.settings.layers import ROOT
from lrtl.settings.methods import SHIPPED
from lrtl.workflow.cache import adoption
from lrtl.workflow.jobs import Command
from tests.compat.fixtures import RUN, SEQUENCE, TARGETS, change_config, unpack
from tests.conftest import tracks_config
from tests.dry_runs import dry_run

pytestmark = pytest.mark.long

FLOW = "results/flow/demo/comet/dis_fast.zarr"
TRACKS = "results/tracks/demo/comet/chained_flow.zarr"
AFTER_TRAINING = {"components", "merge", "objects", "score", "table"}


@pytest.fixture
def work(tmp_path):
    return unpack(2, tmp_path / "work")


def of_demo(**sections):
    return {"datasets": {"demo": sections}}


def test_a_new_package_version_and_new_rules_redo_nothing(work):
    assert not dry_run(work, *TARGETS).jobs


def test_reworded_rules_redo_nothing(work):
    shutil.copytree(ROOT / "workflow", work / "workflow", dirs_exist_ok=True)
    shutil.copy(ROOT / "Snakefile", work)
    for rules in (work / "workflow/rules").glob("*.smk"):
        text = rules.read_text().replace("        lrtl ", "        # it's a comment\n        lrtl ")
        rules.write_text(text.replace("--threads {threads} ", "--threads={threads}  "))
    assert not dry_run(work, *TARGETS, snakefile=work / "Snakefile").jobs


def test_reordered_keys_redo_nothing(work):
    def backwards(value):
        if not isinstance(value, dict):
            return value
        return {key: backwards(value[key]) for key in reversed(value)}

    config = backwards(yaml.safe_load((work / "config.yaml").read_text()))
    (work / "config.yaml").write_text(yaml.safe_dump(config, sort_keys=False))
    assert not dry_run(work, *TARGETS).jobs


@pytest.mark.parametrize(
    "changes",
    [
        {"split": 2},
        of_demo(samples={"flip": 0.50, "flow_clip": 20}, training={"optimizer": "adamw"}),
        of_demo(samples={"filter_in_window": False, "flows_per_image": 1}),
        of_demo(training={"workers": 3, "checkpoint_every": 7}),
        of_demo(flow={"updates": 5}, tracks={"points_per_call": 9, "coverage": 0.5}),
    ],
    ids=["split", "defaults spelled out", "new keys", "pace", "ignored by the method"],
)
def test_settings_that_leave_the_content_redo_nothing(work, changes):
    change_config(work, changes)
    assert not dry_run(work, *TARGETS).jobs


def test_a_copy_without_dates_and_metadata_redoes_nothing_expensive(work, tmp_path):
    init(tmp_path / "project")
    shutil.copy(work / "config.yaml", tmp_path / "project")
    for folder in ("runs", "tracks", "flow", "datasets"):  # every input is newer than its output
        copy = tmp_path / "project/results" / folder
        shutil.copytree(work / "results" / folder, copy, copy_function=shutil.copy)
        time.sleep(0.02)
    run = dry_run(copy.parents[1], *TARGETS, snakefile=copy.parents[1] / "Snakefile")
    assert run.jobs.keys() == AFTER_TRAINING


def test_a_reinstall_redoes_no_proposals(work, tmp_path, monkeypatch):
    """The bundled run has another path and a later date, and then other weights."""
    store = "results/components/demo/proposals/seed0/comet.zarr"
    assert dry_run(work, store, really=True).jobs == {"components": 1}
    shipped = shutil.copytree(SHIPPED, tmp_path / "lrtl/models/shipped", copy_function=shutil.copy)
    monkeypatch.setattr("lrtl.settings.resolve.SHIPPED", shipped)
    assert not dry_run(work, store).jobs
    (work / store / RECORD).unlink()  # as an earlier release left it
    assert not dry_run(work, store).jobs and not dry_run(work, store, really=True).jobs
    (shipped / "proposals/seed0/weights.safetensors").write_text("other weights")
    assert dry_run(work, store).jobs == {"components": 1}


def test_deleted_frames_and_flow_are_made_again_without_their_dependents(work):
    for path in (SEQUENCE, FLOW):
        shutil.rmtree(work / path)
    assert dry_run(work, FLOW, TRACKS, f"{RUN}/config.yaml").jobs.keys() == {"prepare", "flow"}


@pytest.mark.parametrize(
    ("changes", "rules", "reason"),
    [
        (of_demo(flow={"size": [48, 96]}), {"flow", "tracks", "train"}, "[48, 96]"),
        (of_demo(flow={"estimator": "dis"}), {"flow", "tracks", "train"}, "dis_fast"),
        (of_demo(tracks={"stride": 8}), {"tracks", "train"}, "tracks.stride was 4"),
        (of_demo(training={"optimizer": "muon"}), {"train"}, "optimizer was adamw, is now muon"),
        (of_demo(samples={"flows_per_image": 2}), {"train"}, "flows_per_image"),
    ],
)
def test_a_changed_setting_reruns_exactly_its_dependents_and_says_so(work, changes, rules, reason):
    change_config(work, changes)
    run = dry_run(work, *TARGETS)
    assert run.jobs.keys() == rules | AFTER_TRAINING
    notice = run.text.partition("would replace")[2].partition("\n\n")[0]
    assert reason in notice and RUN in notice and "--rerun-triggers mtime" in notice
    assert (TRACKS in notice) == ("tracks" in rules)
    assert not (work / "results/replaced").exists()


def test_a_cheap_setting_and_other_sequences(work):
    change_config(work, of_demo(merge={"decision": "frame"}))
    run = dry_run(work, *TARGETS)
    assert run.jobs.keys() == AFTER_TRAINING - {"components"} and "replace" not in run.text
    run = dry_run(work, f"{RUN}/config.yaml", "--config", "sequences=comet,duet")
    assert run.jobs == {"prepare": 1, "flow": 1, "tracks": 1, "train": 1}


def test_the_advice_of_the_notice_keeps_the_outputs(work):
    change_config(work, of_demo(tracks={"stride": 8}))
    assert not dry_run(work, *TARGETS, "--rerun-triggers", "mtime").jobs


def test_other_frames_redo_the_flow(work):
    frames = work / SEQUENCE / "frames"
    shutil.copy(frames / "00001.jpg", frames / "00000.jpg")
    write_sums(work / SEQUENCE)
    assert dry_run(work, *TARGETS).expensive == {"flow", "tracks", "train"}


def test_frames_that_come_out_otherwise_redo_the_flow_in_the_same_call(work):
    """Today's `comet` is longer than that of the fixture."""
    shutil.rmtree(work / SEQUENCE)
    run = dry_run(work, SEQUENCE, FLOW, really=True)
    assert run.jobs == {"prepare": 1, "flow": 1} and "2 of 2 steps" in run.text
    assert run.text.index("replaces") < run.text.index("rule flow")
    assert not dry_run(work, SEQUENCE, FLOW).jobs


def test_replaced_tracks_are_kept_and_come_back(work):
    before = (work / TRACKS / "SHA256SUMS").read_text()
    change_config(work, {"split": 2} | of_demo(tracks={"stride": 8}))
    run = dry_run(work, TRACKS, really=True)
    assert run.jobs == {"tracks_part": 2, "tracks": 1}
    assert run.text.index("replaces") < run.text.index("rule tracks")
    assert (work / TRACKS / "SHA256SUMS").read_text() != before
    assert "Device: cpu" in (work / "logs/tracks/demo/comet/chained_flow.log").read_text()
    assert dry_run(work, f"{RUN}/config.yaml").expensive == {"train"}
    change_config(work, of_demo(tracks={"stride": 4}))
    run = dry_run(work, *TARGETS, really=True)
    assert not run.expensive and TRACKS in run.text.partition("restores")[2]
    assert (work / TRACKS / "SHA256SUMS").read_text() == before
    assert not dry_run(work, *TARGETS).jobs


def test_a_later_format_is_not_replaced_and_a_raised_number_is(work, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr("lrtl.workflow.cache.adoption.OLDEST_REUSED", 3)
        assert dry_run(work, *TARGETS).expensive == {"prepare", "flow", "tracks", "train"}
    with open(work / RUN / "config.yaml", "a") as settings:
        settings.write("format: 3\n")
    run = dry_run(work, *TARGETS)
    assert run.status and f"{RUN} has format version 3" in run.text


@pytest.mark.parametrize("weight", [0.0, 5e-5])
def test_settings_of_tracks_outdate_only_a_run_that_read_tracks(weight):
    losses = {"flow_weight": 0.03, "trajectory_weight": weight}
    stored = {"format": FORMAT, "samples": {"context": 20}, "losses": losses}
    wanted = stored | {"samples": {"window_sides": "one"}, "losses": losses | {"track_scale": 9}}
    assert same_run(stored, wanted) == (not weight)


def test_rendered_tracks_are_up_to_date_at_any_size(tmp_path):
    video, store = tmp_path / "sprites00", tmp_path / "rendered.zarr"
    sprites.prepare("sprites00", None, video)
    track_sequence(video, store, tracks_config(1, 90, tracker="rendered"))
    words = f"tracks --source {video} --out {store} --tracker=rendered --size 270 480".split()
    assert adoption.changes(Command.from_words(words), {}) == []
