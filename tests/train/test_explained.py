"""The warning about masks that do not separate what moves."""

import numpy as np
import pytest
import torch

from lrtl.train.explained import SIZE, explained_flow, judge_network
from lrtl.train.loop import fit
from lrtl.train.task import TrainingTask
from tests.small import TRAINING
from tests.train.helpers import warn_below_the_table

Y, X = np.mgrid[: SIZE[0], : SIZE[1]] / 60
OBJECT = (X - 0.7) ** 2 + (Y - 0.5) ** 2 < 0.04
FLOW = np.float32([[5 * X + 6 * OBJECT, Y**2]])


def masks_of(first):
    return torch.tensor(np.float32([[first, (1 - first) / 2, (1 - first) / 2]]))


def test_the_fraction_is_that_of_plain_least_squares():
    basis = np.stack([X**0, X, Y, X * X, X * Y, Y * Y], -1)

    def residual(side):
        return np.linalg.lstsq(basis[side], FLOW[0][:, side].T.astype(float))[1].sum()

    left = X < 0.7
    expected = 1 - (residual(left) + residual(~left)) / residual(X >= 0)
    found = explained_flow(masks_of(0.9 * left + 0.05), torch.tensor(FLOW))
    assert found == pytest.approx(expected, abs=1e-4)


def test_frames_without_motion_do_not_count():
    noise = 0.01 * torch.randn(5, 2, *SIZE, generator=torch.Generator().manual_seed(0))
    flows = torch.cat([torch.tensor(FLOW), noise, 0 * noise])
    assert explained_flow(masks_of(1.0 * OBJECT).expand(11, -1, -1, -1), flows) > 0.9


@pytest.mark.parametrize(
    ("first", "fails"),
    [
        (0.2 + 0.5 * OBJECT, False),
        (0.45 + 0.1 * OBJECT, True),
        (0.55 + 0.4 * OBJECT, True),
        (0.05 + 0.9 * (Y > 0.8), True),
    ],
    ids=["soft object", "faint object", "object above a high level", "band"],
)
def test_the_log_and_the_workflow_name_a_failed_run(tmp_path, capsys, first, fails):
    batch = {"frames": masks_of(first).log().numpy(), "flow": FLOW}
    model, run = torch.nn.PReLU(init=1.0), tmp_path / "seed0"  # its input is its logits

    def objective(forward, batch, _step):
        return {"loss": 0 * forward(batch["frames"]).sum()}

    task = TrainingTask(
        lambda *_: batch, objective, judge=lambda trained, _: judge_network(trained, [batch])
    )
    fit(model, task, TRAINING, 0, "a: 1\n", run)
    warn_below_the_table(run)
    for text in capsys.readouterr():
        assert (f"{run} may have failed: its masks explain only" in text) == fails
