"""The workflow follows a user's code wherever it is imported from, and shows its errors."""

import pytest
import yaml
from tensorboard.backend.event_processing.event_accumulator import EventAccumulator

from lrtl.files.tables import read_csv
from tests.conftest import snakemake
from tests.dry_runs import dry_run
from tests.workflow.projects import RUN, lay_out_project

pytestmark = pytest.mark.long

MINE = "import sys\nsys.path.insert(0, 'third_party')\nfrom theirs import loss\n"
THEIRS = "def loss(masks, batch, config, offset):\n    return offset + masks.square().mean()\n"
CURVES = "results/pictures/mine/own/seed0_curves.png"


def test_an_edit_behind_sys_path_retrains_and_its_undoing_restores(tmp_path):
    project = lay_out_project(tmp_path)
    config = yaml.safe_load((project / "config.yaml").read_text())
    losses = config["experiments"]["first"]["losses"] | {"custom_loss": "mine:loss"}
    losses |= {"custom_weight": 1, "custom_reads_tracks": False, "loss_options": {"offset": 10}}
    config["experiments"] = {"own": {"losses": losses}}
    (project / "config.yaml").write_text(yaml.safe_dump(config))
    (project / "mine.py").write_text(MINE)
    (project / "third_party").mkdir()

    def train(code):
        (project / "third_party/theirs.py").write_text(code)
        done = snakemake(project, CURVES, config=["preset=short"])
        return done.returncode, done.stdout + done.stderr

    def shown():
        events = EventAccumulator(str(project / "logs/tensorboard/mine/own/seed0")).Reload()
        stored = read_csv(project / RUN.format("own") / "metrics.csv")["custom"].tolist()
        assert [one.value for one in events.Scalars("train/custom")] == pytest.approx(stored)
        return int(stored[0])

    status, said = train(THEIRS)
    assert status == 0 and shown() == 10 and "rule tracks:" not in said, said
    assert "rule train:" not in train(f"# A comment\n{THEIRS}")[1]
    assert "theirs.py was edited" in train(THEIRS.replace("offset +", "100 + offset +"))[1]
    assert shown() == 110
    assert "rule train:" not in train(THEIRS)[1] and shown() == 10

    config["experiments"]["more"] = {"losses": losses | {"loss_options": {"offset": 20}}}
    (project / "config.yaml").write_text(yaml.safe_dump(config))
    assert dry_run(project, CURVES, CURVES.replace("own", "more")).jobs["train"] == 1
    status, said = train(THEIRS.replace("return", "a, b = masks.shape; return"))
    assert status != 0 and 'theirs.py", line 2' in said
