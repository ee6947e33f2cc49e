"""What the releases wrote; see record.py. A release is named by its commit."""

import json
import tarfile
from pathlib import Path

import yaml

from lrtl.settings.layers import overlay

HERE = Path(__file__).parent
RELEASES = HERE / "releases"
COMMITS = sorted(path.name for path in RELEASES.iterdir())
FIRST = "199347e"
VERSIONS = {  # as the key `defaults` names them
    **{FIRST: "0.0.0", "4562a2a": "0.1.0", "abf4160": "0.2.0", "ba45d60": "0.3.0"},
    **{"9e50369": "0.4.0", "51f02d0": "0.5.0", "3de4ff5": "0.6.0", "9614b3d": "0.7.0"},
    **{"7ab4b7b": "0.8.0", "0fcc195": "0.9.0"},
}
DEMOS = {FIRST: "format1.tar.xz", "4562a2a": "format2.tar.xz"}  # of the first release of a format
RUN = "results/runs/demo/lrtl/seed0"
SEQUENCE = "results/datasets/demo/comet"
TARGETS = (
    "results/demo_table.csv",
    "results/landscape/demo/comet.csv",
    "results/objects/demo/lrtl/seed0/comet",
)
FOLDER_TARGET = "results/components/mine/flow_only/seed0/square.zarr"
PROJECT_TARGET = "mine_self_trained"


def releases_with(name):
    """List the releases that have recorded an archive, such as `segment`."""
    return [commit for commit in COMMITS if (RELEASES / commit / f"{name}.tar.xz").exists()]


def unpack(release, folder, name="demo"):
    """Unpack an archive of a release. A format version stands for its first release."""
    release = [*DEMOS][release - 1] if isinstance(release, int) else release
    path = HERE / DEMOS[release] if release in DEMOS else RELEASES / release / f"{name}.tar.xz"
    with tarfile.open(path) as archive:
        archive.extractall(folder, filter="data")
    return folder


def lay_out_programs(folder):
    """Give the programs their data: the demo of 0.8.0, and that of 0.1.0 in `first/`."""
    unpack("4562a2a", folder / "first")
    return unpack("7ab4b7b", folder)


def command_of(folder, rule, out=None):
    """The arguments of `lrtl` with which the release ran a rule."""
    words = json.loads((folder / "extra/commands.json").read_text())[rule]
    return with_out(words, out) if out else words


def with_out(words, out):
    """The same arguments with another --out."""
    place = words.index("--out") + 1
    return [*words[:place], out, *words[place + 1 :]]


def change_config(folder, changes):
    config = overlay(yaml.safe_load((folder / "config.yaml").read_text()), changes)
    (folder / "config.yaml").write_text(yaml.safe_dump(config, sort_keys=False))
