"""Defaults of earlier releases that were wrong."""

from typing import Any

FAULTS = {
    ("ema_cap", 0.9999): "the EMA decays more slowly than the authors'",
    ("affinity", "dino_vitb8"): "the cut compares other DINO features than the authors'",
    ("decoder", "paper"): "MaskFormer's masks are up to two pixels off",
    ("windows", "reflected"): "tracks are reflected at a video's ends, not shifted",
    ("excerpt_choice", "even"): "the moving object may be in no excerpt",
}
# These values are wrong only for one experiment.
FAULTS_OF = {
    "tracks_only": {("track_count", 1024): "tracks alone learn poor masks on most seeds"},
}


def fault_of(keys: tuple[str, ...], value: Any) -> str | None:
    """Describe what is wrong with the earlier value of a setting whose default has changed."""
    faults = FAULTS | (FAULTS_OF.get(keys[1], {}) if keys[0] == "experiments" else {})
    return next((text for fault, text in faults.items() if fault == (keys[-1], value)), None)
