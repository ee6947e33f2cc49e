"""Landscapes of frames that cannot be compared: they are left out and counted."""

from dataclasses import replace

import numpy as np
import pytest

from lrtl.datasets.layout import write_sequence
from lrtl.evaluate.partitions import write_landscape
from lrtl.evaluate.tables import write_landscape_table
from lrtl.files.images import encode_jpeg
from lrtl.files.tables import read_csv
from lrtl.motion.store import TrackStore
from lrtl.motion.windows import reflected_window
from tests.small import LOSSES, SAMPLES

SIZE, FRAMES = (36, 64), 16
MOTION = replace(SAMPLES, context=3, track_filter=1, track_least=4)
LOSS = replace(LOSSES, rank=1)


def sequence(folder, truth, annotated=range(FRAMES)):
    jpeg = encode_jpeg(np.zeros((*SIZE, 3), np.uint8))
    frames = [(f"{t:05d}", jpeg) for t in range(FRAMES)]
    masks = [(f"{t:05d}", truth(t).astype(np.uint8)) for t in annotated]
    write_sequence(folder, "test", "grass", frames, masks, {})
    return folder


def tracks(path, count, speed):
    """Points of which the right half moves to and fro, and the left half rests."""
    rng = np.random.default_rng(0)
    start = rng.uniform(1, 30, (2, count)) * [[2], [1]]
    about = {"tracker": "exact", "boundary": "paper", "height": SIZE[0], "width": SIZE[1]}
    store = TrackStore.build(path, FRAMES, 7, count, about)
    for t in range(FRAMES):
        window, row = reflected_window(t, 3, FRAMES)
        moved = speed * np.sin(window)[:, None, None] * (start[0] > 32)
        positions = start + moved - moved[row]
        store.write(t, positions, np.ones((7, count), bool), window, row)
    store.finish()
    return path


def half(t):
    return np.arange(SIZE[1])[None].repeat(SIZE[0], 0) > 32


@pytest.mark.long
@pytest.mark.parametrize(
    ("count", "speed", "truth"),
    [
        (3, 2.0, half),  # fewer than track_least
        (40, 0.0, half),  # a loss of rounding alone, but for a rank of 1
        (40, 2.0, lambda t: np.zeros(SIZE)),
        (40, 2.0, lambda t: np.ones(SIZE)),
    ],
)
def test_what_cannot_be_compared_is_left_out(count, speed, truth, tmp_path, capsys):
    store = tracks(tmp_path / "tracks.zarr", count, speed)
    grass, loss = sequence(tmp_path / "grass", truth), replace(LOSS, rank=1 if speed else 3)
    write_landscape(grass, store, tmp_path / "none.csv", MOTION, loss)
    assert "grass: 4 of 4 frames left out" in capsys.readouterr().out
    assert read_csv(tmp_path / "none.csv").empty
    halves = sequence(tmp_path / "halves", half)
    store = tracks(tmp_path / "more.zarr", 40, 2.0)
    write_landscape(halves, store, tmp_path / "some.csv", MOTION, LOSS)
    assert "left out" not in capsys.readouterr().out
    write_landscape_table([tmp_path / "none.csv", tmp_path / "some.csv"], tmp_path / "table.csv")
    table = read_csv(tmp_path / "table.csv").set_index("sequence")
    assert table.index.tolist() == ["grass", "mean"] and np.isfinite(table).all(axis=None)
    assert "could be compared: none" in capsys.readouterr().out
    assert (table.round(4) == table).all(axis=None)


def test_a_sequence_whose_name_looks_like_a_number_keeps_it(tmp_path):
    header = "sequence,frame,tracks,true,halves,shifted,random"
    (tmp_path / "rows.csv").write_text(f"{header}\n04194e1248,00000,9,0.9,1.0,1.0,1.4\n")
    write_landscape_table([tmp_path / "rows.csv"], tmp_path / "table.csv")
    table = read_csv(tmp_path / "table.csv", dtype={"sequence": str})
    assert table["sequence"].tolist() == ["04194e1248", "mean"]


@pytest.mark.long
def test_annotated_frames_are_compared_wherever_they_are(tmp_path):
    """Those that do not follow closely; a random half of the tracks explains nothing."""
    halves = sequence(tmp_path / "halves", half, annotated=(1, 3, 8, 15))
    store = tracks(tmp_path / "tracks.zarr", 400, 2.0)
    write_landscape(halves, store, tmp_path / "rows.csv", MOTION, LOSS)
    rows = read_csv(tmp_path / "rows.csv", dtype={"frame": str})
    assert rows["frame"].tolist() == ["00001", "00008", "00015"]
    assert rows["random"].between(1.35, 1.48).all()  # two matrices, each by root 2 smaller
