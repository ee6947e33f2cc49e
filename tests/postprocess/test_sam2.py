"""The SAM 2.1 step. A stand-in that knows colours tests its logic; the real weights, its masks."""

import copy
import sys
from types import SimpleNamespace

import cv2
import numpy as np
import pytest
import torch

import lrtl
from bench.shared import scenes
from lrtl.evaluate.metrics import jaccard
from lrtl.models import sam2
from lrtl.motion.points import NO_POINTS
from lrtl.objects.linking import ObjectLinker
from lrtl.postprocess.sam2 import candidates, crops, prompts, step
from lrtl.postprocess.window import SERIAL, Window
from tests.conftest import fetch_or_skip, merge_config

RED, BLUE = (220, 30, 30), (30, 30, 220)


class ByColour:
    """Segments the commonest colour of its prompt, unless it is blind."""

    side, blind = 64, False

    def encode(self, image):
        return image.astype(np.float32)

    def prompt(self, image, mask, points, centre):
        return [self._segment(image, np.median(image[mask], 0))]

    def remember(self, image, prediction, prompted):
        return prediction.pointer

    def follow(self, image, prompts, recent):
        return self._segment(image, prompts[0])

    def pack(self, colour):
        return colour

    unpack = pack

    def _segment(self, image, colour):
        mask = (np.abs(image - colour).max(2) < 60) & (not self.blind)
        logits = torch.from_numpy(20 * mask - 10.0)
        return sam2.Prediction(logits, torch.ones(()), logits.max(), colour)


@pytest.fixture
def tracking(monkeypatch):
    monkeypatch.setattr(step, "load_sam2", lambda *_: ByColour())
    monkeypatch.setattr(crops, "FLOW_SIDE", ByColour.side)
    return step.Sam2Tracking(merge_config())


def clip(*paths):
    frames, truth = scenes.film(
        scenes.plain(128), paths, [*map(scenes.plain, (RED, BLUE))], (20, 13)
    )
    wide = np.stack([cv2.dilate(ids, np.ones((7, 7))) > 0 for ids in truth])
    return frames, truth, wide


def line(start, end, frames=36):
    return np.linspace(start, end, frames)


def plain(tree):
    """Copy a state as a file would give it back."""
    if isinstance(tree, dict):
        return {key: plain(value) for key, value in tree.items()}
    if isinstance(tree, list | tuple):
        return [*map(plain, tree)]
    assert type(tree) in (int, str, np.ndarray)
    return copy.copy(tree)


def alike(*paths):
    """Film objects of one colour."""
    textures = [scenes.plain(RED)] * len(paths)
    frames, truth = scenes.film(scenes.plain(128), paths, textures, (20, 13))
    return frames, truth, truth > 0


def ids_of(result, truth):
    return [set(np.unique(result.ids[truth == n])) - {0} for n in range(1, truth.max() + 1)]


def tracked(tracking, frames, masks, length=None, resume=False, fixed=True):
    results = []
    for start in range(0, len(frames), length := length or len(frames)):
        some, given = frames[start : start + length], masks[start : start + length]
        flows = np.zeros((len(some) - 1, 2, 36, 64), np.float32)
        soft = np.stack([cv2.resize(mask.astype(np.float32), (64, 36)) for mask in given])
        results += tracking.track(
            Window(some, soft, flows, flows, start=start), given, fixed, SERIAL
        )
        if resume:
            state = plain(tracking.state())
            tracking.tracks, tracking.started = [], 0
            tracking.restore(state)
    return SimpleNamespace(
        foreground=np.stack([one.foreground for one in results]),
        ids=np.stack([one.identities for one in results]),
        fell_back=[one.fell_back for one in results],
    )


@pytest.mark.long
@pytest.mark.parametrize("length", [None, 12])
def test_objects_that_cross_keep_their_ids_and_get_tight_masks(tracking, length):
    frames, truth, wide = clip(line((70, 80), (250, 90)), line((250, 100), (70, 85)))
    result = tracked(tracking, frames, wide, length)
    assert jaccard(wide, truth > 0) < 0.75 < 0.9 < jaccard(result.foreground, truth > 0)
    assert result.ids.max() == 2 and scenes.id_switches(result.ids, truth) == 0
    assert not any(result.fell_back)


@pytest.mark.long
def test_an_object_is_kept_while_it_rests_without_a_motion_mask(tracking):
    frames, truth, wide = clip(np.minimum(line((70, 90), (250, 90)), 130))
    wide[12:] = False
    assert min(map(jaccard, tracked(tracking, frames, wide, 12).ids == 1, truth > 0)) > 0.85


@pytest.mark.long
def test_an_object_that_enters_in_a_later_window_is_picked_up(tracking):
    frames, truth, wide = clip(line((60, 50), (120, 50)), line((440, 130), (200, 130)))
    assert not (truth[:12] == 2).any()
    assert jaccard(tracked(tracking, frames, wide, 12).ids[24:] == 2, truth[24:] == 2) > 0.85


@pytest.mark.long
def test_an_object_is_recognised_after_a_long_occlusion(tracking):
    frames, truth, wide = clip(line((40, 90), (280, 90), 48))
    frames[12:36], truth[12:36], wide[12:36] = 128, 0, False
    result = tracked(tracking, frames, wide, 12)
    assert jaccard(result.ids == 1, truth > 0) > 0.85 and not result.foreground[15:36].any()


@pytest.mark.long
@pytest.mark.parametrize("first", [0, 12])
def test_a_lost_object_falls_back_to_its_motion_mask_and_says_so(tracking, first):
    frames, _, wide = clip(line((70, 90), (130, 90), 24))
    tracked(tracking, frames[:12], wide[:12])
    tracking.sam.blind, flows = True, np.zeros((11, 2, 36, 64), np.float32)
    window = Window(frames[12:], np.zeros((12, 36, 64), np.float32), flows, flows, start=first)
    results = [*tracking.track(window, wide[12:], True, SERIAL)]
    np.testing.assert_array_equal([one.foreground for one in results], wide[12:])
    assert all(one.fell_back for one in results)


@pytest.mark.long
@pytest.mark.parametrize("length", [None, 12])
@pytest.mark.parametrize(
    "second",
    [
        line((-260, 90), (160, 90)),  # enters on the other side as the first leaves
        line((-340, 90), (150, 90)),  # a moment later
        line((640, 90), (150, 90)),  # enters where the first has left
    ],
)
def test_a_similar_newcomer_does_not_get_the_id_of_an_object_that_has_left(
    tracking, second, length
):
    frames, truth, masks = alike(line((150, 90), (570, 90)), second)
    first, second = ids_of(tracked(tracking, frames, masks, length), truth)
    assert first and second and not first & second


@pytest.mark.long
@pytest.mark.parametrize("length", [None, 12])
def test_the_next_object_on_a_conveyor_is_not_the_one_that_went_out_of_sight(tracking, length):
    path = line((50, 90), (270, 90), 18)
    frames, truth, masks = alike(np.concatenate([path, path[-1:].repeat(12, 0), path]))
    frames[18:30], truth[18:30], masks[18:30] = 128, 0, False
    truth[30:] *= 2
    first, second = ids_of(tracked(tracking, frames, masks, length), truth)
    assert first and second and not first & second


@pytest.mark.long
@pytest.mark.parametrize("fixed", [True, False])
def test_a_brief_object_stays_foreground_beside_a_tracked_one(tracking, fixed):
    frames, truth, wide = clip(line((70, 40), (130, 40), 18), line((-300, 140), (650, 140), 18))
    assert 3 < (truth == 2).any((1, 2)).sum() < 8
    result = tracked(tracking, frames, wide, fixed=fixed)
    assert result.foreground[truth == 2].mean() > 0.95 and not result.ids[truth == 2].any()
    assert jaccard(result.foreground[:, :90], truth[:, :90] > 0) > 0.9


@pytest.mark.long
def test_track_numbers_go_beyond_255(tracking):
    frames, truth, wide = clip(line((60, 50), (120, 50)), line((440, 130), (200, 130)))
    tracking.restore({"started": 300, "tracks": []})
    flows = np.zeros((35, 2, 36, 64), np.float32)
    window = Window(frames, np.zeros((36, 36, 64), np.float32), flows, flows, start=1)
    *_, last = tracking.track(window, wide, True, SERIAL)
    assert [np.median(last.identities[truth[-1] == n]) for n in (1, 2)] == [301, 302]


@pytest.mark.long
def test_a_restored_state_gives_the_results_of_an_unbroken_run(tracking):
    frames, _, wide = clip(line((40, 60), (280, 60), 48), line((440, 130), (60, 130), 48))
    frames[12:36, :90], wide[12:36, :90] = 128, False
    unbroken, resumed = (tracked(tracking, frames, wide, 12, resume) for resume in (False, True))
    np.testing.assert_array_equal(unbroken.ids, resumed.ids)
    assert unbroken.ids.max() == 2


@pytest.mark.long
@pytest.mark.parametrize("stride", [1, 3])
def test_patience_is_counted_in_frames(tracking, stride):
    tracking.stride = stride
    frames, _, wide = clip(line((100, 90), (124, 90), 25))
    frames[19:], wide[19:] = 128, False
    tracked(tracking, frames, wide)
    assert [track.missed for track in tracking.tracks] == [6]


def test_the_device_does_not_change_the_method(monkeypatch):
    asked = []
    monkeypatch.setattr(step, "load_sam2", lambda weights, side, device: asked.append(side))
    for name in ("cpu", "cuda"):
        monkeypatch.setattr(step, "device", lambda name=name: torch.device(name))
        asked.append(step.Sam2Tracking(merge_config()).stride)
    assert asked == [448, 3, 448, 3]


@pytest.mark.long
def test_what_is_remembered_does_not_grow_with_the_clip(tracking, monkeypatch):
    monkeypatch.setattr(prompts, "PROMPT_FRAMES", 3)
    frames, _, wide = clip(line((70, 90), (250, 90)))
    tracked(tracking, frames, wide, 12)
    assert [(len(one.prompts), len(one.recent)) for one in tracking.tracks] == [(2, 2)]


@pytest.mark.parametrize(
    ("tracked_columns", "kept_columns"),
    [(16, 16), (28, 28), (0, 28)],
    ids=["smoke", "trailer", "at rest"],
)
def test_tracks_decide_whether_a_part_of_a_prompt_stays(tracked_columns, kept_columns):
    def left_of(column):
        return np.tile(np.arange(32) < column, (32, 1))

    proposed = [
        sam2.Prediction(torch.tensor(20.0 * left_of(x) - 10), torch.ones(()), None, None)
        for x in (28, 16, 4)
    ]
    prompt, moving = left_of(28), left_of(tracked_columns)
    found = candidates.combine(proposed, prompt, moving).logits > 0
    np.testing.assert_array_equal(found, left_of(kept_columns))
    assert candidates.central_point(prompt, left_of(8))[0, 0] == 7


def test_tracked_and_other_foreground_get_separate_ids():
    linker, ids = ObjectLinker(prompts.CANDIDATES), np.zeros((40, 60), np.uint8)
    ids[5:15, 5:15], ids[5:15, 15:25], ids[25:35, 5:15] = 7, 3, 1
    for _ in range(8):
        linker.add(ids > 0, NO_POINTS, tracked=ids * (ids > 1), fixed_camera=True)
    assert all(len({*zip(ids.flat, one.flat, strict=True)}) == 4 for one in linker.objects())
    assert linker.objects()[0].max() == 3


def test_a_missing_package_is_named_before_any_download(monkeypatch, nowhere):
    monkeypatch.setitem(sys.modules, "transformers", None)
    with pytest.raises(ValueError, match="pip install 'transformers"):
        lrtl.segment(scenes.walker(frames=2)[0], "sam2", mirror=nowhere)


@pytest.mark.long
def test_every_operation_stays_on_the_device_at_full_size():
    pytest.importorskip("transformers")
    with torch.device("meta"):
        model = sam2.build_model(1024)
    sam, side = sam2.Sam2(model, "float32"), 1024
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sam2, "autocast", lambda *_: torch.no_grad())  # meta has no autocast
        features = sam.encode(np.zeros((side, side, 3), np.uint8))
        mask = np.ones((side, side), bool)
        proposed = sam.prompt(features, mask, np.zeros((3, 2)), np.zeros((1, 2)))
        prediction = candidates.combine(proposed, mask, mask)
        memory = sam.remember(features, prediction, True)
        logits = sam.follow(features, [memory], [memory]).logits
    assert logits.is_meta and logits.shape == (side // 4, side // 4)


@pytest.fixture(scope="module")
def pretrained(tmp_path_factory):
    pytest.importorskip("transformers")
    return fetch_or_skip(tmp_path_factory.mktemp("weights") / sam2.WEIGHTS)


@pytest.mark.long
def test_following_agrees_with_the_session_of_transformers(pretrained):
    from transformers import Sam2VideoInferenceSession

    sam = sam2.Sam2(sam2.load_sam2(pretrained, 128, torch.device("cpu")).model, "float32")
    frames, truth = scenes.crossing(0, frames=12, axes=(40, 30))
    images = [cv2.resize(frame, (128, 128)) for frame in frames[:3]] * 6  # 16 or more
    video = torch.from_numpy((np.stack(images) - sam2.MEAN) / sam2.DEVIATION).permute(0, 3, 1, 2)
    session = Sam2VideoInferenceSession(video, 128, 128, dtype=torch.float32)
    mask = torch.from_numpy(cv2.resize(truth[0], (128, 128)) == 1).float()[None, None]
    session.add_mask_inputs(session.obj_id_to_idx(1), 0, mask)
    session.obj_with_new_inputs = [1]
    expected = [sam.model(session, t).pred_masks[0, 0] for t in range(3)]
    first = session.output_dict_per_obj[0]["cond_frame_outputs"][0]
    parts = first["maskmem_features"].float(), first["maskmem_pos_enc"]
    prompt, recent = sam2.Memory(*parts, first["object_pointer"].flatten()), []
    for image, logits in zip(images[1:3], expected[1:], strict=True):
        prediction = sam.follow(features := sam.encode(image), [prompt], recent)
        recent.insert(0, sam.remember(features, prediction, False))
        assert (logits > 0).any()
        torch.testing.assert_close(prediction.logits, logits, atol=0.05, rtol=0.01)  # it rounds


@pytest.mark.long
def test_the_pretrained_model_tightens_masks_and_separates_touching_objects(pretrained):
    frames, truth = scenes.crossing(0, frames=28)
    frames, truth = frames[:16], truth[:16]
    wide = np.stack([cv2.dilate(ids, np.ones((7, 7))) > 0 for ids in truth])
    config = merge_config(tracking_weights=pretrained, tracking_side=224)
    result = tracked(step.Sam2Tracking(config), frames, wide)
    assert jaccard(wide, truth > 0) < 0.75 < 0.85 < jaccard(result.foreground, truth > 0)
    assert result.ids.max() == 2 and scenes.id_switches(result.ids, truth) == 0


@pytest.mark.long
@pytest.mark.parametrize("precision", ["float32", "bfloat16"])
def test_the_pretrained_model_resumes_bit_for_bit(pretrained, precision):
    frames, truth = (part[:8] for part in scenes.crossing(0, frames=28))
    tracking = step.Sam2Tracking(merge_config(tracking_weights=pretrained, tracking_side=64))
    tracking.sam.precision, logits = precision, []
    for resume in (False, True):
        tracked(tracking, frames, truth > 0, 4, resume)
        logits.append([track.last.logits for track in tracking.tracks])
    assert logits[0]
    np.testing.assert_array_equal(*logits)
