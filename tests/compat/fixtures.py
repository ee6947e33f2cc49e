"""Working folders that the two releases wrote; see make_fixtures.py."""

import json
import tarfile
from pathlib import Path

import yaml

from lrtl.settings.layers import overlay
from tests.compat.make_fixtures import TARGETS, with_out

RUN = "results/runs/demo/lrtl/seed0"
SEQUENCE = "results/datasets/demo/comet"
__all__ = ["RUN", "SEQUENCE", "TARGETS", "change_config", "command_of", "unpack"]


def unpack(version, folder):
    with tarfile.open(Path(__file__).with_name(f"format{version}.tar.xz")) as archive:
        archive.extractall(folder, filter="data")
    return folder


def command_of(folder, rule, out=None):
    """The arguments of `lrtl` with which the release ran a rule."""
    words = json.loads((folder / "extra/commands.json").read_text())[rule]
    return with_out(words, out) if out else words


def change_config(folder, changes):
    config = overlay(yaml.safe_load((folder / "config.yaml").read_text()), changes)
    (folder / "config.yaml").write_text(yaml.safe_dump(config, sort_keys=False))
