"""The tutorials for a user's own code, in a project of `lrtl init` with the installed wheel."""

import re
import shutil
import sys
import zipfile

import numpy as np
import pytest
import torch
import yaml

from lrtl.commands import track
from lrtl.commands.predict import predict_paths
from lrtl.files.images import encode_jpeg, encode_mask, read_mask
from lrtl.motion.store import TrackStore
from lrtl.settings.layers import overlay
from tests.conftest import ROOT
from tests.dry_runs import dry_run
from tests.extending import BLOCK, change, follow, run
from tests.helpers import install_wheel
from tests.small_networks import shrunk
from tests.workflow.helpers import SMALL, save_random_dinov2

pytestmark = pytest.mark.long

TUTORIALS = {"head": "A network", "classical": "A tracker"}
SMALLER = SMALL | {"tracks": {"size": [90, 160]}, "samples": {"excerpts": 1}}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """The installed wheel, with smaller sizes for DAVIS."""
    site = install_wheel(tmp_path_factory)
    preset = site / "lrtl/checkout/workflow/presets/laptop.yaml"
    smaller = overlay(yaml.safe_load(preset.read_text()), {"datasets": {"davis": SMALLER}})
    preset.write_text(yaml.safe_dump(smaller, sort_keys=False))
    return site


@pytest.fixture(scope="module")
@shrunk()
def project(site, comet, tmp_path_factory):
    """A project after all tutorials. Its config has all their rows, and `NAME.md` each table."""
    run(parent := tmp_path_factory.mktemp("own"), "lrtl init study", site)
    save_random_dinov2(project := parent / "study")
    (project / "resources/archives").mkdir()
    with zipfile.ZipFile(project / "resources/archives/DAVIS-data.zip", "w") as archive:
        for t in range(18):
            name = f"480p/{('dog', 'goat')[t // 9]}/{t % 9:05d}"
            archive.writestr(f"DAVIS/JPEGImages/{name}.jpg", encode_jpeg(comet.frame(t)))
            archive.writestr(f"DAVIS/Annotations/{name}.png", encode_mask(255 * comet.mask(t)))
    experiments = {}
    for name, title in TUTORIALS.items():
        assert follow(project, title, site) == 0
        shutil.copy(project / "results/davis_table.md", project / f"{name}.md")
        experiments |= yaml.safe_load((project / "config.yaml").read_text())["experiments"]
    config = {"experiments": experiments, "tables": {"davis": ["lrtl", *experiments]}}
    config |= {"preset": "laptop", "sequences": "dog,goat", "datasets": {"davis": SMALLER}}
    (project / "config.yaml").write_text(yaml.safe_dump(config))
    return project


@pytest.mark.parametrize("name", TUTORIALS)
def test_a_row_has_its_interval_against_lrtl_under_both_protocols(project, name):
    line = re.search(f"J of {name} minus lrtl.*", (project / f"{name}.md").read_text())
    assert line[0].count("95 % interval") == 2


def test_the_rows_share_their_stores_and_run_their_code(project):
    counts = [len([*project.glob(f"results/{k}/davis/dog/*1x0*")]) for k in ("flow", "features")]
    assert counts == [1, 1] and not (project / "results/replaced").exists()
    store = TrackStore.open(next(project.glob("results/tracks/davis/dog/my_tracker_lucaskanade.*")))
    positions, visibility, _, index = store.read(store.attributes["starts"][0])
    moved = np.abs(positions[index + 1] - positions[index]).max(0)
    assert visibility[index + 1].mean() > 0.5 and 0 < np.median(moved[visibility[index + 1]]) < 5


@pytest.mark.parametrize(
    ("file", "old", "new", "stale"),
    [
        ("my_network.py", "ReLU", "GELU", {"head"}),
        ("my_tracker.py", "ERROR = 1.0", "ERROR = 2.0", {"classical"}),
    ],
)
def test_an_edit_makes_only_its_rows_stale(project, file, old, new, stale):
    change(project / file, old, new)
    plan = dry_run(project, "results/davis_table.csv")
    change(project / file, new, old)
    assert {*re.findall(r"wildcards: .*experiment=([a-z]+)", plan.text)} == stale
    assert not {"flow", "features"} & plan.jobs.keys()
    assert plan.jobs["tracks"] == 2 * (file == "my_tracker.py")


@pytest.mark.usefixtures("small_networks")
def test_a_stored_run_imports_its_network_only_with_consent(project, site, tmp_path, monkeypatch):
    targets = "results/foreground/davis/head/seed0.csv results/objects/davis/head/seed0/dog"
    run(project, f"snakemake --cores 2 {targets}", site)
    monkeypatch.chdir(project)
    monkeypatch.setattr(sys, "path", [*sys.path])
    call = project / "results/runs/davis/head/seed0", [ROOT / "docs/gallery/photo.jpg"], tmp_path
    with pytest.raises(ValueError, match="LRTL_TRUSTED=my_network:Head"):
        predict_paths(*call)
    assert "my_network" not in sys.modules
    monkeypatch.setenv("LRTL_TRUSTED", "my_network:Head")
    predict_paths(*call)
    assert read_mask(next(tmp_path.glob("photo/*.png"))).shape == (240, 320)


@pytest.mark.usefixtures("small_networks")
def test_a_loop_reads_the_batches(project, site):
    assert follow(project, "Your own training loop", site) == 0


def test_the_example_of_the_losses_learns_the_box(mirror, dinov2_weights, monkeypatch):
    monkeypatch.setattr(track, "_weights", lambda _: [mirror / "raft-small.pth", dinov2_weights])
    monkeypatch.chdir(ROOT)
    torch.manual_seed(0)
    section = (ROOT / "docs/extending.md").read_text().partition("\n## The losses alone")[2]
    exec(BLOCK.findall(section)[0][1], names := {})
    for masks in (names["masks"], names["later"]):  # only tracks lead to the later frame
        box, table = masks[0, 0, 4:9, 15:26].mean(), masks[0, 0, 15:].mean()
        assert abs(box - table) > 0.8
