"""The diagnosis of synthetic videos with exact motion, whose failures are known."""

import sys
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from lrtl.commands.show import show
from lrtl.datasets import demo
from lrtl.datasets.layout import write_sequence
from lrtl.evaluate import diagnosis
from lrtl.evaluate.failures import judge, write_diagnosis_table
from lrtl.evaluate.partitions import PARTITIONS, best_union
from lrtl.files.images import encode_jpeg, write_mask
from lrtl.files.tables import read_csv, write_csv
from lrtl.models.components import ComponentStore
from lrtl.motion.grids import query_grid
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.windows import reflected_window
from lrtl.synthetic.render import SIZE, Scene
from tests.small import LOSSES, NETWORK, SAMPLES

FRAMES, RADIUS = 10, 7
NAMES = [f"{t:05d}" for t in range(FRAMES)]
MOTION = replace(SAMPLES, track_count=400)
TRACKS_ONLY = replace(LOSSES, flow_weight=0.0, smoothness_weight=0.0, rank=3)


def write_video(folder, scene, annotated=range(FRAMES), truth=None):
    jpeg = encode_jpeg(np.full((*SIZE, 3), 128, np.uint8))
    masks = [(NAMES[t], np.uint8((truth or scene.mask)(t))) for t in annotated]
    write_sequence(folder, "test", folder.name, [(name, jpeg) for name in NAMES], masks, {})
    return folder


def write_motion(folder, scene):
    about = {"gaps": [-1, 1], "estimator": "exact", "height": SIZE[0], "width": SIZE[1]}
    flow, points = (
        FlowStore.build(folder / "flow.zarr", FRAMES, SIZE, about),
        query_grid(SIZE, 9, 0),
    )
    tracks = TrackStore.build(folder / "t.zarr", FRAMES, 2 * RADIUS + 1, points.shape[1], about)
    for t in range(FRAMES):
        for index, gap in enumerate(about["gaps"]):
            if 0 <= t + gap < FRAMES:
                flow.write(index, t, scene.flow(t, gap))
        positions, visible = scene.tracks(t, points)
        window, row = reflected_window(t, RADIUS, FRAMES)
        tracks.write(t, positions[window], visible[window], window, row)
    flow.finish()
    tracks.finish()
    return {"flow": folder / "flow.zarr", "tracks": folder / "t.zarr"}


def write_run(folder, component, mask):
    """Write a network's components, of which one is given, and the masks of its merging."""
    store = ComponentStore.build(folder / "components.zarr", NAMES, 3, SIZE, {})
    for t, name in enumerate(NAMES):
        store.write(t, np.float32([1 - component(t), component(t), np.zeros(SIZE)]))
        write_mask(folder / "masks" / f"{name}.png", np.uint8(mask(t)))
    store.finish()
    return {"soft_masks": folder / "components.zarr", "masks": folder / "masks"}


def corner(t):
    return np.pad(np.ones((40, 60)), [(0, SIZE[0] - 40), (SIZE[1] - 60, 0)])


@pytest.fixture(scope="module")
def moving(tmp_path_factory):
    background, ball = demo.scene("comet").layers
    layers = [replace(one, motion=one.motion[: 3 * FRAMES : 3]) for one in (background, ball)]
    scene = Scene(tuple(layers), (0, 1), FRAMES)
    return scene, write_motion(tmp_path_factory.mktemp("moving"), scene)


@pytest.fixture
def diagnose(tmp_path, monkeypatch):
    """Diagnose a video, and return its row. Only `drawn` ones get their picture."""
    draw = diagnosis.write_chart

    def run(video, files, losses=LOSSES, drawn=False, samples=MOTION):
        monkeypatch.setattr(diagnosis, "write_chart", draw if drawn else lambda *_: None)
        outputs = {"out": video.with_suffix(".csv"), "picture": video.with_suffix(".png")}
        settings = {"samples": samples, "network": NETWORK, "losses": losses}
        diagnosis.diagnose(video, **outputs, **settings, **files)
        return read_csv(outputs["out"]).iloc[0]

    return run


@pytest.mark.long
def test_the_table_names_each_failure(moving, diagnose, tmp_path):
    scene, motion = moving
    background, ball = scene.layers
    resting = replace(scene, layers=(background, replace(ball, motion=background.motion)))
    videos = {
        "007": (scene, motion, scene.mask, scene.mask),
        "rests": (resting, write_motion(tmp_path, resting), corner, corner),
        "unlearned": (scene, motion, corner, corner),
        "lost": (scene, motion, scene.mask, corner),
    }
    for name, (shown, stores, component, mask) in videos.items():
        run = write_run(tmp_path / "runs" / name, component, mask)
        diagnose(write_video(tmp_path / name, shown), stores | run, drawn=name == "lost")
    write_diagnosis_table(
        [tmp_path / f"{name}.csv" for name in videos], out := tmp_path / "all.csv"
    )
    table = read_csv(out, dtype={"sequence": str}).set_index("sequence")
    expected = {"rests": "motion", "unlearned": "network", "lost": "merging", "007": "none"}
    assert table["failure"].to_dict() == expected and table.index[-1] == "007"
    assert table["shown_by"]["rests"] == "none" and "flow" in table["shown_by"]["unlearned"]
    assert table["J"]["007"] == table["J_union"]["lost"] == 100 and table["J"]["lost"] == 0
    losses = ("flow", "trajectory", "smoothness")
    assert (
        table[[f"{loss}_{name}" for loss in losses for name in PARTITIONS]].notna().all(axis=None)
    )
    assert table["flow_network"]["007"] == pytest.approx(table["flow_true"]["007"], rel=0.01)
    assert "merging lost the object in 1 of 4 videos" in out.with_suffix(".md").read_text()
    for picture in (tmp_path / "lost.png", show(out, tmp_path / "chart.png")):
        assert np.array(Image.open(picture).convert("L")).std() > 10


@pytest.mark.long
def test_motion_that_shows_more_than_the_object_is_to_blame(moving, diagnose, tmp_path):
    """Like spray, half of what moves is not annotated. The network has learned the motion."""
    scene, motion = moving

    def half(t):
        mask = scene.mask(t) > 0
        return mask & (np.arange(SIZE[0])[:, None] < np.nonzero(mask)[0].mean())

    run = write_run(tmp_path, scene.mask, scene.mask)
    row = diagnose(write_video(tmp_path / "spray", scene, truth=half), motion | run)
    assert row["failure"] == "motion" and row["flow_union"] < row["flow_true"] < row["flow_single"]


@pytest.mark.long
def test_a_tracker_is_judged_without_a_network(moving, diagnose, tmp_path):
    scene, motion = moving
    row = diagnose(write_video(tmp_path / "exact", scene), motion, TRACKS_ONLY, drawn=True)
    assert row["shown_by"] == "trajectory" and not {"J", "failure", "flow_true"} & {*row.index}
    background, ball = scene.layers
    blind = replace(scene, layers=(background, replace(ball, motion=background.motion)))
    missing = motion | {"tracks": write_motion(tmp_path, blind)["tracks"]}
    row = diagnose(write_video(tmp_path / "blind", scene), missing, TRACKS_ONLY)
    assert row["shown_by"] == "none"


@pytest.mark.long
def test_without_ground_truth_the_other_columns_stay(moving, diagnose, tmp_path):
    scene, motion = moving
    files = motion | write_run(tmp_path, scene.mask, scene.mask)
    row = diagnose(write_video(tmp_path / "plain", scene, annotated=()), files, drawn=True)
    assert row["flow_network"] < row["flow_single"] / 2
    assert not {"J", "failure", "shown_by", "flow_true"} & {*row.index}
    row = diagnose(write_video(tmp_path / "sparse", scene, annotated=(2, 7)), files)
    assert row["sampled_frames"] == 2 and row["flow_true"] < row["flow_shifted"] / 2
    assert "smoothness_true" not in row
    write_diagnosis_table([tmp_path / "plain.csv", tmp_path / "sparse.csv"], tmp_path / "all.csv")
    table = read_csv(tmp_path / "all.csv")
    assert table["sequence"].tolist() == ["sparse", "plain"] and table["flow_network"].notna().all()


@pytest.mark.long
def test_a_users_loss_gets_the_masks_and_the_batch(moving, diagnose, tmp_path, monkeypatch):
    scene, motion = moving
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    text = (
        "def area(masks, batch, config):\n    return masks[:, -1].mean() * len(batch['frames'])\n"
    )
    (tmp_path / "area_loss.py").write_text(text)
    own = replace(TRACKS_ONLY, custom_loss="area_loss:area", custom_weight=0.5)
    few = replace(MOTION, track_least=10**4)  # so that no frame has enough tracks
    row = diagnose(write_video(tmp_path / "own", scene), motion, own, drawn=True, samples=few)
    area = np.mean([scene.mask(t) > 0 for t in range(FRAMES)])
    assert row["custom_true"] == pytest.approx(4 * area, rel=0.1)
    assert row["custom_shifted"] == pytest.approx(row["custom_true"], rel=1e-3)
    assert row["trajectory_true"] == 0


@pytest.mark.parametrize(
    ("scores", "union", "failure"),
    [
        ((70, 70, 70), 1.0, "none"),
        ((50, 80, 80), 1.0, "merging"),
        ((68, 71, 71), 1.0, "motion"),  # merging lost little
        ((30, 50, 50), 2.0, "network"),
        ((30, 50, 50), 1.05, "motion"),  # the loss hardly tells the network's masks from the truth
        ((30, 50, 90), 1.0, "network"),  # it has learned only its training frames
    ],
)
def test_the_rules_of_the_verdict(scores, union, failure):
    row = dict(zip(("J", "J_union", "J_union_sampled"), scores, strict=True))
    row |= {"flow_true": 1.0, "flow_union": union, "flow_shifted": 3.0, "flow_single": 3.0}
    assert judge(row) == {"shown_by": "flow", "failure": failure}


def test_a_negative_loss_must_be_clearly_lower_too():
    row = {"custom_shifted": -10.0, "custom_single": -10.0}
    assert judge(row | {"custom_true": -10.5}) == {"shown_by": "none"}
    assert judge(row | {"custom_true": -12.0}) == {"shown_by": "custom"}


def test_the_best_union_joins_the_parts_of_an_object():
    labels = np.arange(4).repeat(3)[None]
    components = 0.1 + 0.6 * (labels == np.arange(4)[:, None, None])
    assert np.array_equal(best_union(components, labels % 2 == 1), labels % 2 == 1)


@pytest.mark.parametrize("single", [0, 1.7e-9, -1, np.nan])
def test_an_odd_video_takes_no_ratio_from_the_others(tmp_path, single):
    rows = []
    for name, loss in {"walk": 8, "L_eye": single}.items():
        row = {"sequence": name, "flow_true": loss / 4, "flow_shifted": loss, "flow_single": loss}
        rows.append(tmp_path / f"{name}.csv")
        write_csv(pd.DataFrame([row]), rows[-1])
    write_diagnosis_table(rows, tmp_path / "motion.csv")
    latex = (tmp_path / "motion.tex").read_text()
    assert r"walk & 0.25 \\" in latex and r"L\_eye &  \\" in latex
    assert "prefers the true mask" in (tmp_path / "motion.html").read_text()
