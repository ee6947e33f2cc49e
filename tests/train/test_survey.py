"""Frames short of tracks: what a training does with them, and what it says before it begins."""

from dataclasses import replace

import numpy as np
import pytest
import torch

from lrtl.files.tables import read_csv
from lrtl.inference.runs import load_run
from lrtl.motion.reading import choose_tracks, read_tracks
from lrtl.motion.windows import reflected_window
from lrtl.train.objective import loss_terms
from lrtl.train.samples import Image, Motion, Quads
from lrtl.train.segmenter import train
from lrtl.train.survey import survey, survey_tracks
from tests.conftest import repeatable_bytes
from tests.small import LOSSES, NETWORK, SAMPLES, TRAINING

ALONE = {"flow_weight": 0.0, "smoothness_weight": 0.0}


class Hidden:
    """A store of tracks of which only the first few of some frames are ever visible."""

    def __init__(self, store, frames, left=0):
        self.path, self.attributes = store.path, store.attributes
        self.store, self.hidden, self.left = store, frames, left

    def _hide(self, frame, visibility):
        visibility = visibility.copy()
        if frame in self.hidden:
            visibility[:, self.left :] = False
        return visibility

    def read_fixed(self, frame):
        query, steps, visibility, *window = self.store.read_fixed(frame)
        return query, steps, self._hide(frame, visibility), *window

    def read_visibility(self, frame):
        visibility, window = self.store.read_visibility(frame)
        return self._hide(frame, visibility), window


def hidden(motions, frames, left=0):
    motion = motions[0]
    return [replace(motion, tracks=Hidden(motion.tracks, frames, left))]


def tensors(batch):
    return {key: torch.from_numpy(np.ascontiguousarray(value)) for key, value in batch.items()}


def test_tracks_are_chosen_by_the_definition():
    """Ten tracks visible in 1 to 10 of ten frames, the frame itself among them; one never in it."""
    visibility = np.arange(10)[:, None] < np.array([*range(1, 11), 0])
    visibility[1:, 10] = True

    def chosen(**changes):
        columns, short = choose_tracks(
            visibility[0], visibility.mean(0), replace(SAMPLES, **changes)
        )
        return columns.tolist(), short

    assert chosen(track_visibility=0.7, track_floor=0.3, track_least=4) == ([6, 7, 8, 9], False)
    assert chosen(track_visibility=0.7, track_floor=0.3, track_least=5) == ([5, 6, 7, 8, 9], True)
    assert chosen(track_visibility=0.7, track_floor=0.3, track_least=8) == ([*range(2, 10)], True)
    assert chosen(track_visibility=0.7, track_floor=0.3, track_least=9) == ([], True)
    assert chosen(track_visibility=0.7, track_floor=0.7, track_least=5) == ([], True)


@pytest.mark.long
@pytest.mark.parametrize("changes", [{}, {"context": 5, "neighbours": 1}])
def test_the_count_is_that_of_the_tracks_read(motions, changes):
    samples = replace(SAMPLES, **changes, track_least=150, track_count=1000)
    quads = Quads(hidden(motions, range(20)), samples, LOSSES)
    chosen = [quads.tracks(0, frame, None) for frame in range(47)]
    for frame, tracks in enumerate(chosen):
        (image,) = quads.batch_of(0, [Image(frame, 1)])["tracks"]
        assert len(tracks.usable) == (np.unique(image, axis=2).shape[2] if image.any() else 0)
    assert {tracks.is_short for tracks in chosen} == {False, True}


@pytest.mark.long
def test_where_nothing_is_short_batches_are_the_same(motions):
    """Whatever the floor and the least are, and without a key that says which have tracks."""
    quads = [
        Quads(motions, replace(SAMPLES, track_least=n, track_floor=f, quads=3), LOSSES)
        for n, f in ((1, 0.7), (64, 0.1))
    ]
    assert survey(quads[0]) == survey(quads[1]) == []
    for step in range(5):
        first, second = (q.batch(0, step) for q in quads)
        assert first.keys() == second.keys() and "tracked" not in first
        for key in first:
            np.testing.assert_array_equal(first[key], second[key])


def test_a_frame_without_tracks_counts_as_zero(motions):
    """Losses of tracks are those of the others, by their share; flow counts as ever."""
    quads = Quads(hidden(motions, range(10, 30)), replace(SAMPLES, quads=4), LOSSES)
    batch = tensors(quads.batch(3, 0))
    images = batch["tracked"]
    assert 0 < len(images) < 16
    assert not batch["visible"][[i for i in range(16) if i not in images]].any()
    masks = torch.rand(16, 3, 48, 80, generator=torch.Generator().manual_seed(0)).softmax(1)
    masks.requires_grad_()
    names = ("trajectory", "reconstruction", "perspective", "track_flow")
    losses = replace(LOSSES, **{f"{name}_weight": 1.0 for name in names})
    terms = loss_terms(masks, batch, losses)
    some = {key: value[images] for key, value in batch.items() if key != "tracked"}
    alone = loss_terms(masks[images], some, replace(losses, smoothness_weight=0.0))
    for name in names:
        torch.testing.assert_close(terms[name], alone[name] * len(images) / 16)
    everything = {key: value for key, value in batch.items() if key != "tracked"}
    assert terms["flow"] == loss_terms(masks, everything, losses)["flow"]
    (gradient,) = torch.autograd.grad(terms["loss"], masks)
    assert gradient.isfinite().all()


def test_an_image_without_tracks_has_the_gradient_of_flow_alone(motions):
    quads = Quads(hidden(motions, range(48)), SAMPLES, LOSSES)
    batch = tensors(quads.batch(0, 0))
    assert len(batch["tracked"]) == 0
    masks = torch.rand(4, 3, 48, 80).softmax(1).requires_grad_()
    terms = loss_terms(masks, batch, LOSSES)
    assert terms["trajectory"] == terms["smoothness"] == 0
    (gradient,) = torch.autograd.grad(terms["loss"], masks)
    flow = loss_terms(masks, batch, replace(LOSSES, trajectory_weight=0.0, smoothness_weight=0.0))
    torch.testing.assert_close(gradient, torch.autograd.grad(flow["loss"], masks)[0])


class Made:
    """Ten tracks of five frames, of which as many as said are visible in 5, 3 and 1 of a window."""

    attributes = {"frames": 5, "boundary": "paper"}  # noqa: RUF012

    def __init__(self, *counts):
        self.counts = counts

    def read_visibility(self, frame):
        window, row = reflected_window(frame, 2, 5)
        rows = np.array([(t - row) % 5 for t in range(5)])  # the frame's own is the first
        shown = np.repeat((5, 3, 1), self.counts[frame])
        return rows[:, None] < shown, window


def test_frames_are_counted_and_said():
    samples = replace(SAMPLES, context=2, track_filter=1, track_least=4, track_floor=0.5)
    store = Made((4, 6, 0), (3, 0, 7), (3, 1, 6), (0, 10, 0), (10, 0, 0))
    chosen = [read_tracks(store, t, samples) for t in range(5)]
    assert [len(tracks.usable) for tracks in chosen] == [4, 0, 4, 4, 10]
    frames, said = survey_tracks(chosen, samples)
    assert frames == 4
    assert said == (
        "3 of 5 frames have fewer than 4 tracks visible in 70% of their window: 2 take less "
        "visible ones too, down to 50%, 1 have no track losses"
    )
    store = Made(*5 * [(4, 0, 6)])
    assert survey_tracks([read_tracks(store, t, samples) for t in range(5)], samples) == (5, None)


@pytest.mark.long
def test_a_sequence_without_tracks_trains_on_flow(motions, tmp_path, capsys):
    quads = hidden(motions, range(48))
    train(quads, SAMPLES, NETWORK, LOSSES, replace(TRAINING, steps=3), 0, tmp_path / "run")
    assert "48 of 48 frames" in (said := capsys.readouterr().out)
    assert "48 have no track losses" in said
    rows = read_csv(tmp_path / "run/metrics.csv")
    assert (rows["trajectory"] == 0).all() and (rows["flow"] > 0).all()
    np.testing.assert_allclose(rows["loss"], 0.03 * rows["flow"], rtol=1e-5)


@pytest.mark.long
def test_losses_of_tracks_alone_need_a_frame_with_tracks(motions, tmp_path):
    losses = replace(LOSSES, **ALONE)
    with pytest.raises(ValueError, match=r"16 tracks .*flow_weight"):
        train(hidden(motions, range(48)), SAMPLES, NETWORK, losses, TRAINING, 0, tmp_path / "run")
    some = hidden(motions, range(40))  # steps in which no image has tracks, too
    train(some, SAMPLES, NETWORK, losses, replace(TRAINING, steps=8), 0, tmp_path / "run")
    values = read_csv(tmp_path / "run/metrics.csv")["trajectory"]
    assert values.isin([0]).any() and (values > 0).any() and values.notna().all()


@pytest.mark.long
def test_flow_alone_reads_no_tracks(motions, comet, tmp_path):
    losses = replace(LOSSES, trajectory_weight=0.0, smoothness_weight=0.0)
    without = [Motion.load(comet, motions[0].flow, None, NETWORK)]
    batch = Quads(without, replace(SAMPLES, flip=1.0), losses).batch(0, 0)
    assert batch.keys() == {"frames", "flow"}
    for name, motion in (("without", without), ("with", motions)):
        train(motion, SAMPLES, NETWORK, losses, replace(TRAINING, steps=3), 0, tmp_path / name)
    for name in ("weights.safetensors", "metrics.csv", "config.yaml"):
        with_tracks, alone = (
            repeatable_bytes(tmp_path / run / name) for run in ("with", "without")
        )
        assert with_tracks == alone
    assert "\ntracks: null\n" in (tmp_path / "without/config.yaml").read_text()
    load_run(tmp_path / "without/weights.safetensors")
    with pytest.raises(ValueError, match="--tracks"):
        Quads(without, SAMPLES, LOSSES)


def test_a_pair_is_no_further_apart_than_its_tracks_reach(motions):
    samples = replace(SAMPLES, context=3)
    quads = Quads(motions, samples, LOSSES)
    assert survey(quads) == ["pairs are 3 frames apart, as far as samples.context reaches"]
    assert quads.batch(0, 0)["tracks"].shape == (4, 7, 2, 64)
    flow = replace(LOSSES, trajectory_weight=0.0, smoothness_weight=0.0)
    assert Quads(motions, samples, flow).offset == SAMPLES.quad_offset


def test_a_sequence_too_short_for_a_gap_is_said(motions, monkeypatch):
    monkeypatch.setitem(motions[0].flow.attributes, "gaps", [-1, 1, -50, 50])
    quads = Quads(motions, replace(SAMPLES, quad_gaps=(50, 1)), LOSSES)
    assert survey(quads) == [f"{motions[0].name}: 48 frames are too few for gaps [50]"]


def test_clipped_flow_is_said(motions):
    (line,) = survey(Quads(motions, replace(SAMPLES, flow_clip=0.5), LOSSES))
    assert line.endswith("% of the flow of gap 1 is clipped to 0.5 px")
