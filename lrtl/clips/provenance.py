"""Tell whether a network was trained on a clip, so that advice on its masks can be followed."""

import filecmp
from contextlib import suppress
from pathlib import Path

from lrtl.datasets.registry import datasets_of, folders_of
from lrtl.files.runs import read_settings
from lrtl.postprocess.doubts import SAMPLED, TRAINED_ON
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.loading import user_config

MANY_VIDEOS = 100  # the default `self_training.max_videos`


def provenance(run: Path, clip: Path) -> dict[str, bool]:
    """Give those of the findings `TRAINED_ON` and `SAMPLED` that apply.

    A clip is compared with the videos of the run's project. A copied run has only their names.
    """
    names = read_settings(run).get("sequences") or []
    is_trained_on = clip.stem in names
    with suppress(OSError, ValueError, LookupError):
        is_trained_on = any(_is_same(clip, one) for one in _recordings(run.resolve(), names))
    return (
        {TRAINED_ON: True} if is_trained_on else {SAMPLED: True} if names[MANY_VIDEOS - 1 :] else {}
    )


def _recordings(run: Path, names: list[str]) -> list[Path]:
    """Find some sequences of the user's dataset that a run was trained on."""
    project, dataset = run.parents[4], run.parts[-3]
    config = layered(ROOT, [*filter(None, [user_config(project)])])
    config = {"datasets": {dataset: {"folder": str(project / folders_of(config)[dataset])}}}
    folder = datasets_of(config)[dataset]
    return [folder.recording(name) for name in names if name in folder.SEQUENCES]


def _is_same(clip: Path, recording: Path) -> bool:
    return clip.samefile(recording) or filecmp.cmp(clip, recording)
