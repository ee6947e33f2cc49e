"""An unpacked copy of DAVIS in place of its archive."""

import os
import shutil

import pytest

from lrtl.datasets import davis
from lrtl.datasets.registry import prepare
from lrtl.settings.loading import load_config
from lrtl.workflow.inputs.paths import Paths
from tests.datasets.helpers import make_archive
from tests.dry_runs import dry_run
from tests.motion.own_files import NAMES, write_motion


@pytest.fixture
def copy(tmp_path):
    shutil.unpack_archive(make_archive(tmp_path / davis.ARCHIVE, mode="RGBA"), tmp_path)
    return tmp_path / "DAVIS"


def test_a_copy_gives_the_files_of_the_archive(tmp_path, copy):
    (copy / "JPEGImages/480p/dog/._00000.jpg").touch()
    found = []
    for source in (tmp_path / davis.ARCHIVE, copy, copy.parent):
        prepare("davis", "dog", tmp_path / "out", [source])
        found.append({path.name: path.read_bytes() for path in tmp_path.glob("out/*/*")})
    assert len(found[0]) == 6 and found[0] == found[1] == found[2]


@pytest.mark.parametrize(
    "name", ["JPEGImages/480p", "JPEGImages/480p/dog", "Annotations/480p/dog/00001.png"]
)
def test_a_missing_part_is_named(tmp_path, copy, name):
    (copy / name).rename(tmp_path / "gone")
    with pytest.raises(ValueError, match=name):
        prepare("davis", "dog", tmp_path / "out", [copy])


def test_a_copy_keeps_the_protocol(tmp_path):
    (tmp_path / "config.yaml").write_text("datasets: {davis: {folder: DAVIS}}")
    assert Paths(load_config(tmp_path)).sequences("davis", scored=True) == sorted(davis.SCORED)


@pytest.mark.long
def test_the_authors_folder_takes_the_place_of_the_archive(tmp_path, copy):
    def call(key, *targets, really=False):
        stated = f"{{davis: {{{key}: DAVIS, flow: {{estimator: imported_flow}}}}}}"
        text = f"preset: fast\nmirror: .\nsequences: [dog]\ndatasets: {stated}"
        (tmp_path / "config.yaml").write_text(text)
        return dry_run(tmp_path, *targets, really=really)

    write_motion(copy, NAMES[:3])
    store = "results/flow/davis/dog/imported_flow.zarr"
    assert call("motion", store, really=True).expensive == {"fetch", "prepare", "flow"}
    shutil.rmtree(tmp_path / "resources")
    assert not call("folder", store).jobs
    assert call("folder", store, "results/datasets/davis/dog", really=True).expensive == {"prepare"}
    os.truncate(copy / "Flows_gap1/1080p/dog/00000.flo", 2**30)
    assert (run := call("folder", store)).status and "00000.flo" in run.text
