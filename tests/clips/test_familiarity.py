"""The choice between fine-tuning the bundled network and training from scratch."""

import os

import pytest

from lrtl.clips import familiarity
from lrtl.clips.qualities import Options
from lrtl.clips.records import Record
from lrtl.datasets.clips import Shot
from lrtl.machine.cores import CHOSEN_DEVICE


@pytest.mark.parametrize(("second", "steps"), [(0.7, 60), (0.1, 300)])
def test_one_unfamiliar_shot_means_training_from_scratch(second, steps, tmp_path, monkeypatch):
    known = {"a.mp4": 0.8, "b.mp4": second}
    monkeypatch.delenv(CHOSEN_DEVICE, raising=False)
    monkeypatch.setattr(familiarity, "find_weights", lambda *_: None)
    monkeypatch.setattr(familiarity, "Probe", lambda _: None)
    monkeypatch.setattr(familiarity, "recognised", lambda shot, *_: known[shot.clip])
    shots = [Shot(clip[0], clip, "", 0, 9, 90, 160, 1.0, 25.0) for clip in known]
    options = familiarity.choose_start(shots, tmp_path, Options("lrtl"))
    assert options.settings["training"]["steps"] == steps
    assert CHOSEN_DEVICE not in os.environ  # the jobs may still use a GPU
    asked = Record(Options("lrtl").flat_settings, Options("lrtl").chosen)
    record = asked.with_outcome(options.flat_settings)
    assert record.settings["training.steps"] == steps and not record.difference(asked)
    assert "pretrained_lrtl" not in record.settings
