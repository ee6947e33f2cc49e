"""RAFT with a warm start: its accuracy, its start, and that pairs do not depend on each other."""

import numpy as np
import pytest
import torch

from lrtl.datasets.demo import scene
from lrtl.files.images import resize_frame
from lrtl.inference.threads import ONE_THREAD
from lrtl.motion.estimators.correlation import BandCorrelations, Correlations
from lrtl.motion.estimators.raft import Raft, RaftFlow
from lrtl.motion.estimators.warm import WarmFlow, or_zero
from lrtl.motion.flow import estimate_flow
from lrtl.motion.neighbours import smaller_flow
from lrtl.settings.stages import FlowConfig
from tests.conftest import assert_same_bytes

SIZE = (120, 212)


@pytest.fixture
def idle_weights(tmp_path):
    """Random weights of a RAFT-small whose updates leave the flow as it is."""
    torch.manual_seed(0)
    model = Raft(small=True)
    for parameter in model.update_block.flow_head.conv2.parameters():
        torch.nn.init.zeros_(parameter)
    torch.save(model.state_dict(), tmp_path / "raft.pth")
    return tmp_path / "raft.pth"


def errors(estimator, name, gap=1):
    video = scene(name)
    first, second = (estimator.encode(resize_frame(video.frame(t), SIZE)) for t in (4, 4 + gap))
    exact = smaller_flow(video.flow(4, gap).astype(np.float32), SIZE)
    return np.hypot(*(estimator.flow([first], [second])[0] - exact)), np.hypot(*exact)


@pytest.mark.parametrize("name", ["comet", "duet"])
def test_it_is_as_near_to_the_ground_truth_as_five_updates_from_zero(name, mirror):
    config = FlowConfig("raft_warm", SIZE, (1,), 5, "float32", mirror / "raft-small.pth")
    warm, cold = (errors(kind(config), name)[0].mean() for kind in (WarmFlow, RaftFlow))
    assert warm <= cold


def test_the_start_alone_finds_the_coarse_motion(idle_weights):
    config = FlowConfig("raft_warm", SIZE, (6,), 1, "float32", idle_weights)
    error, length = map(np.median, errors(WarmFlow(config), "comet", gap=6))
    assert length > 2 and error < 0.2 * length


def test_an_object_that_the_camera_follows_starts_at_zero():
    first = torch.randn(1, 32, 12, 16, generator=torch.Generator().manual_seed(0))
    second = first.roll(2, 3)
    second[..., 3:9, 4:10] = first[..., 3:9, 4:10]
    pan = torch.tensor([2.0, 0.0]).view(1, 2, 1, 1).expand(1, 2, 12, 16)
    start = or_zero(pan, first, second)
    assert not start[..., 4:8, 5:9].any()
    assert torch.equal(start[..., :2, :12], pan[..., :2, :12])


@pytest.mark.long
def test_flow_is_the_same_when_it_is_resumed_on_other_cores(short, tmp_path):
    torch.manual_seed(0)
    torch.save(Raft(small=True).state_dict(), tmp_path / "raft.pth")
    config = FlowConfig("raft_warm", (57, 70), (-1, 2), 4, "float32", tmp_path / "raft.pth")
    with ONE_THREAD:  # as with `--threads 1`
        estimate_flow(short.folder, tmp_path / "whole.zarr", config)
    before = torch.get_num_threads()
    estimate_flow(short.folder, tmp_path / "resumed.zarr", config, "2/3", threads=3)
    estimate_flow(short.folder, tmp_path / "resumed.zarr", config, threads=2)
    assert torch.get_num_threads() == before
    assert_same_bytes(tmp_path / "whole.zarr", tmp_path / "resumed.zarr")


@pytest.mark.parametrize("size", [(8, 9), (27, 12)])
def test_bands_give_the_same_correlations_as_all_pairs(size):
    """The flow changes a little, then leaves the bands, and at last the frame."""
    torch.manual_seed(0)
    first, second = torch.randn(2, 2, 16, *size)
    everywhere, in_bands = Correlations(first, second, 3, 2**30), BandCorrelations(first, second, 3)
    for shift in (0.3, 0.9, -0.7, 5.5, -40, 40):
        flow = shift + 0.2 * torch.randn(2, 2, *size) - torch.tensor([shift, 0]).view(2, 1, 1)
        found, expected = in_bands.around(flow), everywhere.around(flow)
        torch.testing.assert_close(found, expected, atol=1e-4, rtol=0)
