"""`lrtl segment` and the workflow find an arena, and give it the same masks."""

import json
import subprocess
import sys
from dataclasses import replace

import numpy as np
import pytest

import lrtl
from lrtl.clips import training_free
from lrtl.commands.segment import segment_clips
from lrtl.files.images import read_mask
from lrtl.inference import streaming
from lrtl.postprocess.step import Step
from lrtl.postprocess.window import SERIAL, Mask
from lrtl.settings.steps import STEPS, Entry
from tests.datasets.videos import write_video
from tests.fixed_camera.arena.helpers import PAIR, SIZE, Animal, blob_counts, film, worst_iou
from tests.postprocess.helpers import no_motion, subtraction

STILL = Animal((40, 100), radius=0, turn=0)


@pytest.mark.parametrize("length", [None, 20])
def test_the_workflow_gives_the_masks_of_a_clip(length):
    frames, truth = film()
    whole, step = no_motion(frames), subtraction(arenas=True)
    whole = step.survey(whole) if length else whole
    masks = []
    for first in range(0, len(frames), length or len(frames)):
        window = whole.crop(first, min(first + (length or len(frames)), len(frames)))
        masks += step(replace(window, masks=map(Mask, window.foreground)), SERIAL).masks
    result = lrtl.segment(frames, cores=1)
    assert all(mask.interval.arena for mask in masks)
    np.testing.assert_array_equal([mask.soft > 0.5 for mask in masks], np.asarray(result.masks))
    assert worst_iou(np.asarray(result.masks), truth) > 0.7
    assert np.asarray(result.objects).max() == 2


@pytest.mark.parametrize(("count", "found"), [(0, 2), (3, 3)])
def test_the_workflow_finds_the_still_animal_of_a_count(count, found):
    window = no_motion(film([*PAIR, STILL])[0])
    window = replace(window, masks=map(Mask, window.foreground))
    masks = subtraction(arenas=True, count=count)(window, SERIAL).masks
    assert blob_counts(mask.soft > 0.5 for mask in masks) == {found}


def test_a_trained_network_keeps_its_masks_in_an_arena():
    window = replace(no_motion(film()[0]), from_flow=False)
    assert not subtraction(arenas=True).survey(window).stretches[0].arena


def test_a_refinement_leaves_only_small_animals_to_contrast():
    step = subtraction(arenas=True, refinement="probe")
    tiny = [one._replace(length=2) for one in PAIR]
    assert step.survey(no_motion(film(tiny)[0])).stretches[0].arena
    assert not step.survey(no_motion(film()[0])).stretches[0].arena


class KeepLeft(Step):
    needs_flow = False

    def __call__(self, window, runner):
        is_left = np.arange(SIZE[1]) < SIZE[1] // 2
        masks = (mask._replace(soft=mask.soft * is_left) for mask in window.masks)
        return replace(window, masks=masks)


def test_a_step_that_a_user_adds_applies_to_an_arena(monkeypatch):
    frames, _ = film()
    whole = np.asarray(lrtl.segment(frames, cores=1).masks)
    monkeypatch.setitem(STEPS, "left", Entry("masks", f"{__name__}:KeepLeft", lambda _: True))
    left = np.asarray(lrtl.segment(frames, cores=1).masks)
    assert whole[..., SIZE[1] // 2 :].any()
    np.testing.assert_array_equal(left, whole & (np.arange(SIZE[1]) < SIZE[1] // 2))


def test_a_stated_count_gives_a_still_animal_an_id():
    frames, _ = film([*PAIR, STILL])
    ids = np.asarray(lrtl.segment(frames, cores=1, count=3).objects)
    assert ids.max() == 3
    assert len({*ids[:, 100, 40]} - {0}) == 1 and ids[:, 100, 40].all()


@pytest.mark.long
@pytest.mark.parametrize(
    "call", ["import lrtl; lrtl.segment('a.mp4')", "from lrtl.__main__ import main; main()"]
)
def test_an_arena_is_named_and_imports_no_torch(call, tmp_path):
    write_video(tmp_path / "a.mp4", film([*PAIR, STILL])[0])
    program = f"import sys; {call}; assert 'torch' not in sys.modules"
    command = [sys.executable, "-c", program, "segment", "a.mp4", "-o", "out"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True)
    if "main" in call:
        said = done.stdout + done.stderr
        assert "2 objects" in said and "contrast" in said and "--count" in said
        scene = json.loads((tmp_path / "out/a_objects/objects.json").read_text())["scene"]
        assert scene["arena"] == scene["fixed_camera"] == [[0, 47]] and scene["lookalikes"] == 1


@pytest.mark.long
def test_an_interrupted_arena_continues_with_the_same_ids(tmp_path, monkeypatch):
    def read_ids(out):
        return [read_mask(path) for path in sorted(out.glob("a_objects/*.png"))]

    def stop(journal):
        commit(journal)
        if journal.path.suffix == ".masks":
            raise KeyboardInterrupt

    write_video(clip := tmp_path / "a.mp4", film(count=70)[0])
    segment_clips([clip], out=tmp_path / "whole", threads=2)
    monkeypatch.setattr(streaming, "MAX_FLOWLESS_WINDOW", 30)
    commit = training_free.Journal.commit
    monkeypatch.setattr(training_free.Journal, "commit", stop)
    for _ in range(3):
        with pytest.raises(KeyboardInterrupt):
            segment_clips([clip], out=tmp_path / "parts", threads=1)
    segment_clips([clip], out=tmp_path / "parts", threads=1)
    assert len(read_ids(tmp_path / "whole")) == 70
    np.testing.assert_array_equal(read_ids(tmp_path / "parts"), read_ids(tmp_path / "whole"))
