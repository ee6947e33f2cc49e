"""After a purge of a scratch disk, which deletes files and leaves folders, a call goes on."""

import random

import pytest

from tests.compat.fixtures import FOLDER_TARGET, PROMISED, TARGETS, unpack
from tests.dry_runs import dry_run

pytestmark = pytest.mark.long


def purge(folder, fraction, seed=0):
    files = sorted(path for path in folder.rglob("*") if path.is_file())
    for path in random.Random(seed).sample(files, round(fraction * len(files))):
        path.unlink()


@pytest.mark.parametrize("fraction", [1, 0.5])
def test_a_purged_collection_is_made_again_and_no_release_is_blamed(tmp_path, fraction):
    work = unpack(PROMISED, tmp_path, "folder")
    purge(work / "results", fraction)
    run = dry_run(work, FOLDER_TARGET)
    assert run.jobs["prepare"] and run.jobs["flow"] and "earlier release" not in run.text


@pytest.mark.parametrize("seed", range(2))
def test_purged_stores_come_back_whole(tmp_path, seed):
    work = unpack(PROMISED, tmp_path)
    store = "results/tracks/demo/comet/chained_flow.zarr"
    assert not dry_run(work, *TARGETS, really=True).expensive
    files = [path for path in (work / store).rglob("*") if path.is_file()]
    for folder in (work / "results/flow", work / "results/tracks", work / ".snakemake"):
        purge(folder, 1 - seed / 2, seed)
    assert dry_run(work, store, really=True).jobs["tracks"]
    assert all(path.is_file() for path in files)
