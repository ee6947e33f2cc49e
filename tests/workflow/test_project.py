"""A project keeps the defaults of its release, whichever outputs it has."""

import json
import re
import shutil

import pytest
import yaml

import lrtl
from lrtl.commands.init import init
from lrtl.settings.resolve import KEPT_WINDOWS, resolve, resolve_store
from lrtl.workflow.project import PROJECT_COPY, PROJECT_FILE, Project, find_project, record_project
from tests.compat.fixtures import COMMITS, VERSIONS, change_config, unpack
from tests.dry_runs import dry_run
from tests.small import read_config

DOG = "results/tracks/davis/dog/cotracker2.zarr"
GOAT = DOG.replace("dog", "goat")
NEWEST = f"defaults={lrtl.__version__}"


def write_store(project, name, version, **attributes):
    (store := project / "results/tracks" / name).mkdir(parents=True)
    attributes |= {"format": 2, "version": version}
    (store / "zarr.json").write_text(json.dumps({"attributes": attributes}))


@pytest.mark.parametrize("commit", COMMITS)
def test_the_release_is_worked_out_from_its_outputs(commit, tmp_path):
    assert find_project(unpack(commit, tmp_path)) == Project(VERSIONS[commit], {})


def test_the_last_release_that_used_an_output_counts(tmp_path):
    assert find_project(tmp_path) is None
    write_store(tmp_path, "davis/dog/cotracker2.zarr.partial", "0.5.0")
    write_store(tmp_path, "davis/goat/cotracker2.zarr", lrtl.__version__)  # the record is lost
    (tmp_path / "results/tracks/davis/bear/damaged.zarr/zarr.json").mkdir(parents=True)
    assert find_project(tmp_path) == Project("0.5.0", {})
    (sequence := tmp_path / "results/datasets/davis/dog").mkdir(parents=True)
    (sequence / ".record.json").write_text(json.dumps({"code": {"version": "0.6.0"}}))
    assert find_project(tmp_path) == Project("0.6.0", {})


def test_the_record_outlasts_the_outputs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    record_project(project := Project("0.7.0", {"davis": ["cotracker2"]}))
    write_store(tmp_path, "davis/dog/long_flow.zarr", "0.4.0")
    record_project(Project("0.4.0", {}))
    assert find_project() == project
    for text in ("", "defaults: 0.7", "defaults: 99.0.0", "{defaults: 0.7.0, kept_windows: 1}"):
        PROJECT_FILE.write_text(text)
        with pytest.raises(ValueError, match=str(PROJECT_FILE)):
            find_project()


def test_tracks_that_0_7_0_kept_stay_in_use_beside_its_own(tmp_path):
    write_store(tmp_path, "davis/dog/cotracker2.zarr", "0.6.0")
    write_store(tmp_path, "davis/goat/cotracker2.zarr", "0.7.0")
    write_store(tmp_path, "davis/bear/cotracker2.zarr", "0.7.0", windows="shifted")  # a trial
    write_store(tmp_path, "davis/dog/longer.zarr", "0.7.0", windows="shifted")
    write_store(tmp_path, "davis/dog/long_flow.zarr", "0.6.0")
    write_store(tmp_path, "fbms59/cars1/cotracker2.zarr", "0.7.0")  # a trial with reflected windows
    write_store(tmp_path, "fbms59/cars1/long_flow.zarr", "0.6.0")
    for name in ("cars1", "cars2"):
        write_store(tmp_path, f"fbms59/{name}/long_dis.3x0-1-5-6.zarr", "0.7.0", windows="shifted")
    project = find_project(tmp_path)
    assert project == Project("0.7.0", {"davis": ["cotracker2", "long_flow"]})

    paper = read_config(**{KEPT_WINDOWS: project.kept_windows})
    assert resolve(paper, "davis")["tracks"]["windows"] == "reflected"
    assert resolve(paper, "fbms59")["tracks"]["windows"] == "shifted"
    assert resolve_store(paper, "davis", "tracks", "longer")["tracks"]["windows"] == "shifted"
    laptop = paper | {"preset": "laptop"}
    kept = resolve(laptop, "davis", "lrtl")
    assert (kept["tracks"]["tracker"], kept["samples"]["excerpts"]) == ("long_flow", 0)
    assert resolve(laptop, "fbms59")["tracks"]["tracker"] == "long_dis"
    for config, own in ((paper, {"windows": "shifted"}), (laptop, {"tracker": "long_dis"})):
        tracks = resolve(config | {"datasets": {"davis": {"tracks": own}}}, "davis")["tracks"]
        assert own.items() <= tracks.items()


@pytest.mark.long
def test_a_dry_run_names_the_faults_of_earlier_defaults_and_the_cost_of_the_newest(tmp_path):
    write_store(tmp_path, "davis/dog/cotracker2.zarr.partial", "0.6.0")
    kept = dry_run(tmp_path, GOAT, "--printshellcmds").text
    assert "--windows=shifted" not in kept and not (tmp_path / PROJECT_FILE).exists()
    assert "defaults of lrtl 0.6.0" in kept and "Tracks are reflected" in kept and NEWEST in kept
    assert "MaskFormer" not in kept  # no job of this call has that fault
    chosen = dry_run(tmp_path, GOAT, "--config", "presets={paper: {tracks: {windows: reflected}}}")
    assert "these faults" not in chosen.text
    moved = dry_run(tmp_path, GOAT, "--printshellcmds", "--config", NEWEST).text
    assert "--windows=shifted" in moved and "these faults" not in moved
    assert re.search(r"in place of 0\.6\.0, this call needs about .*\d GPU hours", moved)


@pytest.mark.long
def test_defaults_on_the_command_line_last_one_call(tmp_path):
    sequence = "results/datasets/demo/comet"
    assert dry_run(tmp_path, sequence, "--config", "defaults=0.6.0", really=True).jobs
    assert find_project(tmp_path) == Project(lrtl.__version__, {})


def test_a_copy_without_results_has_the_same_defaults(tmp_path, monkeypatch):
    (first := tmp_path / "first").mkdir()
    monkeypatch.chdir(first)
    for project in (Project("0.7.0", {"davis": ["cotracker2"]}), Project("0.8.0", {})):
        PROJECT_FILE.unlink(missing_ok=True)  # as if other results were moved here
        record_project(project)
        copy = tmp_path / project.release
        shutil.copytree(first, copy, ignore=shutil.ignore_patterns("results"))
        assert find_project(copy) == project


def test_a_new_project_states_its_defaults_in_its_config(tmp_path, monkeypatch):
    init(project := tmp_path / "new")
    monkeypatch.chdir(project)
    assert yaml.safe_load((project / "config.yaml").read_text())["defaults"] == lrtl.__version__
    record_project(Project(lrtl.__version__, {}))
    assert not PROJECT_COPY.exists() and "/results/" in (project / ".gitignore").read_text()


@pytest.mark.long
def test_only_jobs_on_earlier_excerpts_get_the_notice_of_their_fault(tmp_path):
    def is_named(*settings):
        target = "results/runs/davis/lrtl/seed0/weights.safetensors"
        plan = dry_run(tmp_path, target, "--config", "defaults=0.7.0", "sequences=dog", *settings)
        assert plan.jobs["train"] == 1
        return "out of all excerpts" in plan.text

    assert is_named("preset=laptop")
    assert not is_named("preset=laptop", "excerpt_choice=even") and not is_named("preset=cpu")


@pytest.mark.long
def test_a_trial_with_reflected_windows_costs_no_stored_track(tmp_path):
    frames = unpack("9614b3d", tmp_path / "stored", "folder") / "videos/JPEGImages/square"
    for name in "abc":
        shutil.copytree(frames, tmp_path / "videos/JPEGImages" / name)
    small = {"flow": {"estimator": "dis_fast", "size": [48, 80]}}
    small["tracks"] = {"tracker": "chained_flow", "size": [48, 80]}
    config = {"preset": "laptop", "datasets": {"mine": {"folder": "videos"} | small}}
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(config))
    stores = [f"results/tracks/mine/{name}/chained_flow.zarr" for name in "abc"]

    def checksums():
        return [(tmp_path / store / "SHA256SUMS").read_text() for store in stores]

    assert dry_run(tmp_path, *stores, really=True).jobs["tracks"] == 3
    assert yaml.safe_load((tmp_path / PROJECT_FILE).read_text()) == {"defaults": lrtl.__version__}
    shifted = checksums()
    for trial in (
        {"datasets": {"mine": {"tracks": {"windows": "reflected"}}}},
        {"defaults": "0.6.0"},
    ):
        change_config(tmp_path, trial)
        assert dry_run(tmp_path, stores[0], really=True).jobs["tracks"] == 1
        assert checksums()[0] != shifted[0]
        (tmp_path / "config.yaml").write_text(yaml.safe_dump(config))
        back = dry_run(tmp_path, *stores, really=True)
        assert not back.expensive and checksums() == shifted
        shutil.rmtree(tmp_path / "results/replaced")
