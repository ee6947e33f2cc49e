"""The network for fixed cameras, from its footage to the masks of the step that applies it."""

from dataclasses import replace
from threading import Event

import numpy as np
import pytest

from lrtl.evaluate.metrics import jaccard
from lrtl.files.journal import decode, encode
from lrtl.files.runs import CONFIG, FIXED_CAMERA
from lrtl.fixed_camera.network.masks import _moving
from lrtl.fixed_camera.stretches import find_stretches
from lrtl.models.fixed_camera_net import load_fixed_camera_net
from lrtl.postprocess.doubts import doubts_of_network
from lrtl.postprocess.steps import Steps
from lrtl.postprocess.window import SERIAL, WORKING_AREA, Mask, Window
from lrtl.train.fixed_camera import train_fixed_camera
from lrtl.train.fixed_camera_examples import MIN_AREA, Part, choose_by_scene, collect_examples
from lrtl.train.runs import save_weights
from tests.conftest import merge_config
from tests.postprocess.helpers import no_motion
from tests.recordings import CAR, GREEN, RED, lit, record, turned, yard
from tests.train.helpers import blind, footage, traffic, with_corrections

STEPS = 200


def trained(folder, one):
    save_weights(folder / FIXED_CAMERA, train_fixed_camera([one], blind, STEPS, 0, Event()))
    return folder / FIXED_CAMERA


def applied(weights, frames, decoded, length=None, resumes=False, field=None):
    """Pass windows through the step, given the decoder's masks."""
    config, length = (
        merge_config(fixed_camera="detect", fixed_camera_weights=weights),
        length or len(frames),
    )
    whole = Window(frames, np.float32(decoded), [], [], numbers=range(len(frames)))
    stretches = [one._replace(method="network") for one in find_stretches(frames)]
    whole, step, found = replace(whole, stretches=stretches), None, []
    for t in range(0, len(frames), length):
        if resumes or not step:
            state = step and decode(encode(step.state()))
            step = Steps(config, no_motion)["background"]
            step.restore(state or step.state())
        masks = map(Mask, decoded[t : t + length].astype(np.float32))
        found += step(replace(whole.crop(t, t + length), masks=masks), SERIAL).masks
    return np.stack([getattr(one, field) if field else one.soft > 0.5 for one in found])


@pytest.fixture(scope="module")
def weights(tmp_path_factory):
    """The network of a teacher that misses the green car in every fourth frame."""
    (frames, truth), folder = traffic(), tmp_path_factory.mktemp("fixed")
    truth[::4] *= truth[::4] == 1
    return trained(folder, footage(folder, frames, truth > 0))


@pytest.mark.long
@pytest.mark.parametrize("gain", [1, 0.5])
def test_it_corrects_its_teacher_and_finds_a_car_of_another_colour(weights, gain):
    frames, truth = record(
        20, lambda t: [(40 + 12 * t, 100, CAR, GREEN), (30 + 9 * t, 150, CAR, (40, 60, 230))]
    )
    masks = applied(weights, lit(frames, [gain] * 20), 0 * truth)
    assert min(map(jaccard, masks, truth > 0)) > 0.8


@pytest.mark.long
@pytest.mark.parametrize("is_other", [False, True])
def test_only_another_scene_is_doubted(weights, is_other):
    frames, truth = record(6, lambda t: [(40 + 20 * t, 110, CAR, RED)], yard(seed=int(is_other)))
    frames = lit(frames[:, 4:, 8:], [0.6] * 6)
    found = applied(weights, frames, 0 * truth[:, 4:, 8:], field="new_scene")
    assert found.tolist() == [is_other] * 6
    scene = {"fixed_camera": [[0, 5]]} | ({"new_scene": [[0, 5]]} if found.all() else {})
    assert len(doubts_of_network(scene, [0.01])) == is_other


@pytest.mark.long
def test_a_car_that_never_moves_is_kept_out_of_the_empty_scene(weights):
    frames, truth = record(12, lambda t: [(150, 110, CAR, RED)])
    assert jaccard(applied(weights, frames, truth > 0), truth > 0) > 0.8
    assert not applied(weights, frames, 0 * truth).any()


@pytest.mark.long
def test_a_car_that_stops_stays_through_updates_and_interruptions(weights, monkeypatch):
    monkeypatch.setattr("lrtl.fixed_camera.network.masks.UPDATE_FRAMES", 12)
    frames, truth = record(60, lambda t: [(40 + 10 * min(t, 14), 130, CAR, RED)])
    frames = lit(frames, np.linspace(1, 0.9, 60))
    masks = applied(weights, frames, truth > 0, 12)
    assert min(map(jaccard, masks, truth > 0)) > 0.8
    assert np.array_equal(masks, applied(weights, frames, truth > 0, 12, resumes=True))


@pytest.mark.full_training
def test_corrections_outrank_the_teacher_on_its_other_frames(tmp_path):
    frames, truth = traffic()
    one, masks = footage(tmp_path, frames, truth == 1), {t: truth[t] for t in (4, 18)}
    weights = trained(tmp_path, with_corrections(one, tmp_path, frames, masks))
    assert jaccard(applied(weights, frames, 0 * truth), truth > 0) > 0.8


@pytest.mark.long
@pytest.mark.parametrize("change", ["grey", "shifted", "larger"])
def test_a_correction_brings_its_own_empty_scene(tmp_path, change):
    frames, truth = traffic()
    one = footage(tmp_path, frames, truth > 0)
    if change == "grey":
        frames = frames.mean(3, keepdims=True).repeat(3, 3).astype(np.uint8)
    elif change == "shifted":
        frames, truth = np.roll(frames, 30, 2), np.roll(truth, 30, 2)
    else:
        frames, truth = (x.repeat(3, 1).repeat(3, 2)[:, :-7] for x in (frames, truth))
    found = collect_examples([with_corrections(one, tmp_path, frames, {6: truth[6]})], blind)
    image = found.corrected[-1].image.astype(int)
    changed = np.abs(image[..., :3] - image[..., 3:6]).max(2) > 12
    assert found.corrections == 1 and jaccard(changed, image[..., 7] > 128) > 0.5


@pytest.mark.long
@pytest.mark.parametrize(("camera", "used"), [("shakes", 1), ("pans", 0)])
def test_a_correction_in_a_slow_pan_has_no_empty_scene(tmp_path, camera, used):
    frames, truth = traffic()
    one = footage(tmp_path, frames, truth > 0)
    lefts = [t if camera == "pans" else 2 * (t % 2) for t in range(len(frames))]
    frames, truth = (
        np.stack([x[t, ::-1, left : left + 280] for t, left in enumerate(lefts)])
        for x in (frames, truth)
    )
    found = collect_examples([with_corrections(one, tmp_path, frames, {12: truth[12]})], blind)
    assert found.corrections == used


@pytest.mark.long
def test_every_scene_is_among_the_chosen_stretches(tmp_path):
    parts = []
    for seed in (0, 1):
        frames, truth = record(3, lambda t: [(40, 110, CAR, RED)], yard(seed=seed))
        (tmp_path / str(seed)).mkdir()
        parts.append(Part(footage(tmp_path / str(seed), frames, truth), range(3), []))
    for place in (1, 22):
        chosen = choose_by_scene([parts[n == place] for n in range(40)])
        assert len(chosen) == 16 and sum(one is parts[1] for one in chosen) == 1


@pytest.mark.long
@pytest.mark.parametrize("speed", [0, 4])
def test_only_a_change_that_moves_can_be_missed(speed):
    frames = record(13, lambda t: [(100 + speed * t, 110, CAR, RED)])[0]
    seen = np.dstack([frames[6], yard(), np.full(frames.shape[1:3], 15, np.uint8)])
    assert _moving(seen.astype(np.uint8), frames[::12]).any() == bool(speed)


@pytest.mark.long
@pytest.mark.parametrize(("size", "area"), [((40, 25), MIN_AREA), ((5, 4), WORKING_AREA)])
def test_small_objects_get_more_pixels(tmp_path, size, area):
    frames, truth = traffic(10, size)
    assert collect_examples([footage(tmp_path, frames, truth == 1)], blind).area == area


@pytest.mark.long
@pytest.mark.parametrize("fault", ["no vote", "spectators"])
def test_the_decoder_overrules_a_poor_teacher(tmp_path, fault):
    frames, truth = traffic(10)
    one = footage(tmp_path, frames, truth == 1 if fault == "no vote" else truth > 0)
    one = one._replace(vote=float(fault != "no vote"), decoded={"002": truth[2] == 2})
    taught = collect_examples([one], blind).taught
    colours = np.concatenate([x.image[..., :3][x.image[..., 7] > 128] for x in taught])
    assert np.mean(colours.argmax(1) == 1) > 0.95


@pytest.mark.long
@pytest.mark.parametrize("has", ["a moving camera", "no object"])
def test_other_footage_gets_no_network(tmp_path, has):
    frames, truth = record(12, lambda t: [(150, 110, CAR, RED)], yard(480))
    if has == "a moving camera":
        frames, truth = (turned(one, 0, 12, 10) for one in (frames, truth))
    masks = (truth > 0) & (has != "no object")
    assert load_fixed_camera_net(trained(tmp_path, footage(tmp_path, frames, masks))) is None


def test_a_copy_of_a_run_that_lacks_the_network_is_refused(tmp_path):
    assert load_fixed_camera_net(tmp_path / FIXED_CAMERA) is None
    (tmp_path / CONFIG).write_text("self_training: {fixed_camera_steps: 900}")
    with pytest.raises(ValueError, match=rf"{FIXED_CAMERA} is missing"):
        load_fixed_camera_net(tmp_path / FIXED_CAMERA)
