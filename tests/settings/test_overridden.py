"""A setting that a higher layer overrides gets a warning that names the layer."""

import re
from pathlib import Path

import pytest

from lrtl.clips.qualities import Options
from lrtl.commands.init import init
from lrtl.commands.segment import segment_clips
from lrtl.settings.user import read_user_config
from tests.clips.fakes import clip_at, segmented  # noqa: F401
from tests.conftest import ROOT, snakemake
from tests.dry_runs import dry_run

DEFAULTS = (ROOT / "workflow/defaults.yaml").read_text()


@pytest.mark.long
@pytest.mark.parametrize(
    ("text", "quality", "winner"),
    [
        ("merge: {fixed_camera: ignore}", "instant", None),
        ("merge: {proposed: 0.1}", "instant", "datasets.clips.merge.proposed: 0.5"),
        ("presets: {sam2: {merge: {proposed: 0.1}}}", "sam2", "datasets.clips.merge.proposed"),
        ("datasets: {clips: {merge: {fixed_camera: ignore}}}", "instant", None),
        ("merge: {steady: 1}\ndatasets: {clips: {merge: {steady: 2}}}", "instant", None),
        ("training: {steps: 9}\nobjects: {gap: 4}", "instant", None),
        (DEFAULTS, "instant", None),
        (DEFAULTS.replace("  steady: 0", "  steady: 1"), "instant", None),
    ],
    ids=lambda value: str(value)[:40],
)
def test_a_quality_names_the_layer_that_wins(tmp_path, caplog, text, quality, winner):
    (path := tmp_path / "config.yaml").write_text(text)
    Options(quality, user_config=read_user_config(tmp_path)[0]).report_overridden(path)
    warnings = [line for line in caplog.messages if "is overridden" in line]
    assert [f"by {winner}" in line for line in warnings] == [True] * bool(winner)


@pytest.mark.usefixtures("segmented")
def test_the_command_warns_and_names_a_flag_too(caplog):
    Path("config.yaml").write_text("merge: {refinement: none, proposed: 0.1}")
    segment_clips([clip_at(Path("a.mp4"))], out=Path("out"), refine=True)
    assert "by a flag" in caplog.text and "by datasets.clips.merge.proposed" in caplog.text


@pytest.mark.long
def test_the_workflow_warns_of_files_and_of_the_command_line(tmp_path):
    text = "training: {steps: 9}\nlosses: {flow_weight: 0.05, rank: 4}\n"
    (tmp_path / "config.yaml").write_text(f"preset: laptop\nsequences: [dog]\n{text}")
    targets = "results/davis_table.csv", "results/tables/additions.csv"
    run = dry_run(tmp_path, *targets, "-p", "--config", "tracks={stride: 2}")
    (losses,) = (line for line in run.text.splitlines() if "is overridden" in line)
    assert "for some outputs by experiments.lrtl_self_trained.losses.flow_weight" in losses
    assert "and by experiments.tracks_only.losses.flow_weight" in losses
    assert {*re.findall(r"--steps=(\d+)", run.text)} == {"9"} and "--stride=2" in run.text


@pytest.mark.long
def test_a_dry_run_ends_with_a_dropped_setting_and_its_cost(tmp_path):
    own = "{davis: {samples: {excerpts: 8}, tracks: {tracker: long_flow}}}"
    (tmp_path / "config.yaml").write_text(f"preset: laptop\nsequences: [dog]\ndatasets: {own}")
    run = dry_run(tmp_path, "results/runs/davis/lrtl/seed0/weights.safetensors")
    *_, dropped, cost = filter(None, run.text.splitlines())
    assert "datasets.davis.samples.excerpts: 8 is dropped, and 0 is used" in dropped
    assert re.match(r"This call needs an unknown .* needs (under a|about \w+) CPU minute", cost)


@pytest.mark.long
@pytest.mark.fresh_processes
def test_a_call_that_runs_jobs_ends_with_an_overridden_setting(tmp_path):
    init(project := tmp_path / "project")
    settings = ["preset=cpu", "flow={estimator: dis}"]
    run = snakemake(project, "results/flow/demo/comet/dis_fast.zarr", config=settings)
    assert run.returncode == 0 and run.stderr.count("is overridden") == 2, run.stderr
    assert "flow.estimator: dis is overridden" in run.stderr.splitlines()[-1]


@pytest.mark.long
def test_a_row_with_its_own_stores_does_not_override_the_chosen_methods(tmp_path):
    methods = "{davis: {flow: {estimator: dis}, tracks: {tracker: long_flow}}}"
    (tmp_path / "config.yaml").write_text(f"preset: laptop\nsequences: [dog]\ndatasets: {methods}")
    run = dry_run(tmp_path, "davis")
    assert run.jobs and "instant.zarr" in run.text and "is overridden" not in run.text
    assert "by stores.flow.instant" in dry_run(tmp_path, "results/flow/davis/dog/instant.zarr").text
