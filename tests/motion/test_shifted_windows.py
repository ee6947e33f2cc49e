"""Tracks for windows that are shifted at a video's ends."""

from dataclasses import replace

import numpy as np
import pytest
import torch

from lrtl.motion.importing import import_tracks
from lrtl.motion.parts import Part
from lrtl.motion.reading import can_shift, read_tracks
from lrtl.motion.store import TrackStore
from lrtl.motion.tracks import track_sequence
from lrtl.motion.windows import reflected_window, shifted_window, tracked_window
from lrtl.train.samples import Quads
from lrtl.train.survey import survey
from tests.conftest import tracks_config, write_exact_flow
from tests.motion.own_files import write_motion, write_video
from tests.small import LOSSES, SAMPLES
from tests.train.helpers import built_tracks


@pytest.mark.parametrize(
    ("radius", "context", "neighbours"), [(26, 20, 1), (25, 20, 0), (36, 30, 1)]
)
@pytest.mark.parametrize("frames", [2, 3, 20, 27, 40, 41, 42, 45, 46, 47, 53, 66, 104])
def test_tracks_cover_both_kinds_of_window_and_little_else(radius, context, neighbours, frames):
    config = tracks_config(radius, 4, windows="shifted")
    for frame in range(frames):
        tracked, index = tracked_window(frame, config, frames)
        assert len(tracked) == 2 * radius + 1 and tracked[index] == frame
        needed = {*reflected_window(frame, radius, frames)[0]}
        for reader in shifted_window(frame, neighbours, frames)[0]:
            if frame in shifted_window(reader, neighbours, frames)[0]:
                window, _ = shifted_window(reader, context, frames)
                needed |= {*range(max(window.min() - 5, 0), min(window.max() + 6, frames))}
        assert needed <= {*tracked} and len({*tracked} - needed) <= 2 * neighbours


@pytest.mark.long
@pytest.mark.parametrize("queries", ["every_frame", "shared"])
def test_they_read_as_tracks_through_the_whole_video(tmp_path, queries):
    write_exact_flow("comet", flow := tmp_path / "flow.zarr", 16)

    def tracked(radius, windows):
        config = tracks_config(radius, 20, windows=windows, queries=queries)
        track_sequence(flow, out := tmp_path / f"{windows}{radius}.zarr", config)
        return TrackStore.open(out)

    shifted, samples = tracked(5, "shifted"), replace(SAMPLES, context=4, boundary="auto")
    controls = {"paper": tracked(5, "reflected")}
    if queries == "every_frame":  # shared tracks start elsewhere at another radius
        controls["released"] = tracked(15, "reflected")
    for frame in range(16):
        assert len({*read_tracks(shifted, frame, samples).window}) == 9
        for boundary, control in controls.items():
            stated = replace(samples, boundary=boundary)
            both = (
                built_tracks(s, read_tracks(s, frame, stated), stated) for s in (shifted, control)
            )
            np.testing.assert_equal(*both)


@pytest.mark.long
def test_short_tracks_are_reflected_with_a_remark_or_refused(motions):
    assert "reflected" in " ".join(
        survey(Quads(motions, replace(SAMPLES, boundary="auto"), LOSSES))
    )
    with pytest.raises(ValueError, match=r"tracks\.zarr.*tracks\.windows"):
        Quads(motions, replace(SAMPLES, boundary="released"), LOSSES)


def test_imported_tracks_are_shifted_if_their_files_allow_it(tmp_path, caplog):
    video, config = write_video(tmp_path), tracks_config(2, 4, windows="shifted")
    write_motion(tmp_path)

    def first_window(name):
        import_tracks(video, tmp_path, tmp_path / name, config, Part(1, 1))
        store = TrackStore.open(tmp_path / name)
        return {*store.read(0)[2]}, can_shift(store, SAMPLES)

    assert first_window("long.zarr") == ({0, 1, 2, 3}, True)
    stored = torch.load(path := tmp_path / "Tracks/dog-00000.pt")
    torch.save(stored | {key: stored[key][:3] for key in ("tracks", "vis")}, path)
    assert first_window("short.zarr") == ({0, 1, 2}, False) and path.name in caplog.text
