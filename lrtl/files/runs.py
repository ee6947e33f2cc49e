"""The files of a run's folder. The workflow reads them too, so this module imports no torch."""

from contextlib import suppress
from pathlib import Path
from typing import Any

import yaml

from lrtl.files.digests import digest_of
from lrtl.files.yaml_files import load_yaml

WEIGHTS, CONFIG = "weights.safetensors", "config.yaml"
FIXED_CAMERA = "fixed_camera.safetensors"  # of a self-trained run; it may hold no tensors
LOSS_WEIGHTS = "loss.safetensors"  # of a user's loss, if it is a module with any state
SNAPSHOTS = "snapshots"  # a folder of the run, and the key of its settings that lists their steps
SNAPSHOT_SUMS = "snapshot_sha256"  # the key with their checksums, by their paths in the run
CHECKPOINTS = "checkpoints"  # the key that describes the files from which a run was converted
TEACHERS = "teachers"  # the key with their weights and agreement in each video of self-training
CORRECTED = "corrected"  # the key with the names of each video's corrected frames, if there are any


def growing_metrics(run: Path) -> Path:
    """Find the metrics of a run in progress. They lie beside it, as its checkpoint does."""
    return Path(f"{run}.metrics.csv")


def snapshot_name(step: int) -> str:
    """Name the file in `SNAPSHOTS` with the averaged weights after so many steps."""
    return f"step{step:06d}.safetensors"


def read_settings(run: Path) -> dict[str, Any]:
    """Read a run's settings. They are empty if the file is missing or unreadable."""
    with suppress(OSError, ValueError, yaml.YAMLError):
        settings = load_yaml(run / CONFIG)
        return settings if isinstance(settings, dict) else {}
    return {}


def is_converted(run: Path) -> bool:
    """Tell whether `lrtl convert` has written a run."""
    return CHECKPOINTS in read_settings(run)


def is_self_trained(run: Path) -> bool:
    """Tell whether a run was trained on the pseudo-labels of teachers alone."""
    return TEACHERS in read_settings(run)


def check_snapshots(run: Path) -> dict[int, bool]:
    """Tell by step whether a run's snapshot is there, and is the one that its training wrote."""
    settings, is_intact = read_settings(run), {}
    for step in settings.get(SNAPSHOTS) or ():
        name = f"{SNAPSHOTS}/{snapshot_name(step)}"
        digest = digest_of(run / name)
        # A run of version 0.6.0 has only the checksum file beside each snapshot.
        stated = settings.get(SNAPSHOT_SUMS, {}).get(name)
        is_intact[step] = bool(digest and (digest.data == stated if stated else digest.intact))
    return is_intact
