"""The logs of a run, as TensorBoard's own reader and a user find them."""

from dataclasses import replace

import pandas as pd
import pytest
from tensorboard.backend.event_processing.event_file_loader import LegacyEventFileLoader

from lrtl.commands.show import show
from lrtl.train import loop
from lrtl.train.segmenter import train
from lrtl.train.watching import Watcher
from tests.small import LOSSES, NETWORK, SAMPLES, TRAINING
from tests.train.helpers import count_steps, kill

RUN = "results/runs/demo/lrtl/seed0"


def logged(project, tag):
    files = (project / "logs/tensorboard/demo/lrtl/seed0").iterdir()
    events = [event for file in files for event in LegacyEventFileLoader(str(file)).Load()]
    return [(e.step, v.simple_value) for e in events for v in e.summary.value if v.tag == tag]


@pytest.mark.long
def test_logs_grow_during_a_run_and_repeat_no_step_after_a_kill(motions, tmp_path, monkeypatch):
    def look_and_kill():
        assert len(pd.read_csv(growing)) == len(logged(tmp_path, "train/loss")) == 7
        assert show(tmp_path / RUN, tmp_path / "curves.png").exists() and not metrics.exists()
        kill()

    training = replace(TRAINING, steps=10, checkpoint_every=4)
    growing, metrics = tmp_path / f"{RUN}.metrics.csv", tmp_path / RUN / "metrics.csv"
    monkeypatch.setattr(loop, "READ_EVERY", 1)
    count_steps(monkeypatch, look_and_kill)
    with pytest.raises(KeyboardInterrupt):
        train(motions, SAMPLES, NETWORK, LOSSES, training, 0, tmp_path / RUN)
    train(motions, SAMPLES, NETWORK, LOSSES, training, 0, tmp_path / RUN)
    steps, values = zip(*logged(tmp_path, "train/loss"), strict=True)
    assert [*steps] == [step for step, _ in logged(tmp_path, "masks")] == [*range(10)]
    assert values == pytest.approx(pd.read_csv(metrics)["loss"].tolist())
    assert not growing.exists()


def test_a_finished_run_keeps_its_metrics_until_it_is_replaced(tmp_path):
    (run := tmp_path / "seed0").mkdir()
    (run / "metrics.csv").write_text("finished")
    Watcher(run, 5, {}).update([{"step": 0, "loss": 1.0}])
    assert (run / "metrics.csv").read_text() == "finished"


@pytest.mark.long
def test_logs_that_cannot_be_written_only_warn(tmp_path, capsys):
    (tmp_path / "logs").touch()
    watcher = Watcher(tmp_path / RUN, 5, {})
    watcher.update([{"step": 0, "loss": 1.0}])
    watcher.close()
    assert "without logs" in capsys.readouterr().err
