"""What the releases wrote; see record.py. A release is named by its commit."""

import json
import lzma
import re
import tarfile
from pathlib import Path

import yaml

from lrtl.compat.removed import LOSS_KEYS
from lrtl.settings.layers import overlay
from tests.dry_runs import dry_run

HERE = Path(__file__).parent
RELEASES = HERE / "releases"
FIRST = "199347e"
VERSIONS = {
    **{FIRST: "pre-release", "4562a2a": "0.1.0", "abf4160": "0.2.0", "ba45d60": "0.3.0"},
    **{"9e50369": "0.4.0", "51f02d0": "0.5.0", "3de4ff5": "0.6.0", "9614b3d": "0.7.0"},
    **{"7ab4b7b": "0.8.0", "0fcc195": "0.9.0", "9b3e7d0": "0.10.0"},
    **{"a9c3571": "0.11.0", "e513a35": "0.12.0", "8e39727": "0.13.0", "a6ab856": "0.14.0"},
}
COMMITS = [*VERSIONS]
PROMISED = "a6ab856"  # the programs of its docs keep working
DEMOS = {FIRST: "format1.tar.xz", "4562a2a": "format2.tar.xz"}  # of the first release of a format
RUN = "results/runs/demo/lrtl/seed0"
SEQUENCE = "results/datasets/demo/comet"
TARGETS = ("results/demo_table.csv", "results/objects/demo/lrtl/seed0/comet")
FOLDER_TARGET = "results/components/mine/flow_only/seed0/square.zarr"
PROJECT_TARGET = "mine_self_trained"


def recorded(name, release=PROMISED):
    """Read a compressed JSON file of a release, such as `cells`."""
    return json.loads(lzma.decompress((RELEASES / release / f"{name}.json.xz").read_bytes()))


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
    unpack("7ab4b7b", folder)
    # This is the upgrade step of 0.12.0 for calls of `lrtl train`.
    path = folder / "extra/commands.json"
    commands = json.loads(path.read_text())
    flags = tuple(f"--{key.replace('_', '-')}=" for key in LOSS_KEYS)
    commands["train"] = [word for word in commands["train"] if not word.startswith(flags)]
    path.write_text(json.dumps(commands))
    return folder


def with_out(words, out):
    """The same arguments with another --out."""
    place = words.index("--out") + 1
    return [*words[:place], out, *words[place + 1 :]]


def change_config(folder, changes):
    config = overlay(yaml.safe_load((folder / "config.yaml").read_text()), changes)
    (folder / "config.yaml").write_text(yaml.safe_dump(config, sort_keys=False))


def lines_in(text):
    """Parse the config lines that a stopped call offers."""
    found = re.search(r"(?s)into config\.yaml:\n(.*)\nTo go on", text)
    return yaml.safe_load(found[1]) if found else {}


def dry_run_keeping(folder, *arguments, **options):
    """Plan targets. If the call stops for changed defaults, take its lines, and plan again."""
    run = dry_run(folder, *arguments, **options)
    if lines := lines_in(run.text):
        assert run.status
        change_config(folder, lines)
        run = dry_run(folder, *arguments, **options)
    return run
