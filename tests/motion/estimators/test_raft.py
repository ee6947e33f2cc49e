"""RAFT on real frames with the published weights, and what it does with odd sizes and files."""

import pickle
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext

import numpy as np
import pytest
import torch
import torch.nn.functional as F

from lrtl.datasets import davis
from lrtl.datasets.layout import Sequence
from lrtl.motion.estimators import correlation, winograd
from lrtl.motion.estimators.correlation import Correlations, pyramid_bytes
from lrtl.motion.estimators.raft import Encoding, Raft, RaftFlow, load_raft
from lrtl.settings.stages import FlowConfig


def frames(mirror, folder, name, *indices):
    """Frames of a DAVIS sequence, each (1, 3, H, W) in 0..255."""
    davis.prepare(name, mirror / "DAVIS-data.zip", folder / name)
    sequence = Sequence.open(folder / name)
    return [torch.from_numpy(sequence.frame(i)).permute(2, 0, 1)[None].float() for i in indices]


def warp(image, flow):
    """Sample an image at every pixel's target, borders replicated."""
    height, width = flow.shape[-2:]
    ys, xs = torch.meshgrid(torch.arange(height), torch.arange(width), indexing="ij")
    points = (torch.stack([xs, ys]) + flow[0]).permute(1, 2, 0)[None]
    points = 2 * points / torch.tensor([width - 1, height - 1]) - 1
    return F.grid_sample(image, points, padding_mode="border", align_corners=True)


@pytest.mark.long
@torch.inference_mode()
@pytest.mark.parametrize(
    ("name", "before", "after"), [("car-roundabout", 0.235, 0.07), ("dog", 0.133, 0.055)]
)
def test_published_weights_explain_real_motion(mirror, tmp_path, name, before, after):
    """Mean absolute difference of intensities in [-1, 1] before and after warping."""
    first, second = frames(mirror, tmp_path, name, 10, 12)
    model = load_raft(True, mirror / "raft-small.pth")
    flow = model.flow(model.encode(first), model.encode(second), first.shape[-2:], 20)
    assert (first - second).abs().mean() / 127.5 == pytest.approx(before, abs=0.005)
    assert (first - warp(second, flow)).abs().mean() / 127.5 < after


@pytest.mark.long
@torch.inference_mode()
def test_parity_with_torchvision(mirror):
    """The same weights in torchvision's raft_small, whose state dict has other names."""
    try:
        from torchvision.models.optical_flow import raft_small
    except (ImportError, OSError, RuntimeError) as error:
        pytest.skip(f"torchvision does not import here: {error}")
    ours, theirs = load_raft(True, mirror / "raft-small.pth"), raft_small().eval()
    # Both list their tensors in the order of construction; shapes pair them up within a block.
    values = list(ours.state_dict().values())
    names = [n for n in theirs.state_dict() if not n.endswith("num_batches_tracked")]
    assert [v.shape for v in values] == [theirs.state_dict()[n].shape for n in names]
    theirs.load_state_dict(dict(zip(names, values, strict=True)))
    generator = torch.Generator().manual_seed(0)
    texture = F.avg_pool2d(255 * torch.rand(1, 3, 136, 176, generator=generator), 5, 1, 2)
    first, second = texture[..., :128, :160], texture[..., 3:131, 5:165]
    expected = theirs(first / 127.5 - 1, second / 127.5 - 1, num_flow_updates=12)[-1]
    flow = ours.flow(ours.encode(first), ours.encode(second), (128, 160), 12)
    torch.testing.assert_close(flow, expected, atol=1e-3, rtol=0)


@torch.inference_mode()
@pytest.mark.parametrize("small", [True, False])
def test_any_size_comes_back_as_it_was(small):
    torch.manual_seed(0)
    model = Raft(small).eval()
    image = 255 * torch.rand(1, 3, 133, 141)
    encoding = model.encode(image)
    assert model.flow(encoding, encoding, (133, 141), 2).shape == (1, 2, 133, 141)


@torch.inference_mode()
@pytest.mark.parametrize("min_pixels", [1, winograd.MIN_PIXELS])
@pytest.mark.parametrize("small", [True, False])
def test_gru_with_its_context_apart_is_the_published_one(small, min_pixels, monkeypatch):
    """Against gates computed from the concatenated state, context and motion (RAFT, Eq. 3-6)."""
    monkeypatch.setattr(winograd, "MIN_PIXELS", min_pixels)
    torch.manual_seed(0)
    gru = Raft(small).update_block.gru
    hidden, context, motion = (torch.randn(2, channels, 7, 9) for channels in gru.splits)
    found = gru(hidden, motion, gru.prepare(context))
    for suffix in gru.passes:
        z, r, q = (gru.get_submodule(f"conv{gate}{suffix}") for gate in "zrq")
        state = torch.cat([hidden, context, motion], 1)
        update, reset = z(state).sigmoid(), r(state).sigmoid()
        candidate = q(torch.cat([reset * hidden, context, motion], 1)).tanh()
        hidden = (1 - update) * hidden + update * candidate
    torch.testing.assert_close(found, hidden, atol=1e-5, rtol=0)


@pytest.mark.long
@torch.inference_mode()
def test_flow_is_the_same_whatever_is_held_or_batched(monkeypatch):
    torch.manual_seed(0)
    model = Raft(True).eval()
    images = 255 * torch.rand(4, 3, 133, 141)
    encodings = model.encode(images)
    first, second = (Encoding(*(x[i] for x in encodings)) for i in (slice(3), slice(1, 4)))
    expected = model.flow(first, second, (133, 141), 3)
    for i in range(3):
        one = (Encoding(*(x[j : j + 1] for x in encodings)) for j in (i, i + 1))
        pair = model.flow(*one, (133, 141), 3)
        torch.testing.assert_close(pair, expected[i : i + 1], atol=1e-3, rtol=0)
    # Blocks of 64 of the 306 source pixels: two held, the others made at every update.
    monkeypatch.setattr(correlation, "BLOCK_BYTES", 64 * 3 * pyramid_bytes(17 * 18))
    some = model.flow(first, second, (133, 141), 3, 2 * correlation.BLOCK_BYTES)
    torch.testing.assert_close(some, expected, atol=1e-3, rtol=0)


@pytest.mark.long
@torch.inference_mode()
@pytest.mark.parametrize("name", ["dog", "car-roundabout"])
def test_half_precision_hardly_moves_real_flow(mirror, tmp_path, name):
    """Means over 128 x 224 px of 0.009 and 0.045 px were measured, where flows are 1 and 7 px."""
    first, second = (
        F.interpolate(frame, (128, 224), mode="area")
        for frame in frames(mirror, tmp_path, name, 10, 12)
    )
    model = load_raft(True, mirror / "raft-small.pth")
    expected = model.flow(model.encode(first), model.encode(second), (128, 224), 12)
    with torch.autocast("cpu", torch.bfloat16):
        flow = model.flow(model.encode(first), model.encode(second), (128, 224), 12)
    error = (flow.float() - expected).norm(dim=1)
    assert error.mean() < 0.08
    assert error.median() < 0.05


@pytest.mark.parametrize("precision", [torch.bfloat16, torch.float16])
def test_correlations_stay_in_float32(precision):
    """As published, whatever the networks run in."""
    first, second = torch.randn(2, 1, 8, 16, 20)
    expected = Correlations(first, second, 3, 2**20).around(torch.zeros(1, 2, 16, 20))
    with torch.autocast("cpu", precision):
        found = Correlations(first, second, 3, 2**20).around(torch.zeros(1, 2, 16, 20))
    assert torch.equal(found, expected)


@pytest.mark.parametrize("size", [(1, 1), (4, 8), (7, 9), (10, 5)])
def test_winograd_is_the_direct_convolution(size):
    torch.manual_seed(0)
    maps, kernel = torch.randn(2, 5, *size).double(), torch.randn(3, 5, 3, 3).double()
    torch.testing.assert_close(winograd.Winograd(kernel)(maps), F.conv2d(maps, kernel, padding=1))


def test_winograd_is_only_for_float32_on_a_cpu():
    kernel, size = torch.zeros(8, 8, 3, 3), (60, 107)
    assert winograd.is_faster(kernel, size)
    others = kernel.bfloat16(), kernel.to("meta"), torch.zeros(8, 8, 1, 5)
    assert not any(winograd.is_faster(other, size) for other in others)


def test_parameter_counts_are_the_published_ones():
    small, large = (sum(p.numel() for p in Raft(s).parameters()) for s in (True, False))
    assert (small, large) == (990_162, 5_257_536)


@pytest.mark.long
@torch.inference_mode()
def test_padding_does_not_shift_the_flow(mirror, tmp_path):
    """A crop of odd size has the flow of the whole frame, away from its borders."""
    first, second = frames(mirror, tmp_path, "dog", 10, 11)
    model = load_raft(True, mirror / "raft-small.pth")
    whole = model.flow(model.encode(first), model.encode(second), first.shape[-2:], 12)
    a, b = first[..., 3:400, 5:810], second[..., 3:400, 5:810]
    part = model.flow(model.encode(a), model.encode(b), a.shape[-2:], 12)
    difference = (whole[..., 3:400, 5:810] - part)[..., 40:-40, 40:-40].abs()
    assert difference.median() < 0.1


@torch.inference_mode()
def test_the_padding_is_cut_off_where_it_was_added():
    torch.manual_seed(0)
    model, pair = Raft(True).eval(), 255 * torch.rand(2, 3, 123, 130)
    part, whole = (
        model.flow(*map(model.encode, images.split(1)), images.shape[-2:], 1)
        for images in (pair, F.pad(pair, (3, 3, 2, 3), mode="replicate"))
    )
    torch.testing.assert_close(part, whole[..., 2:-3, 3:-3])


class Canary:
    """Unpickling it would leave a file behind."""

    def __init__(self, path):
        self.path = path

    def __reduce__(self):
        return open, (self.path, "w")


def test_files_that_are_no_checkpoint_are_refused(tmp_path):
    path = tmp_path / "raft-small.pth"
    path.write_bytes(b"not a checkpoint")
    with pytest.raises(ValueError, match=r"raft-small\.pth .*torch checkpoint"):
        load_raft(True, path)
    torch.save(Raft(False).state_dict(), path)
    with pytest.raises(ValueError, match=r"does not fit raft_small .*raft-small\.pth"):
        load_raft(True, path)
    torch.save({"weights": np.zeros(3).tolist()}, path)
    with pytest.raises(ValueError, match="does not fit raft_small"):
        load_raft(True, path)
    with path.open("wb") as file:
        pickle.dump(Canary(str(tmp_path / "canary")), file)
    with pytest.raises(ValueError, match="is not a torch checkpoint"):
        load_raft(True, path)
    assert not (tmp_path / "canary").exists()


def test_threads_share_one_network_as_long_as_they_use_it(tmp_path):
    torch.manual_seed(0)
    torch.save(Raft(small=True).state_dict(), tmp_path / "raft.pth")
    config = FlowConfig("raft_small", (64, 64), (1,), 2, "float32", weights=tmp_path / "raft.pth")
    images = np.random.default_rng(0).integers(0, 255, (3, 2, 64, 64, 3), np.uint8)

    def estimate(pair):
        raft = RaftFlow(config)
        return raft, raft.flow(*([raft.encode(image)] for image in pair))

    with ThreadPoolExecutor(3) as pool:
        estimators, flows = zip(*pool.map(estimate, images), strict=True)
    assert len({id(estimator.model) for estimator in estimators}) == 1
    np.testing.assert_allclose(flows, [estimate(pair)[1] for pair in images], atol=1e-4)
    model = weakref.ref(estimators[0].model)
    del estimators
    assert model() is None


@pytest.mark.parametrize("batch", [1, 7, 8])
def test_a_look_up_on_a_large_card_stays_within_the_limit_of_cudnn(monkeypatch, batch):
    monkeypatch.setattr(torch, "autocast", lambda *_, **__: nullcontext())  # it refuses meta
    features = torch.empty(batch, 8, 1050 // 8, 1680 // 8, device="meta")
    correlations = Correlations(features, features, 4, 2**40)
    sources = [len(pyramid[0]) for pyramid in correlations.held]
    assert max(sources) <= 196_605
    assert sum(sources) == features[:, 0].numel()
