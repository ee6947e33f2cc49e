"""The cut and the score under the paper's protocol, against the authors' evaluation."""

from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
import torch

from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.evaluate import learning
from lrtl.evaluate.score import score
from lrtl.files.images import encode_jpeg
from lrtl.inference.sequences import write_foreground
from lrtl.masks import foreground
from lrtl.masks.affinity import appearance_affinity
from lrtl.masks.merge import extents, merge_components
from lrtl.models.components import ComponentStore
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.stages import MergeConfig
from tests.conftest import write_exact_flow
from tests.parity.inputs import INPUT_SIZE, VIDEOS, cut_inputs, error, ground_truth

CUT = MergeConfig(**layered(ROOT)["paper_merge"])
GREY_STEP = 10  # a frame is grey, and its level tells its index


@pytest.fixture
def videos(tmp_path, monkeypatch):
    """The two sequences. The features of `cut_inputs` take the place of DINO's."""

    def features(frame):
        return cut_inputs(round(frame.mean().item() / GREY_STEP))[1][None]

    for module in (foreground, learning):
        monkeypatch.setattr(module, "features_of", lambda *_: features)
    for video, indices in VIDEOS.items():
        names = {f"{t:05d}": index for t, index in enumerate(indices)}
        grey = {n: np.full((80, 155, 3), GREY_STEP * i, np.uint8) for n, i in names.items()}
        frames = [(name, encode_jpeg(frame)) for name, frame in grey.items()]
        masks = [(name, ground_truth(index)) for name, index in names.items()]
        write_sequence(tmp_path / video, "davis", video, frames, masks, {})
    return [Sequence.open(tmp_path / video) for video in VIDEOS]


def test_the_cut_has_their_affinities_and_groups():
    masks, features = map(torch.stack, zip(*map(cut_inputs, range(24)), strict=True))
    affinities = appearance_affinity(masks, features, CUT.affinity_floor)
    sides = merge_components(affinities, *extents(masks), CUT.grouping, CUT.decision)
    assert error("affinities", affinities) < 1e-5
    assert error("sides", sides == sides[:, :1]) == 0


def test_merged_masks_have_their_score(videos, tmp_path):
    means = []
    for video in videos:
        soft, flow, masks = (tmp_path / f"{video.name}-{n}" for n in ("c.zarr", "f.zarr", "masks"))
        store = ComponentStore.build(soft, video.frames, 4, INPUT_SIZE, {"resize": "area"})
        for frame, index in enumerate(VIDEOS[video.name]):
            store.write(frame, cut_inputs(index)[0].numpy())
        store.finish()
        write_exact_flow("comet", flow, len(video.frames))  # the cut does not read it
        write_foreground(soft, video.folder, flow, out=masks, config=CUT)
        rows = score([video.folder], [masks], [soft]).query("released")
        means.append(100 * rows[["J_gt_choice", "J_soft_union"]].mean())
    ours, oracle = np.mean(means, 0)
    assert error("score", ours) < 1e-4 and error("oracle", oracle) < 1e-4


def test_a_checkpoint_has_their_score(videos, tmp_path, monkeypatch):
    models = SimpleNamespace(models={1: None}, lost=[], network=SimpleNamespace(resize="released"))
    models.predict = lambda video, frames, _: torch.stack(
        [cut_inputs(VIDEOS[video.name][frame])[0][None] for frame in frames]
    )
    monkeypatch.setattr(learning, "SnapshotModels", lambda *_: models)
    monkeypatch.setattr(learning, "write_chart", lambda *_: None)
    weights, out, plot = (tmp_path / name for name in ("weights", "scores.csv", "plot.png"))
    cut = {"affinity": CUT.affinity, "affinity_floor": CUT.affinity_floor}
    learning.score_snapshots(weights, [video.folder for video in videos], out, plot, **cut)
    ours, oracle = pd.read_csv(out)[["J_as_paper", "J_oracle"]].mean()
    assert error("score", ours) < 1e-4 and error("oracle", oracle) < 1e-4
