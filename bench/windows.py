"""Compare reflected and shifted windows at `preset=laptop`, on 20 of DAVIS's training videos.

    python -m bench.windows FOLDER [--mirror MIRROR] [--cores 2]

FOLDER becomes a working folder, and a second call resumes. Both kinds of window read the same
tracks. Every tenth frame is scored under the paper's protocol, from exact features.
"""

import argparse
import shutil
import subprocess
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd
import yaml

from lrtl.commands.jobs import SNAKEMAKE
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.evaluate.learning import SCORES, score_snapshots
from lrtl.evaluate.metrics import difference_interval
from lrtl.files.runs import SNAPSHOTS, WEIGHTS
from lrtl.models.feature_store import write_features
from lrtl.settings.layers import ROOT, read_yaml
from lrtl.settings.loading import load_config

VIDEOS = (
    *("bmx-bumps", "boat", "bus", "dance-jump", "dog-agility", "drift-turn", "elephant", "hockey"),
    *("horsejump-low", "kite-walk", "mallard-fly", "motocross-bumps", "motorbike", "rollerblade"),
    *("scooter-gray", "soccerball", "stroller", "surf", "swing", "tennis"),
)
EXPERIMENTS, SEEDS, FRAME_STRIDE = ("lrtl", "tracks_only"), (0, 1, 2), 10
BOUNDARIES = {"reflected": "paper", "shifted": "released"}
COARSE = read_yaml(ROOT / "examples/coarse.yaml")  # `laptop` as on other videos than DAVIS
SCORED_SIZE = (420, 756)  # of the frames that DINOv2 encodes
DINOV2 = "resources/weights/dinov2_small.safetensors"


def train(folder: Path, mirror: str | None, cores: int) -> list[Path]:
    """Train each experiment with each kind of window and each seed, and list the runs."""
    shipped = load_config()["experiments"]
    experiments = {
        f"{name}_{windows}": shipped[name] | {"samples": {"boundary": boundary}}
        for name, (windows, boundary) in product(EXPERIMENTS, BOUNDARIES.items())
    }
    tracks = {"tracker": "long_flow", "windows": "shifted"}
    config = COARSE | {"mirror": mirror, "sequences": [*VIDEOS]}
    config |= {
        "experiments": experiments,
        "datasets": {"davis": {"tracks": tracks}},
    }
    return train_experiments(folder, config, cores)


def train_experiments(folder: Path, config: dict, cores: int) -> list[Path]:
    """Train a config's experiments on DAVIS with each seed, and list the runs."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "config.yaml").write_text(yaml.safe_dump(config))
    runs = [f"results/runs/davis/{name}/seed{n}" for name in config["experiments"] for n in SEEDS]
    options = [f"--snakefile={ROOT}/Snakefile", f"--cores={cores}"]
    targets = [f"{run}/{WEIGHTS}" for run in runs]
    subprocess.run([*SNAKEMAKE, *options, *targets], cwd=folder, check=True)
    return [folder / run for run in runs]


def sample_frames(folder: Path, name: str, size: tuple[int, int]) -> tuple[Path, Path]:
    """Write a video's scored frames as a sequence, with its features at a size."""
    sampled = folder / "sampled" / name
    features = folder / "sampled" / f"{name}-{size[0]}x{size[1]}.zarr"
    if not features.exists():
        video = Sequence.open(folder / "results/datasets/davis" / name)
        chosen = [*enumerate(video.frames)][2:-1:FRAME_STRIDE]
        frames = [(n, (video.folder / f"frames/{n}.jpg").read_bytes()) for _, n in chosen]
        write_sequence(
            sampled, "sampled", name, frames, [(n, video.mask(t)) for t, n in chosen], {}
        )
        write_features(sampled, features, folder / DINOV2, size)
    return sampled, features


def score(folder: Path, run: Path, size: tuple[int, int] = SCORED_SIZE) -> pd.DataFrame:
    """Score a run's last weights on the sampled frames of each video."""
    out = folder / "scores" / run.parent.name / f"{run.name}-{size[0]}x{size[1]}.csv"
    if not out.exists():
        sampled = [sample_frames(folder, name, size) for name in VIDEOS]
        sequences, features = zip(*sampled, strict=True)
        cut = load_config(folder)["paper_merge"]
        with TemporaryDirectory() as temporary:
            last = Path(temporary, "run")
            shutil.copytree(run, last, ignore=shutil.ignore_patterns(SNAPSHOTS))
            score_snapshots(
                *(last / WEIGHTS, [*sequences], out, out.with_suffix(".png")),
                affinity=cut["affinity"],
                affinity_floor=cut["affinity_floor"],
                backbone_weights=folder / DINOV2,
                features=[*features],
                experiment=run.parent.name,
                seed=int(run.name.removeprefix("seed")),
            )
    return pd.read_csv(out)


def read_arguments(name: str, description: str | None) -> argparse.Namespace:
    """Parse the command line of a benchmark on these videos."""
    parser = argparse.ArgumentParser(prog=f"python -m bench.{name}", description=description)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--mirror", help="an absolute path or a URL")
    parser.add_argument("--cores", type=int, default=2)
    return parser.parse_args()


def main() -> None:
    """Print each seed's scores, and the paired differences."""
    given = read_arguments("windows", __doc__)
    runs = train(given.folder, given.mirror, given.cores)
    rows = pd.concat(score(given.folder, run) for run in runs)
    for name, measure in product(EXPERIMENTS, SCORES):
        table = rows.pivot(index=["experiment", "seed"], columns="sequence", values=measure)
        scores = {windows: table.loc[f"{name}_{windows}"].to_numpy() for windows in BOUNDARIES}
        for windows, values in scores.items():
            seeds = ", ".join(f"{value:.1f}" for value in values.mean(1))
            print(f"{name}, {windows}, {measure}: {values.mean():.1f} ({seeds})")
        low, high = difference_interval(scores["shifted"], scores["reflected"])
        gain = scores["shifted"].mean() - scores["reflected"].mean()
        print(f"{name}, shifted minus reflected, {measure}: {gain:+.1f} ({low:.1f} to {high:.1f})")


if __name__ == "__main__":
    main()
