"""A costly call names cheaper targets, and no others."""

import re
from types import SimpleNamespace

import pytest

from lrtl.workflow.planning import calibration, lengths, preflight
from tests.datasets.videos import scene, write_video
from tests.dry_runs import dry_run

pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def machine(monkeypatch):
    """The reference processor with a large disk. A call ends in place of its first job."""
    monkeypatch.setattr(calibration, "measure", lambda name, _: calibration.REFERENCE_SECONDS[name])
    monkeypatch.setattr(preflight.shutil, "disk_usage", lambda _: SimpleNamespace(free=1e13))
    monkeypatch.setattr("snakemake.scheduling.job_scheduler.JobScheduler.schedule", lambda _: True)


@pytest.fixture
def project(tmp_path, monkeypatch):
    """Make a project with one video, whose header claims some minutes of Full HD."""

    def make(minutes):
        (tmp_path / "videos").mkdir()
        write_video(tmp_path / "videos/a.mp4", [scene(0, 0, 32, 48)] * 600)
        (tmp_path / "config.yaml").write_text("preset: laptop\ndatasets: {mine: {folder: videos}}")
        monkeypatch.setattr(lengths, "_measure_video", lambda _: (1800 * minutes, 1920 * 1080))
        return tmp_path

    return make


def advised(text):
    return re.findall(r"^\s+`(?:snakemake|--config) ([\w=]+)` ", text, re.MULTILINE)


@pytest.mark.parametrize(
    ("minutes", "target", "cheaper"),
    [
        (1, "mine_self_trained", []),
        (30, "mine_self_trained", ["mine_network", "mine_predicted"]),
        (30, "results/masks/mine/proposals/seed0/a", ["mine_network", "mine_predicted"]),
        (60, "mine_predicted", ["mine_network"]),
        (1200, "mine_network", []),
    ],
)
def test_a_dry_run_names_the_cheaper_targets_of_a_folder(project, minutes, target, cheaper):
    run = dry_run(project(minutes), target)
    assert run.status == 0 and advised(run.text.partition("This was a dry-run")[2]) == cheaper


def test_a_finished_network_is_only_applied(project):
    run = project(30) / "results/runs/mine/lrtl_self_trained/seed0"
    run.mkdir(parents=True)
    (run / "weights.safetensors").touch()
    text = dry_run(run.parents[4], "results/masks/mine/proposals/seed0/a").text
    assert advised(text) == ["mine_predicted"]


def test_the_advice_does_not_stop_a_call_over_another_video(project):
    folder = project(30)
    for name in ("b.mp4", "b.mkv"):  # both would be the sequence b
        (folder / "videos" / name).touch()
    run = dry_run(folder, "results/datasets/mine/a")  # more than 20 GB
    assert run.status == 0 and advised(run.text) == []


@pytest.mark.parametrize("free", [1e13, 1e9])
def test_a_real_call_and_its_refusal_name_them_too(project, monkeypatch, free):
    monkeypatch.setattr(preflight.shutil, "disk_usage", lambda _: SimpleNamespace(free=free))
    run = dry_run(project(30), "mine_self_trained", really=True)
    assert advised(run.text) == ["mine_network", "mine_predicted"]
    assert ("Nothing was started" in run.text) == (free == 1e9) == (preflight.HEADING in run.text)


@pytest.mark.parametrize(
    ("preset", "cheaper"), [("paper", ["preset=gpu", "preset=laptop"]), ("gpu", ["preset=laptop"])]
)
def test_a_table_of_the_papers_names_cheaper_presets(tmp_path, preset, cheaper):
    config = "--config", f"preset={preset}", "sequences=dog,goat"
    assert advised(dry_run(tmp_path, "results/davis_table.csv", *config).text) == cheaper
