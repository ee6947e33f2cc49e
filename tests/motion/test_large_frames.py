"""DAVIS's flow from its 1080p frames."""

import json
import shutil
import zipfile

import numpy as np
import pytest
import torch
import yaml

from lrtl.datasets import davis
from lrtl.datasets.layout import Sequence
from lrtl.datasets.registry import prepare
from lrtl.datasets.sparse import copy_frames
from lrtl.files.whole import write_sums
from lrtl.machine.cores import CHOSEN_DEVICE
from lrtl.motion.estimators.dis import DisFlow
from lrtl.motion.estimators.raft import Raft, gpu_batch
from lrtl.motion.flow import estimate_flow, reduce_flow
from lrtl.motion.store import FLOW_SCALE, FlowStore
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import resolve, resolve_store
from lrtl.settings.stages import FlowConfig
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.planning.costs import estimate_job
from tests.compat.fixtures import change_config, lines_in
from tests.datasets.helpers import LARGE_SIZE, make_archive
from tests.dry_runs import dry_run
from tests.motion.helpers import reduced_like_the_authors

LINE = "flow: {davis_frames: 480p}"
STORE = "results/flow/davis/dog/raft_large.zarr"
CONFIG = FlowConfig("dis", (24, 32), (-1, 1), 1, "float32", davis_frames="1080p")


@pytest.fixture
def archive(tmp_path):
    return make_archive(tmp_path / davis.ARCHIVE, large=range(3))


@pytest.fixture
def prepared(tmp_path, archive):
    prepare("davis", "dog", tmp_path / "small", [archive])
    prepare("davis", "dog", tmp_path / "large", [archive], davis_frames="1080p")
    return Sequence.open(tmp_path / "small"), Sequence.open(tmp_path / "large")


@pytest.fixture
def project(tmp_path, monkeypatch):
    """A project at `paper` whose mirror is its own folder, with a RAFT of random weights."""
    monkeypatch.setenv(CHOSEN_DEVICE, "cpu")
    torch.save(Raft(small=False).state_dict(), tmp_path / "raft-things.pth")
    flow = {"size": [64, 96], "updates": 1}
    config = {"mirror": ".", "sequences": ["dog"], "presets": {"paper": {"flow": flow}}}
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(config))
    return tmp_path


def test_flow_is_reduced_from_1080p_as_by_the_authors():
    flow = np.random.default_rng(0).normal(0, 20, (2, 1080, 1920)).astype(np.float32)
    expected = reduced_like_the_authors(flow, (480, 854))
    np.testing.assert_allclose(reduce_flow(flow, (480, 854)), expected, rtol=1e-6)


def test_a_store_has_the_reduced_flow_of_the_large_frames(tmp_path, prepared):
    small, large = prepared
    copy_frames(small, ["00000", "00002"], tmp_path / "clips")  # as self-training does
    estimate_flow(tmp_path / "clips", tmp_path / "flow.zarr", CONFIG, large_frames=large.folder)
    store, dis = FlowStore.open(tmp_path / "flow.zarr"), DisFlow()
    (flow,) = dis.flow([dis.encode(large.frame(2))], [dis.encode(large.frame(0))])
    expected = reduced_like_the_authors(flow, CONFIG.size)
    assert large.size == LARGE_SIZE and expected.std() > 10 * FLOW_SCALE
    np.testing.assert_allclose(store.read(1, -1), expected, atol=FLOW_SCALE)
    assert store.attributes["content"] == Sequence.open(tmp_path / "clips").content


def test_other_large_frames_are_refused(tmp_path, prepared):
    small, large = prepared
    copy_frames(large, ["00000", "00001"], tmp_path / "few")
    for folder, named in ((None, "--large-frames"), (tmp_path / "few", "few")):
        with pytest.raises(ValueError, match=named):
            estimate_flow(small.folder, tmp_path / "flow.zarr", CONFIG, large_frames=folder)


def test_the_archive_and_its_unpacked_copy_give_the_same_frames(tmp_path, archive):
    shutil.unpack_archive(archive, tmp_path)
    original = zipfile.ZipFile(archive).read("DAVIS/JPEGImages/1080p/dog/00001.jpg")
    for source in (archive, tmp_path / "DAVIS", tmp_path / "DAVIS/JPEGImages/1080p/dog"):
        prepare("davis", "dog", tmp_path / "out", [source], davis_frames="1080p")
        assert len(Sequence.open(tmp_path / "out").frames) == 3
        assert (tmp_path / "out/frames/00001.jpg").read_bytes() == original


@pytest.mark.parametrize(("large", "first"), [((), "00000.jpg"), ((0, 2), "00001.jpg")])
def test_a_missing_large_frame_is_named_with_the_line_for_480p(tmp_path, large, first):
    shutil.unpack_archive(archive := make_archive(tmp_path / davis.ARCHIVE, large=large), tmp_path)
    for source in (archive, tmp_path / "DAVIS"):
        with pytest.raises(ValueError, match=rf"(?s)1080p/dog/{first}.*\n{LINE}"):
            prepare("davis", "dog", tmp_path / "out", [source], davis_frames="1080p")


@pytest.mark.parametrize("preset", ["paper", "gpu", "laptop"])
def test_only_the_papers_estimator_on_davis_takes_large_frames(preset):
    config = layered(ROOT, overrides={"preset": preset})
    expected = "480p" if preset == "laptop" else "1080p"
    assert resolve(config, "davis", "lrtl")["flow"]["davis_frames"] == expected
    config["flow"]["davis_frames"] = "1080p"
    others = [resolve(config, "fbms59"), resolve(config, "davis", "lrtl_on_excerpts")]
    others += [resolve_store(config, "davis", "flow", name) for name in ("dis", "imported_flow")]
    assert {settings["flow"]["davis_frames"] for settings in others} == {"480p"}


@pytest.mark.parametrize("preset", ["paper", "gpu"])
@pytest.mark.parametrize("experiment", ["lrtl_self_trained", "lrtl_on_excerpts"])
def test_the_authors_settings_do_not_reach_self_training(preset, experiment):
    config = layered(ROOT, overrides={"preset": preset})
    assert resolve(config, "davis", experiment) == resolve(config, "davis17m", experiment)


def test_large_frames_cost_more_time_and_no_more_disk():
    words = [
        "flow",
        "--estimator=raft_large",
        "--size",
        "480",
        "854",
        "--gaps",
        "1",
        "--updates=20",
    ]
    where = {"dataset": "davis", "sequence": "dog"}
    small, large = (
        estimate_job(Job("flow", where, {"gpu": 1}, Command.from_words([*words, *flags])))
        for flags in ([], ["--davis-frames=1080p"])
    )
    assert 5 < large.hours / small.hours < 7 and large.disk_gb == small.disk_gb
    assert small.gpu_memory_gb < large.gpu_memory_gb < 6.5


def test_a_card_of_8_gb_takes_one_pair_and_holds_part_of_its_correlations():
    assert gpu_batch((1080, 1920), 8 * 10**9) == (1, 4 * 10**9)


@pytest.mark.long
@pytest.mark.parametrize("source", ["mirror", "fetched", "unpacked"])
def test_a_copy_without_large_frames_stops_before_any_job(project, source):
    archive = make_archive(project / davis.ARCHIVE)
    if source == "fetched":
        (project / "resources/archives").mkdir(parents=True)
        archive.rename(project / "resources/archives" / archive.name)
    elif source == "unpacked":
        shutil.unpack_archive(archive, project)
        change_config(project, {"datasets": {"davis": {"folder": "DAVIS"}}})
    run = dry_run(project, STORE, really=True)
    assert run.status and LINE in run.text and "Traceback" not in run.text
    assert not (project / "logs").exists()
    change_config(project, yaml.safe_load(LINE))
    run = dry_run(project, STORE)
    assert "flow" in run.jobs and "1080p" not in run.text


@pytest.mark.long
def test_an_unpacked_copy_keeps_the_flow_of_its_archive(project, archive):
    assert {"prepare_1080p", "flow"} <= dry_run(project, STORE, really=True).jobs.keys()
    assert FlowStore.open(project / STORE).attributes["davis_frames"] == "1080p"
    shutil.rmtree(project / "results/datasets/davis/@1080p")
    assert not dry_run(project, STORE).jobs
    shutil.unpack_archive(archive, project)
    change_config(project, {"datasets": {"davis": {"folder": "DAVIS"}}})
    assert not dry_run(project, STORE).jobs


@pytest.mark.long
@pytest.mark.parametrize("preset", ["paper", "gpu"])
def test_finished_flow_of_an_earlier_release_stops_a_call_and_its_line_keeps_it(project, preset):
    """At 480p, a store and its record are those of 0.12.0 but for the version."""
    make_archive(project / davis.ARCHIVE)
    config = yaml.safe_load((project / "config.yaml").read_text())
    change_config(project, {"preset": preset, "presets": {preset: config["presets"]["paper"]}})
    assert not dry_run(project, STORE, "--config", LINE.replace(": ", "=", 1), really=True).status
    about = json.loads((path := project / STORE / "zarr.json").read_text())
    assert "davis_frames" not in about["attributes"]
    about["attributes"]["version"] = "0.12.0"
    path.write_text(json.dumps(about))
    write_sums(project / STORE)
    stopped = dry_run(project, STORE, really=True)
    assert stopped.status and "Nothing was started" in stopped.text
    assert lines_in(stopped.text) == {"datasets": {"davis": {"flow": {"davis_frames": "480p"}}}}
    change_config(project, lines_in(stopped.text))
    assert not dry_run(project, STORE).jobs
