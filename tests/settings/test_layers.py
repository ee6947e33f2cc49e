"""A user's config.yaml as people type and save it, over the shipped defaults."""

import pytest

from lrtl.files.runs import read_settings
from lrtl.files.yaml_files import load_yaml
from lrtl.settings.config import check
from lrtl.settings.layers import ROOT, decode_text, layered
from lrtl.settings.loading import load_config
from lrtl.settings.resolve import resolve, sequence_names

TEXT = "# caf\u00e9\npreset: cpu\ntraining:\n  steps: 7\n"


def load(folder, text, encoding="utf-8"):
    (folder / "config.yaml").write_bytes(text.encode(encoding))
    return load_config(folder)


def test_the_config_of_the_checkout_states_only_defaults():
    assert load_config(ROOT) == load_config()


def test_one_line_changes_one_setting(tmp_path):
    assert load(tmp_path, "split: 2") == load_config() | {"split": 2}
    assert load(tmp_path, "preset: paper") == load_config()
    assert load(tmp_path, "preset: cpu") == load(tmp_path, "preset: fast") | {"preset": "cpu"}


@pytest.mark.parametrize("text", ["", "# nothing\n", "experiments:\nflow:\n"])
def test_an_empty_file_or_section_changes_nothing(tmp_path, text):
    assert load(tmp_path, text) == load_config()


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
def test_files_saved_on_windows_read_the_same(tmp_path, encoding):
    assert load(tmp_path, TEXT.replace("\n", "\r\n"), encoding) == load(tmp_path, TEXT)


def test_checked_values_are_the_ones_used(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    config = load(
        tmp_path,
        'split: "2"\nmirror: ~/\nsequences: comet, duet\nlosses: {trajectory_weight: 5e-4}\n'
        'presets: {paper: {gpu: "no", flow: {gaps: ["-2", "-1", 1, 2.0]}}}\n',
    )
    assert config["split"] == 2 and config["presets"]["paper"]["gpu"] is False
    assert config["mirror"] == f"{tmp_path}/"
    assert sequence_names(config, ("comet", "duet", "box")) == ["comet", "duet"]
    settings = resolve(config, "davis")
    assert settings["losses"]["trajectory_weight"] == 5e-4
    assert repr(settings["flow"]["gaps"]) == "[-2, -1, 1, 2]"


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("seeds: [7]\npreset: cpu\nseeds: null\n", "seeds.*1 and 3"),
        ("flow:\n  updates: 3\n  updates: 4\n", "updates.*2 and 3"),
        ("experiments: {a: {of: lrtl}, a: {}}\n", r"\ba\b.*1 and 1"),
        ("flow:\n\tupdates: 3\n", "line 2"),
        ("flow:\n\u00a0\u00a0updates: 3\n", "line 2"),
        ("preset:\u00a0cpu\n", "line 1"),
        ("```yaml\npreset: cpu\n```\n", "line 1"),
        ("preset=cpu\n", "key: value"),
        ("7: cpu\n", "config.7"),
        ("objects: {smallest: nonsense}\n", "objects.smallest"),
    ],
)
def test_a_slip_is_named_with_its_file(tmp_path, text, named):
    with pytest.raises(ValueError, match=rf"config\.yaml.*{named}"):
        load(tmp_path, text)


def test_anchors_may_override_what_they_merge(tmp_path):
    text = "experiments:\n  a: &a {of: lrtl, mirrored: true}\n  b: {<<: *a, mirrored: false}\n"
    assert load(tmp_path, text)["experiments"]["b"] == {"of": "lrtl", "mirrored": False}


def test_later_layers_win_and_a_second_check_changes_nothing(tmp_path):
    files = [tmp_path / "first.yaml", tmp_path / "second.yaml"]
    files[0].write_text("split: 2\nmovi_videos: 2\nflow: {updates: 3, precision: float16}\n")
    files[1].write_text("split: 3\nmovi_videos: 3\nflow: {updates: 4}\n")
    config = layered(ROOT, files, {"split": 4})
    check(config)
    assert (config["split"], config["movi_videos"]) == (4, 3)
    assert (config["flow"]["updates"], config["flow"]["precision"]) == (4, "float16")
    once = repr(config)
    check(config)
    assert repr(config) == once


def nested_aliases(levels, width):
    rows = (", ".join([f"*a{level}"] * width) for level in range(levels))
    return "a0: &a0 [x]\n" + "".join(f"a{n}: &a{n} [{row}]\n" for n, row in enumerate(rows, 1))


@pytest.mark.parametrize(
    "text",
    [
        nested_aliases(9, 9),
        nested_aliases(60, 1),
        "objects: &a {gap: *a}",
        "objects: " + "[" * 500,
        "#" * 2**22 + "\npreset: cpu",
    ],
    ids=["wide aliases", "deep aliases", "cycle", "brackets", "bytes"],
)
def test_a_file_past_a_limit_is_refused(tmp_path, text):
    with pytest.raises(ValueError, match=r"config\.yaml.*limit of"):
        load(tmp_path, text)


@pytest.mark.parametrize("name", ["β1", "Δorco", "训练视频", "déjà_vu", "długości", "нос", "\n"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_names_keep_their_letters(name, encoding):
    assert decode_text(name.encode(encoding)) == name


def test_the_config_of_a_run_has_the_limits(tmp_path):
    (tmp_path / "config.yaml").write_text("x: " + "[" * 900 + "]" * 900)
    assert read_settings(tmp_path) == {}
    with pytest.raises(ValueError, match=r"config\.yaml.*limit"):
        load_yaml(tmp_path / "config.yaml")


def test_bytes_in_no_known_encoding_are_refused():
    with pytest.raises(ValueError, match="UTF-8"):
        decode_text("点の名前、".encode("shift_jis"))
