"""Snapshots, their learning curve, and the checkpoint that ground truth chooses."""

import shutil
from dataclasses import replace
from unittest import mock

import pandas as pd
import pytest
import torch

from lrtl.commands.components import write_components
from lrtl.evaluate.learning import score_snapshots
from lrtl.evaluate.protocols import BEST_CHECKPOINT, with_best_checkpoint
from lrtl.evaluate.score import score
from lrtl.files.runs import WEIGHTS, snapshot_name
from lrtl.files.tables import read_csv
from lrtl.inference.components import soft_masks
from lrtl.inference.sequences import write_foreground
from lrtl.inference.snapshots import SnapshotModels
from lrtl.models.feature_store import write_features
from lrtl.settings.methods import NETWORKS
from lrtl.train import snapshots
from lrtl.train.runs import network_settings, save_run, save_weights, settings_text
from lrtl.train.segmenter import train
from tests.conftest import assert_same_bytes, merge_config, write_exact_flow
from tests.small import LOSSES, NETWORK, SAMPLES, TRAINING
from tests.train.helpers import count_steps, kill

CUT = {"affinity": "colour", "affinity_floor": 1e-6}


def trained(motions, out, steps=12):
    with mock.patch.object(snapshots, "MIN_INTERVAL", 3):
        train(motions, SAMPLES, NETWORK, LOSSES, replace(TRAINING, steps=steps), 0, out)
    return out


@pytest.fixture(scope="module")
def run(motions, tmp_path_factory):
    return trained(motions, tmp_path_factory.mktemp("runs") / "seed0")


def curve_of(weights, video, folder, **options):
    outputs = folder / "curve.csv", folder / "curve.png"
    score_snapshots(weights, [video.folder], *outputs, **CUT | options)
    assert (folder / "curve.png").stat().st_size
    return read_csv(folder / "curve.csv").set_index("step")


@pytest.fixture(scope="module")
def shorter(motions, tmp_path_factory):
    return trained(motions, tmp_path_factory.mktemp("shorter") / "seed0", 9)


@pytest.mark.long
@pytest.mark.parametrize("affinity", ["colour", "dino_vits8", "dinov2"])
def test_a_snapshot_scores_as_a_run_that_ended_there(
    run, shorter, short, affinity, tmp_path, request
):
    cut, store = CUT | {"affinity": affinity}, None
    if affinity == "dino_vits8":
        cut["affinity_weights"] = request.getfixturevalue("tiny_dino")
    if affinity == "dinov2":
        store = tmp_path / "features.zarr"
        write_features(short.folder, store, request.getfixturevalue("tiny_dinov2"), (112, 196))
    curve = curve_of(run / WEIGHTS, short, tmp_path, **cut, features=store and [store])
    assert curve.index.tolist() == [3, 6, 9, 12]
    components, flow, masks = (tmp_path / name for name in ("c.zarr", "f.zarr", "masks"))
    write_components(shorter / WEIGHTS, short.folder, components)
    write_exact_flow("comet", flow, 6)
    config = merge_config(**cut, features=store, grouping="normalised_cut", decision="frame")
    write_foreground(components, short.folder, flow, out=masks, config=config)
    rows = score([short.folder], [masks], [components]).query("released")
    expected = 100 * rows[["J_gt_choice", "J_soft_union"]].mean().to_numpy()
    assert curve.loc[9, ["J_as_paper", "J_oracle"]].tolist() == pytest.approx(expected, abs=0.1)
    assert (shorter / WEIGHTS).read_bytes() == (run / "snapshots" / snapshot_name(9)).read_bytes()


@pytest.mark.long
def test_snapshots_outlast_a_kill_and_another_run_in_between(run, motions, tmp_path, monkeypatch):
    count_steps(monkeypatch, kill)
    with pytest.raises(KeyboardInterrupt):
        trained(motions, tmp_path / "seed0")
    trained(motions, tmp_path / "seed0", 16)
    trained(motions, tmp_path / "seed0")
    assert_same_bytes(run.parent, tmp_path)


@pytest.mark.long
def test_missing_damaged_and_foreign_snapshots_are_skipped(run, short, tmp_path, capsys):
    whole, copy = curve_of(run / WEIGHTS, short, tmp_path), shutil.copytree(run, tmp_path / "run")
    files = [copy / "snapshots" / snapshot_name(step) for step in (3, 6, 9)]
    files[0].write_bytes(files[0].read_bytes()[:-1])
    save_weights(files[1], NETWORKS["unet"](NETWORK))
    curve = curve_of(copy / WEIGHTS, short, tmp_path)
    assert curve["J_as_paper"].to_dict() == pytest.approx(whole["J_as_paper"][[9, 12]].to_dict())
    said = capsys.readouterr().out
    assert [str(path) in said for path in files] == [True, True, False]
    files[2].unlink()
    last = curve_of(copy / WEIGHTS, short, tmp_path)
    assert last["lost_snapshots"].to_dict() == {12: 3}
    curve, last = (rows.reset_index().assign(experiment="a") for rows in (curve, last))
    assert with_best_checkpoint(last, curve)[BEST_CHECKPOINT][0] == curve["J_as_paper"].max()
    assert with_best_checkpoint(last, last)[BEST_CHECKPOINT].isna().all()


@pytest.mark.long
def test_scoring_resumes_only_with_the_same_settings(run, short, tmp_path):
    whole, frames, predict = curve_of(run / WEIGHTS, short, tmp_path), [], SnapshotModels.predict

    def interrupted(models, video, some, store):
        frames.append(some)
        if len(frames) in (2, 4):
            raise KeyboardInterrupt
        return predict(models, video, some, store)

    with mock.patch.object(SnapshotModels, "predict", interrupted):
        for options in ({"affinity_floor": 0.9}, {}):
            with pytest.raises(KeyboardInterrupt):
                curve_of(run / WEIGHTS, short, tmp_path, **options)
        pd.testing.assert_frame_equal(curve_of(run / WEIGHTS, short, tmp_path), whole)
    assert frames.count(frames[0]) == 2 and not [*tmp_path.glob("*.partial")]


@pytest.mark.long
def test_each_snapshot_takes_its_own_second_look(run, short, tmp_path, monkeypatch):
    looked = set()

    def look_again(model, network, frame, components):
        looked.add(model)
        return components.flip(2)

    monkeypatch.setattr("lrtl.inference.snapshots.look_again", look_again)
    once, twice = (curve_of(run / WEIGHTS, short, tmp_path, second_look=on) for on in (False, True))
    assert len(looked) == 4 and not once["J_oracle"].equals(twice["J_oracle"])


@pytest.mark.parametrize(("megabytes", "count"), [(64, 19), (700, 2), (3000, 0)])
def test_snapshots_take_bounded_space(tmp_path, megabytes, count):
    model = torch.nn.Linear(2**18, megabytes, device="meta")
    assert len(snapshots.Snapshots(tmp_path / "run", model, 5000, "").due) == count


@pytest.mark.long
def test_a_run_without_snapshots_has_an_empty_curve(untrained, short, tmp_path):
    assert curve_of(untrained, short, tmp_path).empty


@pytest.mark.long
@pytest.mark.parametrize("where", ["cpu", "meta"])
def test_the_frozen_backbone_runs_once(tiny_backbones, short, tmp_path, monkeypatch, where):
    name, size = "maskformer_dino", (32, 64)
    network = replace(NETWORK, network=name, input_size=size, backbone_weights=tiny_backbones[name])
    early, last = (NETWORKS[name](network).eval() for _ in range(2))
    settings = {"network": network_settings(network), "training": {"steps": 9}, "snapshots": [5]}
    save_run(tmp_path, last, settings_text(settings))
    save_weights(tmp_path / "snapshots" / snapshot_name(5), early)
    monkeypatch.setattr("lrtl.inference.snapshots.device", lambda: torch.device(where))
    models, calls = SnapshotModels(tmp_path / WEIGHTS, network.backbone_weights), []
    models.frozen.register_forward_hook(lambda *_: calls.append(1))
    expected = torch.cat([soft_masks(one, [short.frame(2)], network) for one in (early, last)])
    torch.testing.assert_close(models.predict(short, [2], None)[0], expected.to(where))
    assert len(calls) == 1


def test_each_seed_has_one_best_step_for_all_sequences():
    scores = {(0, 1): (90, 10), (0, 2): (50, 60), (1, 1): (70, 80), (1, 2): (75, 20)}
    rows = [
        {"experiment": name, "seed": seed, "step": step, "sequence": sequence, "J_as_paper": value}
        for name in ("whole", "partial")
        for (seed, step), values in scores.items()
        for sequence, value in zip("ab", values, strict=True)
    ]
    curves = pd.DataFrame(rows)
    runs = curves.query("step == 2").drop(columns="step")
    best = with_best_checkpoint(runs, curves[:-4])[BEST_CHECKPOINT]
    assert best[:4].tolist() == [50, 60, 70, 80] and best[4:].isna().all()
    assert with_best_checkpoint(runs, curves[:0])[BEST_CHECKPOINT].isna().all()


@pytest.mark.long
def test_corrected_frames_are_left_out_of_the_curve(run, short, tmp_path):
    names, weights = [f"{short.name}/{name}" for name in short.frames], run / WEIGHTS
    every = curve_of(weights, short, tmp_path)
    first = curve_of(weights, short, tmp_path, corrected=names[::2])
    last = curve_of(weights, short, tmp_path, corrected=names[1::2])
    assert (first["frames"] + last["frames"]).equals(every["frames"])
    total = sum(one["frames"] * one["J_oracle"] for one in (first, last))
    assert (total / every["frames"]).tolist() == pytest.approx(every["J_oracle"].tolist(), abs=1e-3)
    with pytest.raises(ValueError, match="are corrected"):
        curve_of(weights, short, tmp_path, corrected=names)
