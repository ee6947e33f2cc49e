"""A contact sheet of stored features."""

from pathlib import Path

import numpy as np

from lrtl.figures.sheets import SHEET_FRAMES, spaced, write_sheet
from lrtl.models.feature_store import FeatureStore
from lrtl.settings.stages import CELL


def feature_sheet(store: FeatureStore, name: str, out: Path) -> None:
    """Write a sheet (PNG) of frames, and their tokens' first three principal components as RGB."""
    held = store.held_frames()
    frames = held[spaced(len(held), SHEET_FRAMES)]
    stored = zip(*(store.read(t, "colours", "tokens") for t in frames), strict=True)
    colours, tokens = (np.stack(part).transpose(0, 2, 3, 1) for part in stored)
    _, axes = np.linalg.eigh(np.cov(tokens.reshape(-1, tokens.shape[-1]).T))
    projected = tokens @ axes[:, :-4:-1]
    projected -= projected.min((0, 1, 2))
    shown = (255 * projected / projected.max((0, 1, 2)).clip(1)).astype(np.uint8)
    rows = {"frame": [*colours], "features": [*shown.repeat(CELL, 1).repeat(CELL, 2)]}
    write_sheet(f"{name}: DINOv2 features", [*map(str, frames)], rows, [], out, 1.0)
