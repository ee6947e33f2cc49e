"""All commands read the mirror and the licence switch in one way."""

import pytest

from lrtl.machine.cores import FETCH_MIRROR
from lrtl.settings.user import find_mirror, read_refusal, read_user_config


@pytest.mark.parametrize(("word", "refuses"), [("n", True), ("'off'", True), ("y", False)])
def test_both_readers_agree_on_the_licence_switch(tmp_path, word, refuses):
    (tmp_path / "config.yaml").write_text(f"pretrained_lrtl: {word}")
    expected = {"pretrained_lrtl": False} if refuses else {}
    assert read_refusal(tmp_path) == read_user_config(tmp_path)[0] == expected


@pytest.mark.parametrize("read", [read_refusal, read_user_config])
def test_a_misspelt_licence_switch_is_refused(tmp_path, read):
    (tmp_path / "config.yaml").write_text("pretrained_lrtl: flase")
    with pytest.raises(ValueError, match=r"config\.yaml.*pretrained_lrtl"):
        read(tmp_path)


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("mirror: .", "."),
        ("mirror: .\nevaluation: {crf: none}", "."),
        *((text, "variable") for text in ("mirror: null", "mirror: .\nepochs: 3", "mirror: [")),
    ],
)
def test_a_flag_wins_over_the_config_and_that_over_the_variable(tmp_path, monkeypatch, text, found):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv(FETCH_MIRROR, "variable")
    (tmp_path / "config.yaml").write_text(text)
    assert (find_mirror("flag"), find_mirror()) == ("flag", found)
