"""Every project has today's defaults, and an upgrade spends no compute by surprise."""

import json
import re
import shutil

import pytest
import yaml

from lrtl.compat import removed
from lrtl.files.whole import sha256_of
from lrtl.settings.comparing import DEFAULTS
from lrtl.settings.config import check
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import merged_as_papers, resolve
from tests.compat.defaults import describe_run
from tests.compat.fixtures import (
    FOLDER_TARGET,
    PROJECT_TARGET,
    PROMISED,
    change_config,
    dry_run_keeping,
    lines_in,
    recorded,
    unpack,
)
from tests.dry_runs import dry_run

STUDIES = ROOT / "examples/studies.yaml"


def load(*files, **stated):
    config = layered(ROOT, files, stated)
    check(config)
    config["experiments"] |= merged_as_papers(config)
    return config


def differences(now, was):
    """Compare two runs. A setting that a release lacked has the default of its declaration."""
    now = json.loads(json.dumps(now))
    was = {key: DEFAULTS.get(key.partition(".")[2], value) for key, value in now.items()} | was
    now |= {f"losses.{key}": value for key, value in removed.LOSS_KEYS.items()}
    now[removed.STILL] = 0.0
    return {key: (value, now.get(key)) for key, value in was.items() if now.get(key) != value}


def write_store(project, name, **attributes):
    """Lay down the description of a store that 0.6.0 made."""
    (store := project / "results" / name).mkdir(parents=True)
    attributes |= {"format": 2, "version": "0.6.0"}
    (store / "zarr.json").write_text(json.dumps({"attributes": attributes}))


@pytest.mark.long
def test_only_the_listed_defaults_have_changed_since_the_last_release():
    """For a new one, check that a call stops, and give its line in the changelog."""
    changed = set()
    for preset, was in recorded("defaults").items():
        config = load(preset=preset)
        for dataset, rows in was["tables"].items():  # a new row would cost a finished project time
            assert config["tables"][dataset] == rows
        for run, settings in was["runs"].items():
            keys = differences(describe_run(config, *run.split()), settings)
            changed |= {(preset, run, key) for key in keys}
    # These two are trained on another dataset, so nothing reads their precision on this one.
    unread = "sprites layered", "sprites refined"
    assert changed == {("paper", run, "training.precision") for run in unread}


def test_the_config_of_the_studies_gives_the_settings_that_they_ran_with():
    config, was = load(STUDIES), recorded("defaults", "3de4ff5")["laptop"]["runs"]
    figures = (ROOT / "docs/results.csv").read_text().splitlines()
    names = set()
    for figure in (line for line in figures if STUDIES.name in line):
        if table := re.search(r"results/tables/(\w+)", figure):
            names |= {*config["paper_tables"][table[1]]["rows"].values()}
        else:
            (runs,) = {*re.findall(r"/davis/(\S+)/seed", figure)}
            names |= {*re.findall(r"\w+", runs.removesuffix("_as_paper"))}
    rows = "", "_flow_only", "_tracks_only", "_flow_and_tracks"
    ablations = "", "_2", "_3", "_5", "_constant", "_affine"
    assert names == {f"maskformer_dinov2{row}" for row in rows} | {f"gwm{a}" for a in ablations}
    for run in (f"{name}{suffix}" for name in names for suffix in ("", "_as_paper")):
        assert not differences(describe_run(config, "davis", run), was[f"davis {run}"]), run


@pytest.mark.parametrize("release", ["0.5.0", 0.7, "99.0.0"])
def test_a_stated_release_loads_and_changes_nothing(release, caplog):
    assert resolve(load(defaults=release), "davis", "lrtl") == resolve(load(), "davis", "lrtl")
    assert "`defaults` has no effect" in caplog.text


@pytest.mark.parametrize("version", [1, 2])
def test_a_complete_config_loses_its_known_faults(version, tmp_path):
    config, today = load(unpack(version, tmp_path) / "config.yaml", preset="paper"), load()
    for run, section, key in (
        *(("lrtl", "network", "decoder"), ("lrtl", "training", "ema_cap")),
        *(("lrtl", "tracks", "windows"), ("lrtl", "samples", "boundary")),
        ("lrtl_as_paper", "merge", "affinity"),
    ):
        own, right = (resolve(one, "davis", run)[section][key] for one in (config, today))
        assert own == right, key


@pytest.mark.long
def test_an_old_demo_gives_a_first_davis_run_no_fault(tmp_path):
    work = unpack("51f02d0", tmp_path)
    (work / "results/defaults.yaml").write_text("defaults: 0.5.0\n")
    target = "results/runs/davis/lrtl/seed0/weights.safetensors"
    text = dry_run(work, target, "-p", "--config", "preset=paper", "sequences=dog").text
    assert all(flag in text for flag in ("--decoder=released", "--ema-cap=0.99 ", "=shifted"))


@pytest.mark.long
def test_a_changed_default_stops_a_call_until_the_user_chooses(tmp_path):
    work = unpack("51f02d0", tmp_path, "folder")
    weights = work / "results/runs/mine/flow_only/seed0/weights.safetensors"
    before, stopped = weights.read_bytes(), dry_run(work, FOLDER_TARGET, really=True)
    assert stopped.status and weights.read_bytes() == before and 'File "' not in stopped.text
    assert re.search(r"needs (under a|about \w+) CPU minute", stopped.text)
    network = {"key_noise": 0.0, "logit_range": 0.0}
    assert lines_in(stopped.text) == {"experiments": {"flow_only": {"network": network}}}
    for choice in (("--config", "upgrade=true"), ("--forcerun", "train")):
        assert "train" in dry_run(work, FOLDER_TARGET, *choice).expensive
    change_config(work, {"datasets": {"mine": {"network": {"key_noise": 0.5, "logit_range": 0}}}})
    assert "train" in dry_run(work, FOLDER_TARGET).expensive  # the user's own change


@pytest.mark.long
def test_a_setting_that_a_preset_used_to_override_stops_a_call(tmp_path):
    work = unpack("9b3e7d0", tmp_path, "project")
    change_config(work, {"training": {"gradient_clip": 1.0}})
    assert "gradient_clip: 5.0" in dry_run(work, PROJECT_TARGET).text
    assert not dry_run_keeping(work, PROJECT_TARGET).jobs


@pytest.mark.long
def test_a_finished_project_of_the_last_release_plans_nothing(tmp_path):
    work = unpack(PROMISED, tmp_path, "project")
    assert not dry_run(work, PROJECT_TARGET, "mine_predicted", snakefile=work / "Snakefile").jobs


@pytest.mark.long
@pytest.mark.parametrize("others", ["", ",goat"])
def test_a_superseded_store_stops_a_call_and_its_fault_reaches_no_new_work(others, tmp_path):
    write_store(tmp_path, "flow/davis/dog/raft_small.zarr")
    write_store(tmp_path, "features/davis/dog/dinov2-280x504.zarr")
    write_store(tmp_path, "tracks/davis/dog/long_flow.zarr", tracker="long_flow")
    sequences = f"dog{others}".split(",")
    targets = [f"results/tracks/davis/{name}/long_dis.zarr" for name in sequences]
    run = dry_run(tmp_path, *targets, "--config", "preset=laptop")
    kept = {"datasets": {"davis": {"tracks": {"tracker": "long_flow", "windows": "reflected"}}}}
    assert run.status and "known fault" in run.text and "long_flow.zarr" in run.text
    assert lines_in(run.text) == ({} if others else kept)


@pytest.mark.long
def test_the_longer_tracks_of_table_8_stop_a_call(tmp_path):
    write_store(
        tmp_path, "tracks/davis/dog/tapir.zarr", tracker="tapir", radius=26, windows="shifted"
    )
    run = dry_run(tmp_path, "results/scores/davis/tapir/seed0.csv", "--config", "sequences=dog")
    assert run.status and lines_in(run.text)["experiments"] == {"tapir": {"tracks": "tapir"}}


@pytest.mark.long
def test_even_excerpts_are_not_offered_for_a_new_video(tmp_path):
    work = unpack("9614b3d", tmp_path, "folder")
    assert lines_in(dry_run(work, FOLDER_TARGET).text) == {"excerpt_choice": "even"}
    shutil.copytree(work / "videos/JPEGImages/square", work / "videos/JPEGImages/new")
    run = dry_run(work, FOLDER_TARGET)
    assert run.status and "known fault" in run.text and not lines_in(run.text)


@pytest.mark.long
@pytest.mark.parametrize("release", ["9614b3d", "7ab4b7b"])
def test_frames_without_repeats_are_not_prepared_again(release, tmp_path):
    work = unpack(release, tmp_path, "folder")
    run = dry_run_keeping(work, FOLDER_TARGET, "results/datasets/mine/square")
    assert not run.status and not run.jobs


@pytest.mark.long
@pytest.mark.parametrize(
    ("file", "key", "was", "now"),
    [
        ("methods.yaml", "fixed_camera_steps", 900, 800),
        ("defaults.yaml", "clips", 8, 6),
        ("presets/laptop.yaml", "track_count", 1024, 512),
    ],
)
def test_a_later_default_stops_a_call_and_calls_todays_no_fault(file, key, was, now, tmp_path):
    work, later = unpack(PROMISED, tmp_path / "project", "project"), tmp_path / "later"
    shutil.copytree(ROOT / "workflow", later / "workflow")
    snakefile, changed = shutil.copy(ROOT / "Snakefile", later), later / "workflow" / file
    changed.write_text(changed.read_text().replace(f"{key}: {was}", f"{key}: {now}"))
    stopped = dry_run(work, "mine_network", snakefile=snakefile)
    assert stopped.status and f": {was}" in stopped.text and "known fault" not in stopped.text
    assert not dry_run_keeping(work, "mine_network", snakefile=snakefile).expensive


@pytest.mark.long
def test_new_rows_of_a_table_stop_a_call(tmp_path):
    work = unpack("7ab4b7b", tmp_path)
    config = yaml.safe_load((work / "config.yaml").read_text())
    (work / "config.yaml").write_text(yaml.safe_dump(config | {"tables": {}}))
    table = work / "results/demo_table.csv"  # as if that release had had only the other row
    table.write_text(table.read_text().replace("\nlrtl,", "\nproposals,"))
    table.with_name(f"{table.name}.sha256").write_text(f"{sha256_of(table)}  {table.name}\n")
    for kind in ("runs", "components", "masks", "scores"):
        shutil.rmtree(work / "results" / kind)
    stopped = dry_run(work, "results/demo_table.csv")
    assert lines_in(stopped.text) == {"tables": {"demo": ["proposals"]}}
