"""`lrtl track` and `lrtl.track` on synthetic clips, mostly with cheap flow and features."""

import logging
from pathlib import Path
from unittest.mock import Mock

import cv2
import numpy as np
import pandas as pd
import pytest
import torch

import lrtl
from bench.shared import scenes
from lrtl.clips.tracking import shots
from lrtl.commands import track
from lrtl.commands.track import track_clip
from lrtl.files.images import resize_frame
from lrtl.media.decoding import decode
from lrtl.tracker import memo, sources, sweep
from tests.clips.fakes import contents
from tests.recordings import write_h264

STEP, OUT = np.array([-3, -1]), Path("out")  # px a frame


def pan(count, seed=0):
    low = 20 + 100 * seed
    world = scenes.texture(seed, low, low + 130, (96 + count, 160 + 3 * count), 4).astype(np.uint8)
    return np.stack([world[t : t + 96, 3 * t : 3 * t + 160] for t in range(count)])


def moved(queries, frames):
    queries = np.array(queries)
    return queries[:, 1:] + (np.array(frames)[:, None] - queries[:, 0])[..., None] * STEP


@pytest.fixture
def flows(monkeypatch, tmp_path, caplog):
    """Track at half the size without networks, in a new folder, and list the flows asked for."""
    asked = []

    class Source:
        def __init__(self, read, shape, *_):
            self.frames, self.size = shape[0], (shape[1] // 2, shape[2] // 2)
            self.pictures = [resize_frame(one, self.size) for one in read(range(self.frames))]

        def picture(self, frame):
            return self.pictures[frame]

        def flows(self, frame):
            asked.append(frame)
            return np.zeros((2, *self.size, 2), np.float32)

        def tokens(self, _frame):
            return np.ones((2, 3, 5), np.int8)

    monkeypatch.setattr(shots, "LiveSource", Source)
    monkeypatch.setattr(track, "_weights", lambda _: [])
    monkeypatch.chdir(tmp_path)
    caplog.set_level(logging.INFO, "lrtl")
    return asked


@pytest.fixture
def clip(flows):
    write_h264(path := Path("a.mp4"), pan(14))
    Path("p.csv").write_text("name;frame;x;y\n=nose;6;80,5;50\ntail;12;30;40\n")
    return path


@pytest.mark.long
def test_points_are_tracked_both_ways_from_their_own_frames(flows):
    queries = [(13, 60, 40), (0, 100, 50), (6, 80.5, 30), (5, 12, 60), (8, 90, 70)]
    (tracks,), (visible,) = lrtl.track(pan(14), queries)
    exact = moved(queries, range(14))
    assert tracks.dtype == np.float32 and tracks[6, 2].tolist() == [80.5, 30]
    assert visible[exact[..., 0] > 2].all() and not visible[exact[..., 0] < -3].any()
    np.testing.assert_allclose(tracks[exact[..., 0] > 8], exact[exact[..., 0] > 8], atol=0.5)
    alone = lrtl.track(pan(14), queries[2:3]).tracks[0, :, 0]
    np.testing.assert_allclose(alone, tracks[:, 2], atol=0.02)


@pytest.mark.long
@pytest.mark.parametrize(("tracked", "vanishes"), [(1, False), (2, False), (1, True)])
def test_a_point_does_not_jump_to_a_lookalike_that_turns_into_its_pose(flows, tracked, vanishes):
    skin = scenes.texture(5, 40, 255, (200, 200), 5)
    parts, frames, truth = np.array([(100, 100, 1), (120, 90, 1), (85, 115, 1)]), [], []
    for t in range(13):
        poses = [cv2.getRotationMatrix2D((100, 100), 4 * t - lag, 1) for lag in (0, 32)]
        one, other = (cv2.warpAffine(skin, pose, (200, 200), borderMode=2) for pose in poses)
        if vanishes and t > 5:
            one = scenes.texture(t, 40, 255, (200, 200), 5)
        frames.append(np.hstack([one, other]).astype(np.uint8))
        truth.append([parts @ poses[n].T + (200 * n, 0) for n in range(tracked)])
    truth = np.reshape(truth, (13, -1, 2))
    (tracks,), (visible,) = lrtl.track(frames, np.insert(truth[0], 0, 0, 1), no_cuts=True)
    errors = np.linalg.norm(tracks - truth, axis=2)
    in_view = slice(6 if vanishes else None)
    assert errors[in_view].max() < 2 and visible[in_view].all()
    assert errors[visible].max() < 8 and errors.max() < 100  # the lookalike is 200 px away
    assert not (vanishes and visible[7:].any())


def test_it_takes_and_returns_the_tensors_of_cotracker(flows):
    video, queries = torch.from_numpy(pan(3)).permute(0, 3, 1, 2)[None].float(), [[1.0, 50, 40]]
    tracks, visible = lrtl.track(video, queries=torch.tensor([queries]))
    assert tracks.shape == (1, 3, 1, 2) and (visible.shape, visible.dtype) == (
        (1, 3, 1),
        torch.bool,
    )
    np.testing.assert_array_equal(tracks, lrtl.track(pan(3), queries).tracks)
    for wrong, given, named in (
        *((wrong, queries, "255") for wrong in (video / 255, video / 57 - 1, video - 115)),
        *((wrong, queries, "255") for wrong in (video * 257, video * np.nan)),
        (video.repeat(2, 1, 1, 1, 1), queries, "shape"),
        (video, [[50, 40]], "shape of queries"),
        (video, [*queries, [3, 50, 40]], "row 1"),
        (video, [[0.5, 50, 40]], "row 0"),
        (video, [[0, 50, np.nan]], "row 0"),
    ):
        with pytest.raises(ValueError, match=named):
            lrtl.track(wrong, given)


def test_a_cut_ends_a_track_and_starts_a_grid(flows):
    (tracks,), (visible,) = lrtl.track(np.concatenate([pan(9), pan(9, 1)]), spacing=48)
    in_shot = np.kron(np.eye(2), np.ones((9, 6))) > 0
    assert np.array_equal(np.isfinite(tracks[..., 0]), in_shot) and np.array_equal(visible, in_shot)


def test_values_that_resizing_has_pushed_out_of_range_are_clipped(flows):
    video = torch.from_numpy(pan(2)).permute(0, 3, 1, 2)[None].float()
    video[..., 0, :2] = torch.tensor([-20, 280])
    beyond, within = (lrtl.track(one, [(0, 50, 40)]) for one in (video, video.clamp(0, 255)))
    assert torch.equal(beyond.tracks, within.tracks)


def test_cuts_can_be_turned_off(flows):
    joined = np.concatenate([pan(9), pan(9, 1)])
    assert np.isfinite(lrtl.track(joined, [(0, 50, 40)], no_cuts=True).tracks).all()


@pytest.mark.parametrize(
    "table",
    [
        "x,y\n0.19,0.5\n1.02,0.3\n",
        "0,1\n",
        "frame;x;y\n6;0,2;0,5\n",
        " ,X,Y,Slice\n1,0.2,0.5,3\n",
        "index,axis-0,axis-1,axis-2\n0,3,0.5,0.2\n",
        "scorer,a,a,a\nbodyparts,nose,nose,nose\ncoords,x,y,likelihood\n0,0.2,0.5,0.9\n",
        "track,frame_idx,instance.score,nose.x,nose.y,nose.score\na,3,0.9,0.2,0.5,0.9\n",
    ],
)
def test_fractions_are_refused_in_every_kind_of_table(clip, table):
    Path("p.csv").write_text(table)
    with pytest.raises(ValueError, match=r"p\.csv.*fraction.*x by 160 and y by 96"):
        track_clip(clip, out=OUT, points=Path("p.csv"))
    assert not OUT.exists()


def test_the_function_refuses_fractions_and_a_rate_for_uneven_frame_numbers(clip):
    for video in (clip, pan(2)):
        with pytest.raises(ValueError, match="fraction"):
            lrtl.track(video, [(1, 0.2, 0.5)])
    Path("frames").mkdir()
    for number, frame in zip((0, 10, 20, 23, 33), pan(5), strict=True):
        cv2.imwrite(f"frames/{number}.png", frame)
    with pytest.raises(ValueError, match="uneven"):
        lrtl.track("frames", fps=10)


def test_lost_points_are_reported(clip, caplog):
    Path("p.csv").write_text("name,x,y\ncorner,0.5,0.5\nmiddle,80,50\n")
    track_clip(clip, out=OUT, points=Path("p.csv"), frames="2:5")
    assert "'corner' is not visible after frame 2 (0.08 s)" in caplog.text


def test_places_are_those_of_the_frame_with_its_black_bars(flows):
    boxed = np.pad(pan(5), ((0, 0), (30, 30), (0, 0), (0, 0)))
    plain, found = (lrtl.track(frames, spacing=40).tracks for frames in (pan(5), boxed))
    np.testing.assert_allclose(found - (0, 30), plain, atol=1e-3)


def test_the_files_of_a_range_have_the_clip_s_frames_and_times(clip):
    track_clip(clip, out=OUT, points=Path("p.csv"), times="0.16-", every=2)
    table, arrays = pd.read_csv(OUT / "a_tracks.csv"), np.load(OUT / "a_tracks.npz")
    assert [*table] == ["point", "frame", "time", "x", "y", "visibility", "name"]
    assert table["frame"].tolist() == 2 * arrays["frames"].tolist() == 2 * [4, 6, 8, 10, 12]
    assert np.allclose(table["time"], table["frame"] / 25) and table["name"][0] == "'=nose"
    places = table[["x", "y"]].to_numpy().reshape(2, 5, 2).swapaxes(0, 1)
    np.testing.assert_allclose(places, arrays["tracks"][0], atol=0.006)
    np.testing.assert_allclose(
        places, moved([(6, 80.5, 50), (12, 30, 40)], range(4, 14, 2)), atol=1
    )
    overlay = [*decode(OUT / "a_tracks.mp4")]
    change = cv2.absdiff(overlay[-1], pan(14)[12]).max(2)
    assert len(overlay) == 5 and change[40, 30] > 40 > change[70:].max()


@pytest.mark.long
@pytest.mark.parametrize("commits", [1, 4])
def test_an_interrupted_call_continues_to_the_same_files(clip, monkeypatch, commits):
    advance, calls = sweep.Sweep._advance, []

    def interrupted(*given):
        calls.append(given)
        if len(calls) == commits + 1:
            raise KeyboardInterrupt
        return advance(*given)

    track_clip(clip, out=Path("whole"), points=Path("p.csv"), threads=3)
    monkeypatch.setattr(sweep.Sweep, "_advance", interrupted)
    with pytest.raises(KeyboardInterrupt):
        track_clip(clip, out=OUT, points=Path("p.csv"))
    track_clip(clip, out=OUT, points=Path("p.csv"), threads=1)
    assert len(calls) == 3 + 3 + 1  # key frames backward and forward, and the interrupted one
    assert sorted(contents(OUT).values()) == sorted(contents(Path("whole")).values())


def test_finished_and_edited_files_and_those_of_another_clip_are_kept(clip, flows):
    track_clip(clip, out=OUT, frames="0:3")
    flows.clear()
    track_clip(clip, out=OUT, frames="0:3")
    write_h264(other := Path("a.mkv"), pan(3, 1))
    with pytest.raises(ValueError, match=r"a_tracks\.csv .*another clip"):
        track_clip(other, out=OUT)
    assert not flows
    track_clip(clip, out=OUT, frames="0:2")
    assert pd.read_csv(OUT / "a_tracks.csv")["frame"].max() == 1
    (OUT / "a_tracks.csv").write_text("mine")
    with pytest.raises(ValueError, match=r"a_tracks\.csv .*kept"):
        track_clip(clip, out=OUT)


@pytest.mark.long
@pytest.mark.parametrize("suffix", ["csv", "npz", "mp4", "json"])
def test_a_file_of_the_user_at_any_name_of_an_output_is_kept(clip, suffix):
    track_clip(clip, out=OUT, frames="0:2")
    (mine := OUT / f"a_tracks.{suffix}").write_text("mine")
    with pytest.raises(ValueError, match=mine.name):
        track_clip(clip, out=OUT, frames="0:3")
    assert mine.read_text() == "mine"


def test_replaced_tracks_move_aside_and_no_file_has_an_absolute_path(clip, tmp_path):
    written = []
    for x in (30, 40, 50):
        Path("p.csv").write_text(f"x,y\n{x},50\n")
        track_clip(clip.absolute(), out=OUT.absolute(), points=tmp_path / "p.csv", frames="0:2")
        written.append({path.name: path.read_bytes() for path in OUT.glob("a_tracks.*")})
    for place, files in zip(sorted(OUT.glob("earlier.results/*")), written[:2], strict=True):
        assert {path.name: path.read_bytes() for path in place.iterdir()} == files
    assert len(files) == 4 and not any(tmp_path.name.encode() in one for one in files.values())


def test_too_many_points_are_refused_before_the_clip_is_read(clip, monkeypatch):
    monkeypatch.setattr("lrtl.clips.tracking.queries.MAX_POSITIONS", 96 * 160 * 14 - 1)
    monkeypatch.setattr(track, "Surveys", None)
    with pytest.raises(ValueError, match=r"a\.mp4: 15,360 points in 14 frames .*--spacing"):
        track_clip(clip, out=OUT, spacing=1)
    assert not OUT.exists()


@pytest.mark.long
def test_memory_holds_few_frames_and_no_flow_is_computed_twice(flows, monkeypatch):
    forget, sizes = memo.Memo.forget, []
    monkeypatch.setattr(memo.Memo, "forget", lambda *a: forget(*a) or sizes.append(len(a[0].kept)))
    monkeypatch.setattr(track, "usable_cores", lambda: 1)
    queries = [(0, 150, 80), (89, 10, 10)]
    spilled = lrtl.track(pan(90), queries)
    assert len(flows) == 89 and max(sizes) < 200  # all frames would have about 400
    monkeypatch.setattr(memo, "MAX_SPILLED_BYTES", 0)
    np.testing.assert_array_equal(lrtl.track(pan(90), queries).tracks, spilled.tracks)


@pytest.mark.long
def test_a_point_is_found_again_after_sixty_frames(mirror, dinov2_weights, monkeypatch):
    """With the real networks. The object comes back from behind a wall in another place."""
    monkeypatch.setattr(track, "_weights", lambda _: [mirror / "raft-small.pth", dinov2_weights])
    monkeypatch.setattr(sources, "SIZE", scenes.SIZE)
    monkeypatch.setattr(sources, "FLOW_LEVELS", [((96, 168), 4)])
    path = np.c_[np.r_[76:160:12, [160] * 60, 172:270:12], np.r_[[60] * 37, [120] * 39]]
    skin = scenes.texture(5, 40, 255, grain=2.5) * np.float32([1, 0.7, 0.3])
    frames, _ = scenes.film(scenes.panning(speed=0), [path], [skin], (30, 24))
    frames[:, :, 120:200] = scenes.texture(9, 20, 90)[:, 120:200]
    offsets = np.array([[0, 0], [-10, 6], [11, -5], [4, 9]])
    (tracks,), (visible,) = lrtl.track(frames, np.c_[[0] * 4, path[0] + offsets])
    assert visible[-1].all() and not visible[9:65].any()
    np.testing.assert_allclose(tracks[-1], path[-1] + offsets, atol=1)


@pytest.mark.long
def test_a_pan_along_like_windows_hides_the_points_that_leave(mirror, dinov2_weights, monkeypatch):
    monkeypatch.setattr(track, "_weights", lambda _: [mirror / "raft-small.pth", dinov2_weights])
    wall = scenes.texture(0, 100, 140, (180, 640), 3).astype(np.uint8)
    for x in range(15, 600, 56):
        wall[30:66, x : x + 28] = 230
        wall[33:63, x + 3 : x + 13] = wall[33:63, x + 15 : x + 25] = 50
    frames = np.stack([wall[:, 11 * t :][:, :320] for t in range(14)])
    for t in range(13):
        frames[t, :, 270 - 22 * t :][:, :16] = 60  # a nearer pole
    truth = np.array([(29, 48), (85, 48), (197, 48)]) - np.arange(14)[:, None, None] * (11, 0)
    (tracks,), (visible,) = lrtl.track(frames, np.insert(truth[0], 0, 0, 1))
    assert visible[-1].tolist() == [False, False, True]
    assert np.linalg.norm(tracks - truth, axis=2)[visible].max() < 8  # a window is 56 px away


def test_only_fast_motion_gets_the_larger_flow(monkeypatch):
    class Raft:
        """Its flow is 2 px along both axes, which contradicts itself from frame 1 to 2."""

        def __init__(self, config):
            self.size, self.encode = config.size, lambda frame: int(frame[0, 0, 0])

        def flow(self, first, second):
            sign = 1 if 2 in first + second else second[0] - first[0]
            return np.full((1, 2, *self.size), 2 * sign, np.float32)

    monkeypatch.setattr(sources, "RaftFlow", Raft)
    monkeypatch.setattr(sources, "FeatureEncoder", Mock())
    frames = [np.full((854, 480, 3), t, np.uint8) for t in range(3)]
    source = sources.LiveSource(lambda _: frames, (3, 854, 480), [None] * 2, 1, lambda f: f)
    assert source.size == (568, 320)
    np.testing.assert_allclose(source.flows(0)[0][0, 0], [4, 2 * 568 / 288], rtol=1e-5)
    np.testing.assert_allclose(source.flows(1)[0][0, 0], [2, 2])
