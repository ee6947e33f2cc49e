"""Training on excerpts, from stores that hold nothing else."""

from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest
import zarr
from snakemake.iocontainers import Wildcards

from lrtl.activity.excerpts import write_excerpts
from lrtl.commands.show import show
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.files.images import encode_jpeg
from lrtl.models.feature_store import FeatureStore, write_features
from lrtl.motion.even_excerpts import MAX_THUMBNAILS, excerpt_starts
from lrtl.motion.excerpts import Positions
from lrtl.motion.flow import estimate_flow
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.tracks import track_sequence
from lrtl.settings.excerpts import Excerpts, training_excerpts
from lrtl.settings.stages import FlowConfig, TracksConfig
from lrtl.train.segmenter import train_segmenter
from lrtl.workflow.inputs.paths import Paths
from tests.small import LOSSES, NETWORK, SAMPLES, TRAINING, read_config
from tests.small_networks import shrunk
from tests.workflow.helpers import save_random_dinov2

THREE = Excerpts.parse("3x0-1-5-6")
FEW = replace(SAMPLES, excerpts=3, quad_gaps=(1, 2), quad_offset=3, context=3)


def video(count, moving):
    """A video that changes in some frames. It notes the frames that are decoded."""
    decoded = []

    def frame(t):
        decoded.append(t)
        return np.random.default_rng(t * (t in moving)).integers(256, size=(9, 16, 3), dtype="u1")

    return SimpleNamespace(frames=range(count), size=(9, 16), frame=frame, decoded=decoded)


@pytest.mark.parametrize("moves", [True, False])
def test_every_third_of_a_video_of_any_length_gets_an_excerpt(moves):
    for count in (*range(10, 40), 200, 20_000):
        starts = excerpt_starts(one := video(count, range(count * moves)), THREE)
        assert [int(3 * (start + 0.5) / (count - 6)) for start in starts] == [0, 1, 2]
        assert len(one.decoded) <= MAX_THUMBNAILS + 1


def test_a_short_video_keeps_all_frames():
    assert all(excerpt_starts(video(count, ()), THREE) is None for count in range(2, 10))


def test_excerpts_lie_where_something_happens():
    starts = excerpt_starts(video(2000, range(1500, 1600)), THREE)
    assert len(starts) == 3 and starts[0] >= 1500 and starts[0] + 50 < starts[2] < 1594


@pytest.mark.parametrize(
    ("experiment", "sequences", "own", "names"),
    [
        ("lrtl", None, {}, "raft_small.3x0-1-5-6 long_dis.3x0-1-5-6"),
        ("lrtl", "bear,dog", {}, "raft_small.3x0-1-5-6 long_dis.3x0-1-5-6"),
        ("lrtl", "bear", {"samples": {"excerpts": 6}}, "raft_small.6x0-1-5-6 long_dis.6x0-1-5-6"),
        ("lrtl", None, {"samples": {"excerpts": 0}}, "raft_small long_dis"),
        ("lrtl", None, {"tracks": {"tracker": "long_flow"}}, "raft_small long_flow"),
        ("lrtl", None, {"tracks": {"queries": "shared"}}, "raft_small.3x0-1-5-6 long_dis"),
        (
            "lrtl",
            None,
            {"flow": {"estimator": "imported_flow"}},
            "imported_flow long_dis.3x0-1-5-6",
        ),
        ("unet", None, {}, "raft_small long_dis"),
    ],
)
def test_the_workflow_asks_for_the_stores_that_training_reads(experiment, sequences, own, names):
    paths = Paths(read_config(preset="laptop", sequences=sequences, datasets={"davis": own}))
    run = Wildcards(fromdict={"dataset": "davis", "experiment": experiment, "seed": "0"})
    assert paths.every("{flow} {tracks}", learnt=True, excerpts=True)(run) == [names]


@pytest.mark.parametrize(("choice", "number", "files"), [("even", 8, 0), ("events", 3, 2)])
def test_the_even_choice_keeps_the_earlier_excerpts(choice, number, files):
    paths = Paths(read_config(preset="laptop", sequences="bear,dog", excerpt_choice=choice))
    run = Wildcards(fromdict={"dataset": "davis", "experiment": "lrtl", "seed": "0"})
    assert paths.excerpts(run, "davis").number == number and len(paths.positions(run)) == files


@pytest.fixture(scope="module")
@shrunk()
def stores(comet, tmp_path_factory):
    """A pan by a pixel a frame, with its complete stores in `all` and its sparse ones in `few`."""
    folder = tmp_path_factory.mktemp("excerpts")
    save_random_dinov2(folder)
    weights, pan = folder / "resources/weights/dinov2_small.safetensors", folder / "pan"
    frames = [(f"{t:02d}", encode_jpeg(comet.frame(0)[:128, t : t + 160])) for t in range(70)]
    write_sequence(pan, "mine", "pan", frames, [], {})
    network = replace(
        NETWORK, network="dino_decoder", input_size=(32, 48), backbone_weights=weights
    )
    own = {"tracker": "long_dis", "size": (128, 160), "radius": 4, "stride": 8, "weights": weights}
    tracks = TracksConfig(**read_config()["tracks"] | own)
    flow = FlowConfig("dis_fast", (64, 80), (-2, -1, 1, 2), 1, "float32")
    write_excerpts(pan, positions := folder / "positions.json", str(training_excerpts(FEW)))
    for name, own in {
        "all": {},
        "few": {"excerpts": str(training_excerpts(FEW, 1))},
        "placed": {"excerpts": str(training_excerpts(FEW)), "positions": positions},
    }.items():
        out = folder / name
        estimate_flow(pan, out / "flow.zarr", flow, **own)
        track_sequence(pan, out / "tracks.zarr", tracks, **own)
        write_features(pan, out / "features.zarr", weights, network.frame_size, **own)
    return folder, network


def weights_from(stores, name, out, samples, losses=LOSSES, **more):
    folder, network = stores
    read = {kind: [folder / name / f"{kind}.zarr"] for kind in ("flow", "tracks", "features")}
    stages = {"samples": samples, "network": network, "losses": losses, "training": TRAINING}
    train_segmenter([folder / "pan"], out=out / name, seed=0, **stages, **read, **more)
    return (out / name / "weights.safetensors").read_bytes()


@pytest.mark.long
@pytest.mark.parametrize("batches", ["independent", "frames"])
def test_sparse_and_complete_stores_give_the_same_network(stores, tmp_path, capsys, batches):
    few, every = (
        weights_from(stores, name, tmp_path, replace(FEW, batches=batches))
        for name in ("few", "all")
    )
    assert few == every and "48 of 70 frames" in capsys.readouterr().out


@pytest.mark.long
@pytest.mark.parametrize("batches", ["independent", "frames"])
def test_the_pairs_of_the_quads_are_all_that_training_reads(stores, tmp_path, batches):
    folder, samples = stores[0], replace(FEW, quad_gaps=(2, 4), batches=batches)
    excerpts, flow = training_excerpts(samples, 1), (-4, -2, 2, 4)
    for name, own in (("quads", {"excerpts": str(excerpts), "only_quads": True}), ("pairs", {})):
        out = folder / f"{name} {batches}"
        config = FlowConfig("dis_fast", (64, 80), flow, 1, "float32")
        estimate_flow(folder / "pan", out / "flow.zarr", config, **own)
        for kind in ("tracks", "features"):
            (out / f"{kind}.zarr").symlink_to(folder / f"all/{kind}.zarr")
    few, every = (
        weights_from(stores, f"{name} {batches}", tmp_path, samples) for name in ("quads", "pairs")
    )
    done = zarr.open_array(folder / f"quads {batches}/flow.zarr/done", mode="r")[:]
    assert few == every and np.count_nonzero(done) <= 8 * excerpts.number


@pytest.mark.long
def test_all_jobs_read_the_stored_positions(stores, tmp_path, capsys):
    path = stores[0] / "positions.json"
    few, every = (
        weights_from(stores, n, tmp_path, FEW, positions=[path]) for n in ("placed", "all")
    )
    assert few == every and "18 of 70 frames" in capsys.readouterr().out
    found = Positions.open(path, Sequence.open(stores[0] / "pan"))
    found._replace(starts=[0, 20, 40]).save(moved := tmp_path / "moved.json")
    with pytest.raises(ValueError, match=r"placed/features\.zarr has its excerpts at other frames"):
        weights_from(stores, "placed", tmp_path / "moved", FEW, positions=[moved])


@pytest.mark.long
def test_a_store_of_other_excerpts_is_refused(stores, tmp_path):
    with pytest.raises(ValueError, match=r"few/features\.zarr has only the excerpts 8x0-1-2-3-4-5"):
        weights_from(stores, "few", tmp_path, replace(FEW, excerpts=0))


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "kind", "array"),
    [
        ("flow", FlowStore, "flow"),
        ("tracks", TrackStore, "steps"),
        ("features", FeatureStore, "keys"),
    ],
)
def test_zarr_and_show_open_a_sparse_store(stores, tmp_path, name, kind, array):
    path = stores[0] / "few" / f"{name}.zarr"
    assert len(kind.open(path).held_frames()) == 48
    done, few, every = (
        zarr.open_array(one, mode="r")[:]
        for one in (path / "done", path / array, stores[0] / "all" / path.name / array)
    )
    assert np.array_equal(few[done], every[done]) and np.ptp(few[~done]) == 0
    assert show(path, tmp_path / "sheet.png", stores[0] / "pan").stat().st_size > 1000


@pytest.mark.long
def test_long_dis_follows_the_pan_in_pixels_of_its_stated_size(stores):
    positions, visible, window, row = TrackStore.open(stores[0] / "all/tracks.zarr").read(30)
    expected = positions[row] + np.outer(30 - window, [1, 0])[..., None]
    assert visible.mean() > 0.8 and positions[row, 0].max() > 150
    assert np.median(np.abs(positions - expected).sum(1)[[0, -1]]) < 0.5
