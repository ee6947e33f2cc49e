"""The paper's setting at a small size."""

import zipfile
from itertools import product

import cv2
import numpy as np
import pandas as pd
import pytest
import torch
import yaml
from PIL import Image

from lrtl.datasets import davis, davis_1080p
from lrtl.files.images import encode_jpeg
from lrtl.machine.packages import TRACKER_CODE
from lrtl.models.dino import DinoKeys
from lrtl.motion.estimators.raft import Raft, load_raft
from lrtl.motion.store import FLOW_SCALE, FlowStore, TrackStore
from lrtl.settings.layers import overlay
from lrtl.workflow.cache.records import read_record
from tests.datasets.images import encoded, write_archive
from tests.motion.helpers import reduced_like_the_authors
from tests.workflow.helpers import save_random_dinov2

TABLE = "results/davis_table.csv"
FRAMES, STEPS = 5, 2
LARGE_SIZE = (200, 352)  # of the frames that stand for those of 1080p
HAS_COTRACKER = TRACKER_CODE["cotracker"].is_installed()
TRACKER = "cotracker2" if HAS_COTRACKER else "chained_flow"
ROWS = ["proposals", "probed", "lrtl", "lrtl_averaged"]
MINIATURE = {
    "mirror": "mirror",
    "sequences": "dog",
    "seeds": [0],
    "flow": {"size": [128, 224], "updates": 2},
    "tracks": {
        **{"tracker": "chained_flow", "size": [128, 224], "radius": 4},
        "auxiliary": "paper",  # these grids shrink with the frames
    },
    "samples": {
        **{"quads": 1, "quad_offset": 2, "flow_size": [128, 224], "context": 2},
        **{"track_count": 100, "track_least": 16, "track_filter": 3},
    },
    "network": {"input_size": [32, 64]},
    "training": {"steps": STEPS, "warmup_steps": 1, "ema_warmup": 1, "checkpoint_every": 1},
    "objects": {"gap": 4},
    # RAFT with random weights sees no motion. On real flow the bundled network finds the object.
    "experiments": {
        "proposals": {"flow": "dis"},
        "lrtl_averaged": {"of": "lrtl", "merge": {"affinity": "proposals", "proposed": 0.5}},
        # MaskFormer's masks stay uniform in two steps. This U-Net learns distinct components.
        "small": {
            "flow": "dis",
            "network": {"network": "unet", "width": 4},
            "samples": {"flow_size": [32, 64]},
            "losses": {"trajectory_weight": 0.0, "smoothness_weight": 0.0},
            "training": {
                **{"steps": 40, "learning_rate": 0.02, "gradient_clip": 5.0},
                **{"ema_every": 0, "checkpoint_every": 40, "workers": 0},
            },
        },
    },
    "tables": {"davis": ROWS},
    "paper_tables": {"small": {"datasets": ["davis"], "rows": {"U-Net": "small"}}},
}
# CoTracker2 is the slowest part, so few tests overlay this.
PAPERS_TRACKER = {"tracks": {"tracker": TRACKER, "size": [32, 56], "stride": 8}}
if not HAS_COTRACKER:
    PAPERS_TRACKER = {}


def lay_out_miniature(folder, comet, names=("dog",)):
    """Write the config, and a mirror with an archive of both sizes and random checkpoints."""
    (folder / "config.yaml").write_text(yaml.safe_dump(overlay(MINIATURE, PAPERS_TRACKER)))
    (mirror := folder / "mirror").mkdir()
    files = {}
    for name, t in product(names, range(FRAMES)):
        files[f"{davis.FRAMES}/{name}/{t:05d}.jpg"] = encode_jpeg(comet.frame(t))
        large = cv2.resize(comet.frame(t), LARGE_SIZE[::-1], interpolation=cv2.INTER_CUBIC)
        files[f"{davis_1080p.FRAMES}/{name}/{t:05d}.jpg"] = encode_jpeg(large)
        files[f"{davis.MASKS}/{name}/{t:05d}.png"] = encoded(255 * (comet.mask(t) > 0), "PNG")
    write_archive(mirror / davis.ARCHIVE, files)
    torch.manual_seed(0)
    torch.save(Raft(small=False).state_dict(), mirror / "raft-things.pth")
    if HAS_COTRACKER:
        from cotracker.models.build_cotracker import build_cotracker

        torch.save(build_cotracker(v2=True, window_len=8).state_dict(), mirror / "cotracker2.pth")
    torch.save(DinoKeys("dino_vitb8").state_dict(), mirror / "dino_vitbase8_pretrain.pth")
    torch.save(DinoKeys("dino_vits8").state_dict(), mirror / "dino_deitsmall8_pretrain.pth")
    save_random_dinov2(folder)  # its file has a pinned checksum, so it is not fetched


def assert_the_flow_is_reduced_from_the_large_frames(folder):
    """Compare a stored pair with RAFT on the archive's large frames, reduced as by the authors."""
    store = FlowStore.open(folder / "results/flow/davis/dog/raft_large.zarr")
    model = load_raft(False, folder / "mirror/raft-things.pth")
    with zipfile.ZipFile(folder / "mirror" / davis.ARCHIVE) as archive, torch.inference_mode():
        files = (archive.open(f"DAVIS/JPEGImages/1080p/dog/{t:05d}.jpg") for t in (3, 1))
        images = (torch.from_numpy(np.array(Image.open(file))) for file in files)
        pair = [model.encode(image.permute(2, 0, 1)[None]) for image in images]
        flow = model.flow(*pair, LARGE_SIZE, store.attributes["updates"])[0].numpy()
    expected = reduced_like_the_authors(flow, MINIATURE["flow"]["size"])
    assert expected.std((1, 2)).min() > 4 * FLOW_SCALE  # a constant flow would prove nothing
    np.testing.assert_allclose(store.read(3, -2), expected, atol=FLOW_SCALE)


def assert_the_curve_scores_the_run(folder, row):
    """The only snapshot is the last one, so the curve repeats the paper's merging of the run.

    These masks are so uniform that rounding decides their cut. So the settings and weights of the
    two cuts are compared here, and their results for the experiment `small`.
    """
    path = folder / "results/learning/davis/lrtl/seed0.csv"
    (curve,) = pd.read_csv(path).itertuples()
    assert row["J_as_paper_gt_checkpoint"] == pytest.approx(curve.J_as_paper, abs=0.01)
    assert row["J_oracle_released"] == pytest.approx(curve.J_oracle, abs=0.5)
    masks = folder / "results/masks/davis/lrtl_as_paper/seed0/dog"
    scored, merged = read_record(path), read_record(masks)
    for key in ("affinity", "affinity_floor"):
        assert scored.settings[key] == merged.settings[key]
    assert scored.inputs["--affinity_weights 0"] == merged.inputs["--affinity_weights 0"]


def assert_whole_table(folder, tracker=TRACKER):
    table = pd.read_csv(folder / TABLE).query("source == 'measured'")
    assert table["experiment"].tolist() == ROWS and table["J"].between(0, 100).all()
    scores = table.set_index("experiment")["J"]
    assert scores["proposals"] > 90 and scores["lrtl_averaged"] > 50, scores
    assert_the_curve_scores_the_run(folder, table.set_index("experiment").loc["lrtl"])
    assert set(table["network"]) == {"flow_unet", "maskformer_dino"}
    assert_the_flow_is_reduced_from_the_large_frames(folder)
    tracks = TrackStore.open(folder / f"results/tracks/davis/dog/{tracker}.zarr")
    assert tracks.attributes["frames"] == FRAMES and tracks.read(2)[0].std() > 0
    metrics = pd.read_csv(folder / "results/runs/davis/lrtl/seed0/metrics.csv")
    assert len(metrics) == STEPS and metrics[["flow", "trajectory"]].gt(0).any().all()
    logs = {*folder.glob("logs/**/*.log")} - {*folder.glob("logs/slurm/**/*.log")}
    assert logs and all("Device: " in log.read_text() for log in logs)
