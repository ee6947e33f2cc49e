"""Flow and track stores: exactness of fixed point, resuming, damage, and other readers."""

import json
import re
import shutil
import subprocess

import numpy as np
import pytest
import zarr

from lrtl.files import store as module
from lrtl.files.whole import write_sums
from lrtl.motion.store import FLOW_SCALE, TRACK_SCALE, FlowStore, TrackStore

GAPS = {"gaps": [-1, 1], "estimator": "test"}


def flows(count=3, size=(20, 30)):
    return np.random.default_rng(0).normal(0, 8, (count, 2, *size)).astype(np.float32)


def write_flow(path, values=None):
    values = flows() if values is None else values
    store = FlowStore.build(path, len(values) + 1, values.shape[-2:], GAPS)
    for frame, flow in enumerate(values):
        store.write(1, frame, flow)
    store.finish()
    return values


def test_flow_comes_back_to_half_a_step(tmp_path):
    values = write_flow(tmp_path / "flow.zarr")
    store = FlowStore.open(tmp_path / "flow.zarr")
    for frame, flow in enumerate(values):
        assert np.abs(store.read(frame, 1) - flow).max() <= FLOW_SCALE / 2
    with pytest.raises(ValueError, match="no flow from frame 0 at gap -1"):
        store.read(0, -1)


def test_values_that_are_not_finite_are_refused(tmp_path):
    store = FlowStore.build(tmp_path / "flow.zarr", 2, (20, 30), GAPS)
    bad = np.zeros((2, 20, 30), np.float32)
    bad[0, 3, 4] = np.nan
    with pytest.raises(ValueError, match=r"flow of frame 0 at gap 1 .*1 of 1200 .* not finite"):
        store.write(1, 0, bad)
    assert not store.is_done(1, 0)


def test_a_folder_of_somebody_else_is_not_replaced(tmp_path):
    (tmp_path / "notes.txt").write_text("mine")
    with pytest.raises(ValueError, match="Zarr store"):
        FlowStore.build(tmp_path, 2, (20, 30), GAPS)


def test_a_store_with_a_users_file_is_not_replaced(tmp_path):
    FlowStore.build(tmp_path / "flow.zarr", 2, (20, 30), GAPS).finish()
    FlowStore.build(tmp_path / "flow.zarr", 2, (20, 30), GAPS).finish()
    (tmp_path / "flow.zarr/notes.txt").write_text("mine")
    with pytest.raises(ValueError, match=r"notes\.txt"):
        FlowStore.build(tmp_path / "flow.zarr", 2, (20, 30), GAPS)


def test_flow_out_of_range_is_saturated_and_counted(tmp_path, capsys):
    """A whip pan, by an estimator that follows it, stops no pipeline."""
    fast = np.full((2, 20, 30), 3.5, np.float32)
    fast[0, 3, 4], fast[1, 5, 6] = 600, -1e30
    write_flow(tmp_path / "flow.zarr", fast[None])
    said = capsys.readouterr().out
    assert re.search(r"flow of frame 0 at gap 1 .*: 2 of 1200 values beyond 512 px", said)
    expected = fast.clip(-32767 / 64, 32767 / 64)
    np.testing.assert_array_equal(FlowStore.open(tmp_path / "flow.zarr").read(0, 1), expected)


def test_steps_out_of_range_are_caught_up_with(tmp_path, capsys):
    """Only the rows next to a jump of more than 1024 px differ, either side of the query frame."""
    positions = np.float32([-2600, 0, 10, 20, 1500, 1510, 1520]).repeat(4).reshape(7, 2, 2)
    store = TrackStore.build(tmp_path / "tracks.zarr", 1, 7, 2, {"tracker": "test"})
    store.write(0, positions, np.ones((7, 2), bool), np.arange(7), 3)
    assert re.search(
        r"tracks of frame 0 .*: 8 of 24 values beyond 1024 px", capsys.readouterr().out
    )
    store.finish()
    read = TrackStore.open(tmp_path / "tracks.zarr").read(0)[0][:, 0, 0]
    limit = 32767 / 32
    np.testing.assert_array_equal(read, [-limit, 0, 10, 20, 20 + limit, 1510, 1520])


@pytest.mark.parametrize("kind", ["int16", "int32"])
def test_a_store_goes_on_with_numbers_of_its_own_kind(tmp_path, kind):
    def build(dtype):
        layout = {"array": {"shape": (2,), "dtype": dtype, "dimensions": ["frame"]}}
        return FlowStore._build(tmp_path / "store.zarr", layout, {"frame": 2}, {})

    build("int16")._put((0,), array=7)
    assert build(kind).is_done(0) == (kind == "int16")


def test_frames_may_be_of_any_size(tmp_path):
    store = TrackStore.build(tmp_path / "tracks.zarr", 1, 3, 1, {"tracker": "test"})
    positions = 7600 + np.arange(6, dtype=np.float32).reshape(3, 2, 1)
    store.write(0, positions, np.ones((3, 1), bool), np.arange(3), 1)
    np.testing.assert_array_equal(store.read(0)[0], positions)


@pytest.mark.filterwarnings("error")
def test_readers_find_arrays_and_coordinates_without_listing_files(tmp_path):
    """`done` and `gap` go with the dimensions of `flow`; files beside the arrays warn nobody."""
    write_flow(tmp_path / "flow.zarr")
    (tmp_path / "flow.zarr/.snakemake_timestamp").touch()
    group = zarr.open_group(tmp_path / "flow.zarr", mode="r")
    arrays = {name: array.metadata.dimension_names for name, array in group.members()}
    assert arrays == {
        "flow": ("gap", "frame", "xy", "y", "x"),
        "done": ("gap", "frame"),
        "gap": ("gap",),
    }
    assert group["gap"][:].tolist() == GAPS["gaps"]
    assert group["done"][:].tolist() == [4 * [False], [True, True, True, False]]


def test_a_store_without_coordinates_is_read_as_ever(tmp_path):
    """As stores were made before: `done` of other dimensions, metadata of each array alone."""
    values = write_flow(tmp_path / "flow.zarr")
    shutil.rmtree(tmp_path / "flow.zarr/gap")
    edit_metadata(
        tmp_path / "flow.zarr/zarr.json", lambda about: about.pop("consolidated_metadata")
    )
    edit_metadata(
        tmp_path / "flow.zarr/done/zarr.json",
        lambda about: about.update(dimension_names=["unit_0", "unit_1"]),
    )
    write_sums(tmp_path / "flow.zarr")
    store = FlowStore.open(tmp_path / "flow.zarr")
    assert np.abs(store.read(2, 1) - values[2]).max() <= FLOW_SCALE / 2


def edit_metadata(path, change):
    about = json.loads(path.read_text())
    change(about)
    path.write_text(json.dumps(about))


def test_an_interrupted_build_goes_on(tmp_path):
    path = tmp_path / "flow.zarr"
    values = flows()
    store = FlowStore.build(path, 4, (20, 30), GAPS)
    store.write(1, 0, values[0])
    with pytest.raises(ValueError, match="FlowStore"):
        FlowStore.open(path)
    again = FlowStore.build(path, 4, (20, 30), GAPS)
    assert again.is_done(1, 0)
    assert not again.is_done(1, 1)
    other = FlowStore.build(path, 4, (20, 30), GAPS | {"estimator": "other"})
    assert not other.is_done(1, 0)


def test_several_processes_fill_one_store(tmp_path):
    values = write_flow(tmp_path / "alone.zarr")
    stores = [FlowStore.build(tmp_path / "flow.zarr", 4, (20, 30), GAPS) for _ in range(3)]
    for frame, store in enumerate(stores):
        store.write(1, frame, values[frame])
    FlowStore.build(tmp_path / "flow.zarr", 4, (20, 30), GAPS).finish()
    assert contents(tmp_path / "flow.zarr") == contents(tmp_path / "alone.zarr")


def test_the_first_of_two_that_finish_a_store_is_kept(tmp_path):
    path = tmp_path / "flow.zarr"
    first, second, late = (FlowStore.build(path, 4, (20, 30), GAPS) for _ in range(3))
    for frame, flow in enumerate(flows()):
        for store in (first, second):
            store.write(1, frame, flow)
    first.finish()
    whole = contents(path)
    second.finish()
    assert contents(path) == whole
    assert [p.name for p in tmp_path.iterdir()] == ["flow.zarr"]
    module._remove(path)
    with pytest.raises(ValueError, match="FlowStore"):
        late.finish()


@pytest.mark.long
@pytest.mark.parametrize("step", range(4))
def test_a_kill_while_finishing_loses_nothing(tmp_path, monkeypatch, step):
    """Killed before each of: gathering, checksums, removing an old store, removing the parts."""
    path = tmp_path / "flow.zarr"
    values = write_flow(path)
    whole = contents(path)
    store = FlowStore.build(path, 4, (20, 30), GAPS)
    for frame, flow in enumerate(values):
        store.write(1, frame, flow)
    killed = [("_create", 1), ("write_sums", 1), ("_remove", 2), ("_remove", 3)][step]
    die_at_call(monkeypatch, *killed)
    with pytest.raises(KeyboardInterrupt):
        store.finish()
    monkeypatch.undo()
    again = FlowStore.build(path, 4, (20, 30), GAPS)
    assert all(again.is_done(1, frame) for frame in range(3))
    again.finish()
    assert contents(path) == whole
    assert [p.name for p in tmp_path.iterdir()] == ["flow.zarr"]


def die_at_call(monkeypatch, name, call):
    """Interrupt the store module's function `name` at its call of that number."""
    original, calls = getattr(module, name), []

    def interrupted(*arguments):
        calls.append(arguments)
        if len(calls) == call:
            raise KeyboardInterrupt
        return original(*arguments)

    monkeypatch.setattr(module, name, interrupted)


def contents(folder):
    return {p.relative_to(folder): p.read_bytes() for p in folder.rglob("*") if p.is_file()}


def test_chunks_are_gathered_in_shards(tmp_path, monkeypatch):
    monkeypatch.setattr(module, "SHARD_UNITS", 2)
    values = write_flow(tmp_path / "flow.zarr", flows(4))
    shards = {
        str(p.relative_to(tmp_path / "flow.zarr" / "flow" / "c")): p.stat().st_size
        for p in (tmp_path / "flow.zarr" / "flow" / "c").rglob("*")
        if p.is_file()
    }
    assert set(shards) == {f"{gap}/{shard}/0/0/0" for gap in (0, 1) for shard in (0, 1, 2)}
    store = FlowStore.open(tmp_path / "flow.zarr")
    for frame, flow in enumerate(values):
        assert np.abs(store.read(frame, 1) - flow).max() <= FLOW_SCALE / 2
    monkeypatch.setattr(module, "SHARD_BYTES", 2 * 20 * 30 * 2 * 3)  # three units
    monkeypatch.setattr(module, "SHARD_UNITS", 64)
    write_flow(tmp_path / "small.zarr", flows(5))
    assert len([p for p in (tmp_path / "small.zarr/flow/c").rglob("*") if p.is_file()]) == 4


@pytest.mark.parametrize("keep", [0, 0.3, 0.99, -1])
def test_truncated_shards_are_reported(tmp_path, keep):
    write_flow(tmp_path / "flow.zarr")
    shard = tmp_path / "flow.zarr" / "flow" / "c" / "1" / "0" / "0" / "0" / "0"
    data = shard.read_bytes()
    shard.write_bytes(data[: keep if keep < 0 else int(keep * len(data))])
    store = FlowStore.open(tmp_path / "flow.zarr")
    with pytest.raises(ValueError, match=r"flow\.zarr: array flow, frame 0 .*damaged"):
        store.read(0, 1)


def test_a_damaged_chunk_is_reported_with_its_frame_and_spares_the_others(tmp_path):
    values = write_flow(tmp_path / "flow.zarr")
    shard = tmp_path / "flow.zarr" / "flow" / "c" / "1" / "0" / "0" / "0" / "0"
    data = bytearray(shard.read_bytes())
    data[10] ^= 1
    shard.write_bytes(data)
    store = FlowStore.open(tmp_path / "flow.zarr")
    with pytest.raises(
        ValueError, match=r"flow.zarr: array flow, frame 0 \(chunk \(1, 0\)\) is dam"
    ):
        store.read(0, 1)
    assert np.abs(store.read(1, 1) - values[1]).max() <= FLOW_SCALE / 2


@pytest.mark.parametrize("name", ["zarr.json", "flow/zarr.json", "done/zarr.json", "done/c/0/0"])
def test_damaged_metadata_is_refused(tmp_path, name):
    write_flow(tmp_path / "flow.zarr")
    file = tmp_path / "flow.zarr" / name
    data = bytearray(file.read_bytes())
    data[len(data) // 2] ^= 4
    file.write_bytes(data)
    with pytest.raises(ValueError, match=r"FlowStore .*rule"):
        FlowStore.open(tmp_path / "flow.zarr")


def test_a_missing_shard_is_reported(tmp_path):
    write_flow(tmp_path / "flow.zarr")
    (tmp_path / "flow.zarr" / "flow" / "c" / "1" / "0" / "0" / "0" / "0").unlink()
    with pytest.raises(ValueError, match=r"flow/c/1/0/0/0/0 is missing"):
        FlowStore.open(tmp_path / "flow.zarr")


def test_a_damaged_part_does_not_get_into_a_finished_store(tmp_path):
    store = FlowStore.build(tmp_path / "flow.zarr", 4, (20, 30), GAPS)
    store.write(1, 0, flows()[0])
    chunk = tmp_path / "flow.zarr.partial" / "flow" / "c" / "1" / "0" / "0" / "0" / "0"
    data = bytearray(chunk.read_bytes())
    data[10] ^= 1
    chunk.write_bytes(data)
    with pytest.raises(ValueError, match=r"flow.zarr.partial: array flow, frame 0 .* is damaged"):
        store.finish()
    assert not (tmp_path / "flow.zarr").exists()


def test_stores_are_plain_zarr_with_cf_attributes(tmp_path):
    values = write_flow(tmp_path / "flow.zarr")
    group = zarr.open_group(tmp_path / "flow.zarr", mode="r")
    array = group["flow"]
    scale = array.attrs["scale_factor"]
    np.testing.assert_allclose(array[1, 0] * scale, values[0], atol=scale / 2)
    about = json.loads((tmp_path / "flow.zarr" / "flow" / "zarr.json").read_text())
    assert about["dimension_names"] == ["gap", "frame", "xy", "y", "x"]
    (sharding,) = about["codecs"]
    codecs = {
        key: [codec["name"] for codec in sharding["configuration"][key]]
        for key in ("codecs", "index_codecs")
    }
    assert sharding["name"] == "sharding_indexed"
    assert codecs == {"codecs": ["bytes", "blosc", "crc32c"], "index_codecs": ["bytes", "crc32c"]}
    assert group.attrs["estimator"] == "test"
    check = ["sha256sum", "--check", "--strict", "--quiet", "SHA256SUMS"]
    subprocess.run(check, cwd=tmp_path / "flow.zarr", check=True)


def test_tracks_sum_back_exactly(tmp_path):
    rng = np.random.default_rng(0)
    store = TrackStore.build(tmp_path / "tracks.zarr", 2, 5, 7, {"tracker": "test"})
    fixed = rng.integers(-60_000, 60_000, (2, 5, 2, 7)) // 4
    positions = (fixed * TRACK_SCALE).astype(np.float32)
    visibility = rng.random((2, 5, 7)) < 0.5
    store.write(0, positions[0], visibility[0], np.arange(5), 2)
    store.write(1, positions[1][..., :4], visibility[1][:, :4], np.arange(5) - 1, 3)
    store.finish()
    store = TrackStore.open(tmp_path / "tracks.zarr")
    read, visible, window, index = store.read(0)
    np.testing.assert_array_equal(read, positions[0])
    np.testing.assert_array_equal(visible, visibility[0])
    assert (window.tolist(), index) == ([0, 1, 2, 3, 4], 2)
    np.testing.assert_array_equal(store.read(1)[0], positions[1][..., :4])


def test_copied_chunks_give_the_shards_that_zarr_writes(tmp_path, monkeypatch):
    """The last shard is short, and one unit was never written."""
    monkeypatch.setattr(module, "SHARD_UNITS", 3)
    store = FlowStore.build(tmp_path / "ours.zarr", 5, (24, 32), {"gaps": [1]})
    for frame, flow in enumerate(np.random.default_rng(0).normal(size=(4, 2, 24, 32))):
        store.write(0, frame, flow)
    store.finish()
    ours = zarr.open_array(tmp_path / "ours.zarr/flow")
    theirs = zarr.from_array(
        tmp_path / "theirs", data=ours, write_data=False, fill_value=ours.fill_value
    )
    theirs.with_config({"write_empty_chunks": True})[:] = ours[:]
    for shard in ("c/0/0/0/0/0", "c/0/1/0/0/0"):
        expected = (tmp_path / "theirs" / shard).read_bytes()
        assert (tmp_path / "ours.zarr/flow" / shard).read_bytes() == expected


def unfinished_tracks(path):
    """Begin three frames. No point of the last is visible, so that chunk equals the fill value."""
    store = TrackStore.build(path, 3, 2, 600, {"tracker": "test"})
    for frame in (frame for frame in range(3) if not store.is_done(frame)):
        positions, visible = np.full((2, 2, 600), frame + 1.0), np.full((2, 600), frame < 2)
        store.write(frame, positions, visible, np.arange(2), 0)
    return store


@pytest.mark.long
@pytest.mark.parametrize(
    ("array", "content"), [("steps", None), ("visibility", None), ("count", b""), ("query", b"bad")]
)
def test_only_the_unit_of_a_lost_chunk_is_computed_again(tmp_path, array, content):
    unfinished_tracks(path := tmp_path / "tracks.zarr")
    chunks = (tmp_path / f"tracks.zarr.partial/{array}/c").rglob("*")
    chunk = sorted(one for one in chunks if one.is_file())[1]
    chunk.unlink() if content is None else chunk.write_bytes(content)
    store = TrackStore.build(path, 3, 2, 600, {"tracker": "test"})
    assert [*map(store.is_done, range(3))] == [True, False, True]


@pytest.mark.long
def test_a_chunk_that_is_lost_during_a_job_does_not_reach_the_finished_store(tmp_path):
    store = unfinished_tracks(path := tmp_path / "tracks.zarr")
    (tmp_path / "tracks.zarr.partial/query/c/1/0/0").unlink()
    with pytest.raises(ValueError, match="run again"):
        store.finish()
    assert not path.exists()
    unfinished_tracks(path).finish()
    assert (TrackStore.open(path).read(1)[0] == 2).all()
