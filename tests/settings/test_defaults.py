"""`workflow/defaults.yaml` lists every key, and spelling a default out changes no job."""

from dataclasses import MISSING, fields

import pytest
import yaml

from lrtl.settings.config import Config
from lrtl.settings.flags import to_flags
from lrtl.settings.layers import ROOT, layered, read_yaml
from lrtl.settings.stages import SECTIONS
from lrtl.workflow.jobs import Command

LISTED = read_yaml(ROOT / "workflow/defaults.yaml")
IN_OTHER_FILES = {"stores", "paper_tables", "paper_merge"}
OF_EARLIER_RELEASES = {"merges", "evaluation", "defaults"}


def test_every_top_level_key_is_listed():
    assert LISTED.keys() == Config.model_fields.keys() - IN_OTHER_FILES - OF_EARLIER_RELEASES


def test_each_preset_is_one_file_without_anchors():
    paths = [*ROOT.glob("workflow/presets/*.yaml")]
    assert {path.stem for path in paths} == layered(ROOT)["presets"].keys() >= {"paper", "laptop"}
    assert not LISTED["presets"]
    for path in (*paths, ROOT / "workflow/defaults.yaml"):
        assert not any(isinstance(t, yaml.AnchorToken) for t in yaml.scan(path.read_text())), path


@pytest.mark.parametrize("section", SECTIONS)
def test_every_setting_is_listed(section):
    settings = {field.name for field in fields(SECTIONS[section]) if field.default is not None}
    assert LISTED[section].keys() == settings


@pytest.mark.parametrize("section", SECTIONS)
def test_an_optional_setting_is_listed_with_the_value_that_earlier_records_imply(section):
    required = {field.name for field in fields(SECTIONS[section]) if field.default is MISSING}
    fewest = {key: value for key, value in LISTED[section].items() if key in required}
    short, full = (Command.from_shell(f"lrtl job {to_flags(s)}") for s in (fewest, LISTED[section]))
    assert full.meaning() == short.meaning()
