"""`lrtl.training_batches` gives the batches that the workflow trains on."""

import pickle
import shlex

import pytest
import torch
import yaml
from torch.utils.data import DataLoader

import lrtl
from tests.conftest import snakemake
from tests.workflow.projects import RUN, lay_out_project

SPY = """
import torch

def save(masks, batch, config):
    torch.save(batch, "last.pt")
    return 0 * masks.sum()
"""


@pytest.mark.long
def test_the_batches_are_those_of_training_once_the_named_command_has_run(tmp_path):
    project = lay_out_project(tmp_path / "my project")
    (project / "spy.py").write_text(SPY)
    config = yaml.safe_load((project / "config.yaml").read_text())
    config["experiments"]["spied"] = {"losses": {"custom_loss": "spy:save", "custom_weight": 1}}
    (project / "config.yaml").write_text(yaml.safe_dump(config))

    with pytest.raises(ValueError, match="run: snakemake") as refusal:
        lrtl.training_batches("mine", project=project)
    words = shlex.split(str(refusal.value).partition("run: snakemake")[2])
    assert snakemake(project, *words, config=["preset=short"]).returncode == 0
    assert not (project / "results/runs").exists()
    batches = lrtl.training_batches("mine", project=project)

    weights = f"{RUN.format('spied')}/weights.safetensors"
    assert snakemake(project, weights, config=["preset=short"]).returncode == 0
    trained, (_, last) = torch.load(project / "last.pt"), batches
    _, loaded = DataLoader(pickle.loads(pickle.dumps(batches)), None, num_workers=1)
    for name in ("frames", "flow", "points", "later_points", "visible"):
        assert torch.equal(last[name], trained[name]) and torch.equal(last[name], loaded[name])
    assert len(lrtl.training_batches("mine", "spied", project=project)) == 2
    with pytest.raises(ValueError, match="not current"):
        lrtl.training_batches(
            "mine", project=project, datasets={"mine": {"flow": {"size": [32, 48]}}}
        )
