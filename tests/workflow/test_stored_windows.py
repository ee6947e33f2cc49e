"""A new default replaces no stored tracks."""

import json
import shlex

import pytest

from lrtl.settings.resolve import KEPT_WINDOWS, resolve, resolve_store
from lrtl.workflow.jobs import Command
from lrtl.workflow.stored_windows import keep_tracker, keep_windows
from tests.dry_runs import dry_run
from tests.small import read_config

STORE = "tracks/davis/dog/cotracker2.zarr"
# The settings of the tracks of `paper` in version 0.6.0.
EARLIER = (
    "tracks --tracker=cotracker2 --size 480 854 --radius=26 --stride=4 --queries=every_frame "
    "--coverage=0.95 --auxiliary=paper --points-per-call=32768 --precision=float32"
)


def write_store(project, name, **attributes):
    (store := project / "results" / name).mkdir(parents=True)
    (store / "zarr.json").write_text(json.dumps({"attributes": attributes}))


@pytest.mark.parametrize("name", [STORE, f"{STORE}.partial", f"replaced/{STORE}.1"])
def test_only_the_stored_kind_of_tracks_keeps_its_windows(tmp_path, monkeypatch, caplog, name):
    monkeypatch.chdir(tmp_path)
    write_store(tmp_path, name)
    write_store(tmp_path, "tracks/davis/dog/longer.zarr", windows="shifted")
    write_store(tmp_path, "tracks/davis/dog/released.zarr")
    write_store(tmp_path, "tracks/removed/dog/cotracker2.zarr")
    config = read_config()
    assert keep_windows(config, {("tracks", "windows"): "shifted"}) == {} and not caplog.text
    kept = keep_windows(config, {("datasets", "fbms59", "tracks", "windows"): "shifted"})
    assert kept == {"davis": ["cotracker2"]} and "windows: shifted" in caplog.text
    config[KEPT_WINDOWS] = kept
    assert resolve(config, "davis", "lrtl")["samples"]["boundary"] == "paper"
    assert resolve(config, "fbms59", "lrtl")["samples"]["boundary"] == "auto"
    assert resolve_store(config, "davis", "tracks", "longer")["tracks"]["windows"] == "shifted"


@pytest.mark.parametrize(
    ("stated", "expected"),
    [
        ({}, ("long_flow", 0)),
        ({("datasets", "fbms59", "tracks", "tracker"): "long_dis"}, ("long_flow", 0)),
        ({("datasets", "davis", "tracks", "tracker"): "long_dis"}, ("long_dis", 3)),
    ],
)
def test_complete_stores_of_long_flow_stay_in_use(tmp_path, monkeypatch, caplog, stated, expected):
    monkeypatch.chdir(tmp_path)
    write_store(tmp_path, "tracks/davis/dog/long_flow.zarr")
    write_store(tmp_path, "tracks/fbms59/cars1/long_flow.zarr", windows="shifted")
    keep_tracker(config := read_config(preset="laptop"), stated)
    settings = resolve(config, "davis", "lrtl")
    assert (settings["tracks"]["tracker"], settings["samples"]["excerpts"]) == expected
    assert ("keeps using them" in caplog.text) == ("long_flow" in expected)
    assert resolve(config, "fbms59", "lrtl")["tracks"]["tracker"] == "long_dis"


@pytest.mark.long
def test_the_command_of_such_a_project_is_that_of_the_last_release(tmp_path):
    def planned(*options):
        text = dry_run(tmp_path, f"results/{STORE}", "--printshellcmds", *options).text
        flags = Command.from_shell(text[text.index("lrtl tracks") :].partition("2>&1")[0]).meaning()
        return {name: flags[name] for name in flags.keys() - {"source", "out", "weights"}}

    earlier = Command.from_words(shlex.split(EARLIER)).meaning()
    assert planned() == earlier | {"windows": ("shifted",)}
    write_store(tmp_path, STORE.replace("dog", "goat"))
    assert planned() == earlier
    assert "windows" in planned("--config", "tracks={windows: shifted}")
