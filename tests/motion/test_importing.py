"""Flow that OpenCV wrote, and tracks in the layout of LRTL's authors."""

import os
import shutil

import cv2
import numpy as np
import pytest
import torch
import yaml

from lrtl.datasets.own_motion import AUTHORS_TRACKS, motion_folders, track_files
from lrtl.files.tables import read_csv
from lrtl.motion.flow import estimate_flow
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.tracks import track_sequence
from lrtl.settings.stages import FlowConfig
from lrtl.train.objective import loss_terms
from lrtl.train.samples import Motion, Quads
from tests.conftest import snakemake, tracks_config
from tests.small import LOSSES, NETWORK, SAMPLES

pytestmark = pytest.mark.long

SIZE, RADIUS = (90, 160), 7
FLOW = FlowConfig("imported_flow", SIZE, (-1, 1), 1, "float32")
TRACKS = tracks_config(RADIUS, 4, tracker="imported_tracks")
FLO, PT = "Flows_gap-1/1080p/comet/00003.flo", f"Tracks/{AUTHORS_TRACKS}/comet-00003.pt"


@pytest.fixture(scope="module")
def exported(comet, motions, tmp_path_factory):
    """The motion of `comet` as files, with the flow at twice its size."""
    root, (motion,) = tmp_path_factory.mktemp("own"), motions
    (root / PT).parent.mkdir(parents=True)
    for t, name in enumerate(comet.frames):
        for gap in (gap for gap in FLOW.gaps if 0 <= t + gap < len(comet.frames)):
            (folder := root / f"Flows_gap{gap}/1080p/comet").mkdir(parents=True, exist_ok=True)
            flow = motion.flow.read(t, gap).transpose(1, 2, 0).repeat(2, 0).repeat(2, 1)
            cv2.writeOpticalFlow(str(folder / f"{name}.flo"), 2 * flow)
        positions, visibility, window, _ = motion.tracks.read(t)
        frames, rows = np.unique(window, return_index=True)
        stored = {
            "tracks": torch.tensor(positions[rows]).mT.unflatten(1, (-1, 20)),
            "vis": torch.tensor(visibility[rows]).unflatten(1, (-1, 20)),
            **{"seq": "comet", "fid": int(t - frames[0]), "offset": (t % 8, t // 8 % 8)},
            **{"height": SIZE[0], "width": SIZE[1]},
        }
        torch.save(stored, (root / PT).with_name(f"comet-{name}.pt"))
    return root


@pytest.fixture
def root(exported, tmp_path):
    return shutil.copytree(exported, tmp_path / "my motion")


def test_imported_motion_gives_the_losses_of_its_origin(comet, motions, exported, tmp_path):
    flow, tracks = tmp_path / "flow.zarr", tmp_path / "tracks.zarr"
    for part in ("2/2", "1/1"):
        estimate_flow(comet.folder, flow, FLOW, part, folder=exported)
        track_sequence(comet.folder, tracks, TRACKS, part, folder=exported)
    imported = Motion.load(comet, FlowStore.open(flow), TrackStore.open(tracks), NETWORK)
    masks = torch.randn(4, 3, 6, 10, generator=torch.Generator().manual_seed(0)).softmax(1)
    for step in range(4):
        batches = (Quads(some, SAMPLES, LOSSES).batch(0, step) for some in (motions, [imported]))
        own, other = (
            loss_terms(masks, {k: torch.tensor(v) for k, v in batch.items()}, LOSSES)
            for batch in batches
        )
        assert own == other and min(own.values()) > 0


def test_tracks_in_half_precision_keep_their_places(comet, motions, root, tmp_path):
    changing("tracks", torch.Tensor.half)(root / PT)
    track_sequence(comet.folder, tmp_path / "tracks.zarr", TRACKS, folder=root)
    imported = TrackStore.open(tmp_path / "tracks.zarr").read(3)
    for own, other in zip(motions[0].tracks.read(3), imported, strict=True):
        np.testing.assert_allclose(other, own, atol=1 / 16)


class Code:
    def __reduce__(self):
        return os.mkdir, ("was-run",)


def changing(key, change):
    def damage(path):
        stored = torch.load(path)
        torch.save(stored | {key: change(stored[key])}, path)

    return damage


def flow_of(values):
    return lambda path: cv2.writeOpticalFlow(str(path), values.astype(np.float32))


@pytest.mark.parametrize(
    ("name", "damage"),
    [
        *((name, os.remove) for name in (FLO, PT)),
        *((name, lambda p, n=n: os.truncate(p, n)) for name in (FLO, PT) for n in (0, 5000)),
        (FLO, flow_of(np.zeros((*SIZE, 2)))),
        (FLO, flow_of(np.full((180, 320, 2), 1e10))),
        (PT, lambda path: torch.save(torch.zeros(3), path)),
        (PT, changing("seq", lambda _: Code())),
        (PT, changing("vis", lambda vis: vis[1:])),
        (PT, changing("fid", lambda index: index + 1)),
        (PT, changing("fid", lambda index: index - 1)),
        (PT, changing("tracks", lambda tracks: tracks.flip(3))),
        (PT, changing("tracks", lambda tracks: tracks / 200)),
        (PT, changing("tracks", lambda tracks: tracks.index_fill(0, torch.tensor(0), np.nan))),
    ],
)
def test_a_bad_file_is_refused_by_name(comet, root, name, damage, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    damage(root / name)
    run, config = (estimate_flow, FLOW) if name == FLO else (track_sequence, TRACKS)
    with pytest.raises(ValueError, match=name):
        run(comet.folder, tmp_path / "out.zarr", config, folder=root)
    assert not {"out.zarr", "was-run"} & {*os.listdir()}


@pytest.mark.parametrize("placeholder", [0, -1, np.nan])
def test_placeholders_of_occluded_points_are_refused(comet, root, placeholder, tmp_path):
    stored = torch.load(root / PT, weights_only=False)
    stored["vis"][-1, :3], stored["tracks"][-1, :3] = False, placeholder
    torch.save(stored, root / PT)
    with pytest.raises(ValueError, match=rf"{PT}.* occluded points"):
        track_sequence(comet.folder, tmp_path / "out.zarr", TRACKS, folder=root)


def test_a_sequence_has_only_its_own_track_files(tmp_path):
    (tmp_path / "Tracks").mkdir()
    for name in ("dog-00000", "dog-00000_aux", "dog-agility-00000"):
        (tmp_path / f"Tracks/{name}.pt").touch()
    files = track_files(tmp_path, "dog", ["dog", "dog-agility"])
    assert files == [tmp_path / "Tracks/dog-00000.pt"]
    assert motion_folders(tmp_path, "tracks") == [tmp_path / "Tracks"]
    assert not motion_folders(tmp_path, "flow")


def test_the_workflow_mentions_imports_and_follows_the_files(checkout, comet, root):
    def call(*flags):
        (checkout / "config.yaml").write_text(yaml.safe_dump({"datasets": {"mine": mine}}))
        run = snakemake(checkout, *flags, metrics, config=["preset=fast"])
        assert run.returncode == 0, run.stdout + run.stderr
        return run.stdout + run.stderr

    shutil.copytree(comet.folder / "frames", root / "JPEGImages/comet")
    mine, metrics = {"folder": str(root)}, "results/runs/mine/lrtl/seed0/metrics.csv"
    said = call("-n")
    assert "Flows_gap-1" in said and "Tracks" in said
    mine |= {
        "flow": {"estimator": "imported_flow", "size": [*SIZE]},
        "tracks": {"tracker": "imported_tracks", "radius": RADIUS},
        "samples": {"context": 6, "track_filter": 3, "track_least": 16},
        "objects": {"gap": 4},
        "training": {"steps": 1},
    }
    surplus = shutil.copy(root / FLO, (root / FLO).with_stem("09999"))
    said = call()
    assert "Not used" not in said and not (checkout / "resources/weights").exists()
    before, _, after = said.partition("rule train:")
    assert all(f"- {surplus}" in text for text in (before, after, call("-n")))
    assert "poorly" not in said
    earlier = next(checkout.glob("results/flow/**/.warnings.txt"))
    earlier.write_text("The motion in Flows_gap1 does not explain the frames of comet\n")
    refused = snakemake(checkout, metrics, config=["preset=fast"])
    assert refused.returncode and "--forcerun flow" in refused.stderr
    call("--forcerun=flow")
    mine["folder"] = str(root := root.rename(root.with_name("moved")))
    assert read_csv(checkout / metrics)[["flow", "trajectory"]].gt(0).all(axis=None)
    assert "Nothing to be done" in call("-n")
    flow_of(np.zeros((180, 320, 2)))(root / FLO)
    said = call("-n")
    assert "rule flow:" in said and "rule train:" in said
    assert "rule tracks:" not in said
    changing("vis", torch.ones_like)(root / PT)
    assert "rule tracks:" in call("-n")
