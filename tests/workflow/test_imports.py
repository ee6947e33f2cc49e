"""Imported stores stay current when their files move, also with records that name paths."""

from pathlib import Path

import pytest

from tests.workflow import toy

FILES = {"flow": "Flows_gap-1/1080p/a", "tracks": "Tracks/name/a-00000.pt"}
METHODS = {"flow": {"estimator": "imported_flow"}, "tracks": {"tracker": "imported_tracks"}}
STORES = {"flow": toy.FLOW[:1], "tracks": toy.TRACKS[:1]}


def jobs_of(settings):
    root = settings["root"]
    jobs = [toy.job(kind, STORES[kind], {}, folder=root, **METHODS[kind]) for kind in FILES]
    jobs = [job._replace(inputs=(str(Path(root, FILES[job.rule])),)) for job in jobs]
    return [*jobs, toy.job("train", [toy.NETWORK], STORES)]


@pytest.mark.parametrize("names_paths", [False, True])
@pytest.mark.parametrize("is_deleted", [False, True])
@pytest.mark.parametrize("place", ["old", "new disk"])
def test_only_the_content_of_files_counts(tmp_path, monkeypatch, names_paths, is_deleted, place):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("lrtl.workflow.cache.actions.code_of_job", lambda _job: None)
    monkeypatch.setattr(toy, "jobs_of", jobs_of)
    monkeypatch.setattr(toy, "recipe", lambda job: [job.name, {"stride": 1}, []])
    for name in (f"{FILES['flow']}/00001.flo", FILES["tracks"]):
        Path("old", name).parent.mkdir(parents=True)
        Path("old", name).write_text(name)
    work = toy.Toy()
    work.settings = {"root": "old"}
    with monkeypatch.context() as earlier:
        if names_paths:
            earlier.setattr("lrtl.workflow.cache.records.motion_label", str)
            earlier.setattr("lrtl.workflow.cache.actions.source_key", str)
            earlier.setattr("lrtl.workflow.cache.actions.without_paths", dict)
        assert len(work.make(toy.NETWORK)) == 3
    for (store,) in STORES.values() if is_deleted else ():
        toy.delete(store)
    work.settings = {"root": Path("old").rename(place)}
    assert not work.plan(toy.NETWORK) and not work.said
    assert not work.make(toy.NETWORK) and not work.plan(toy.NETWORK)
    Path(place, FILES["tracks"]).write_text("other tracks")
    assert work.plan(toy.NETWORK) >= {"tracks", "train"}
