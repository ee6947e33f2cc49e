"""Jobs compute only the gaps and frames that something reads, and the scores stay the same."""

import re

import numpy as np
import pandas as pd
import pytest
import yaml
from snakemake.iocontainers import Wildcards

from lrtl.datasets import fbms59
from lrtl.datasets.layout import Sequence
from lrtl.datasets.sparse import ANNOTATED
from lrtl.files.images import encode_jpeg
from lrtl.models.components import ComponentStore
from lrtl.workflow.inputs.paths import Paths
from tests.compat.fixtures import change_config
from tests.datasets.images import encoded, write_archive
from tests.dry_runs import dry_run
from tests.small import read_config
from tests.workflow.helpers import SMALL, save_random_dinov2

FBMS_EXCERPTS = "3x0-3-5-6-8-11"


def job(dataset, experiment):
    return Wildcards(fromdict={"dataset": dataset, "experiment": experiment, "seed": "0"})


@pytest.mark.parametrize(
    ("preset", "dataset", "experiment", "training", "inference"),
    [
        ("laptop", "fbms59", "lrtl", f"raft_small.gaps3-6.{FBMS_EXCERPTS}", "raft_small.gaps1-3"),
        ("paper", "fbms59", "lrtl", "raft_large.gaps3-6", "raft_large.gaps1-3"),
        ("paper", "fbms59", "gwm_unseen_20", "raft_large.gaps3-6", "raft_large"),  # it adapts
        ("cpu", "fbms59", "flow_only", "raft_refined", "raft_refined"),  # tracks follow all gaps
        ("paper", "davis", "lrtl", "raft_large", "raft_large"),
        ("laptop", "davis", "lrtl", "raft_small.3x0-1-5-6", "raft_small"),
    ],
)
def test_flow_has_the_gaps_of_its_readers(preset, dataset, experiment, training, inference):
    paths, run = Paths(read_config(preset=preset)), job(dataset, experiment)
    assert {*paths.every("{flow}", learnt=True, excerpts=True)(run)} == {training}
    assert paths.every("{inference_flow}")(run) == [inference]
    complete = Paths(read_config(preset=preset, complete_stores=True))
    assert "gaps" not in "".join(complete.every("{flow} {inference_flow}", excerpts=True)(run))


@pytest.mark.parametrize(
    ("dataset", "experiment", "frames"),
    [
        ("fbms59", "lrtl_published", ANNOTATED),
        ("fbms59", "lrtl_published_video", ""),  # all frames decide together
        ("fbms59", "lrtl", ""),
        ("davis", "lrtl_published", ""),
    ],
)
def test_only_a_merging_of_single_frames_leaves_frames_out(dataset, experiment, frames):
    assert Paths(read_config()).scored_frames(job(dataset, experiment)) == frames


def write_cars1(mirror, comet, annotated):
    files = {}
    for t in range(19):
        files[f"Testset/cars1/cars1_{t + 1:02d}.jpg"] = encode_jpeg(comet.frame(t))
        if t in annotated:
            mask = encoded(255 * (comet.mask(t) > 0), "PPM")
            files[f"Testset/cars1/GroundTruth/cars1_{t + 1:02d}.pgm"] = mask
    mirror.mkdir(parents=True, exist_ok=True)
    write_archive(mirror / fbms59.archive_of("cars1").rpartition("/")[2], files)


def lay_out_cars1(project, comet, settings):
    config = {"preset": "laptop", "sequences": "cars1", "datasets": {"fbms59": settings}}
    (project / "config.yaml").write_text(yaml.safe_dump(config))
    save_random_dinov2(project)
    write_cars1(project / "resources/archives", comet, annotated=(3, 9, 15))


@pytest.mark.long
@pytest.mark.usefixtures("small_networks")
def test_large_annotated_frames_have_the_components_of_a_fully_encoded_video(comet, tmp_path):
    """At this size, the features of a whole video are approximated unless told otherwise."""
    lay_out_cars1(tmp_path, comet, SMALL | {"network": {"width": 4, "input_size": [80, 128]}})
    target = "results/scores/fbms59/flow_only_as_paper/seed0.csv"

    def components(changes, name, frames):
        change_config(tmp_path, changes)
        run = dry_run(tmp_path, target, really=True)
        assert run.status == 0, run.text
        store = ComponentStore.open(tmp_path / f"results/components/fbms59/flow_only/seed0/{name}")
        return np.stack([store.read(frame) for frame in frames])

    few = components({}, f"{ANNOTATED}cars1.zarr", (1, 2, 3))
    approximated = components({"complete_stores": True}, "cars1.zarr", (3, 9, 15))
    assert any(tmp_path.glob("results/features/fbms59/cars1/*-0.12.zarr"))
    in_full = {"datasets": {"fbms59": {"network": {"encoded_fraction": 1.0}}}}
    exact = components(in_full, "cars1.zarr", (3, 9, 15))
    assert np.array_equal(few, exact) and not np.array_equal(few, approximated)


@pytest.mark.long
@pytest.mark.usefixtures("small_networks")
def test_a_score_from_small_annotated_frames_equals_that_from_all(comet, tmp_path):
    lay_out_cars1(tmp_path, comet, SMALL)
    scores, curve = (
        f"results/{kind}/fbms59/flow_only_as_paper/seed0.csv" for kind in ("scores", "learning")
    )
    curve = curve.replace("_as_paper", "")

    def make():
        run = dry_run(tmp_path, scores, curve, really=True)
        assert run.status == 0, run.text
        return run, pd.read_csv(tmp_path / scores), pd.read_csv(tmp_path / curve)

    run, few, few_curve = make()
    short = Sequence.open(tmp_path / f"results/datasets/fbms59/{ANNOTATED}cars1")
    assert [name[-2:] for name in short.frames] == ["01", "04", "10", "16", "19"]
    assert not (tmp_path / "results/components/fbms59/flow_only/seed0/cars1.zarr").exists()
    assert all("x0-" in path.name for path in tmp_path.glob("results/features/*/cars1/*.zarr"))
    assert not dry_run(tmp_path, scores, curve).jobs

    change_config(tmp_path, {"complete_stores": True})
    run, every, every_curve = make()
    assert re.search("masks/fbms59/flow_only_as_paper/seed0/@scored", run.text)
    assert (tmp_path / "results/masks/fbms59/flow_only_as_paper/seed0/cars1").is_dir()
    assert len(few) == 3 and few["J_union"].min() > 0
    pd.testing.assert_frame_equal(few, every)
    pd.testing.assert_frame_equal(few_curve, every_curve)
