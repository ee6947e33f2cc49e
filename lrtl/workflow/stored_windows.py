"""Keep the stored tracks of earlier releases, although the default windows or tracker differ.

CoTracker's tracks of DAVIS take about 200 GPU hours, so only the user's own setting replaces them.
"""

import glob
import logging
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from lrtl.files.formats import store_attributes
from lrtl.settings.layers import overlay
from lrtl.settings.overridden import Keys
from lrtl.settings.resolve import named_layers, resolve, resolve_store
from lrtl.workflow.replacing import REPLACED, RESULTS

logger = logging.getLogger(__name__)


def keep_windows(config: dict[str, Any], stated: Mapping[Keys, Any]) -> dict[str, list[str]]:
    """List by dataset the stores that keep their reflected windows, and give notice of them.

    Args:
        config: the checked config.
        stated: the user's own settings.
    """
    kept: dict[str, list[str]] = {}
    for dataset, name in sorted(_reflected_stores()):
        with suppress(ValueError):  # the config no longer has this dataset or store
            if _shifts_by_default(config, stated, dataset, name):
                kept.setdefault(dataset, []).append(name)
    for dataset, names in kept.items():
        logger.warning(
            f"The stored tracks of {dataset} ({', '.join(names)}) have reflected windows, and keep "
            "them. New projects shift their windows, as LRTL's authors do. The setting "
            f"`datasets: {{{dataset}: {{tracks: {{windows: shifted}}}}}}` computes these tracks "
            "again, and `reflected` in its place ends this notice."
        )
    return kept


def keep_tracker(config: dict[str, Any], stated: Mapping[Keys, Any]) -> None:
    """Keep `long_flow`, and so all frames, for the datasets that have such tracks. Give notice."""
    for dataset in sorted(dataset for dataset, name in _reflected_stores() if name == "long_flow"):
        with suppress(ValueError):  # the config no longer has this dataset
            places = [place for place, _ in named_layers(config, dataset)]
            own = {keys[-2:] for keys in stated if keys[:-2] in places[1:]}
            tracker = resolve(config, dataset)["tracks"]["tracker"]
            if tracker != "long_dis" or ("tracks", "tracker") in own:
                continue
            kept = {"tracks": {"tracker": "long_flow"}}
            config["datasets"] = overlay(config["datasets"], {dataset: kept})
            logger.warning(
                f"{dataset} has complete stores of the tracker long_flow, and keeps using them. "
                "New projects train on excerpts, which is faster for new videos. To do so, "
                f"set `datasets: {{{dataset}: {{tracks: {{tracker: long_dis}}}}}}`. "
                "docs/upgrading.md has the lines that end this notice."
            )


def _reflected_stores() -> set[tuple[str, str]]:
    """Find the dataset and the name of such stores, whether finished, unfinished or replaced."""
    found = set()
    for root in (RESULTS, REPLACED):
        for store in map(Path, glob.iglob(f"{root}/tracks/*/*/*.zarr*")):  # it follows links
            with suppress(OSError, ValueError, KeyError, TypeError):  # a damaged store
                if "windows" not in store_attributes(store):
                    found.add((store.parts[-3], store.name.partition(".zarr")[0]))
    return found


def _shifts_by_default(
    config: dict[str, Any], stated: Mapping[Keys, Any], dataset: str, name: str
) -> bool:
    places = [(*place, "tracks") for place, _ in named_layers(config, dataset)]
    own = [stated.get((*place, "windows")) for place in (*places, ("stores", "tracks", name))]
    tracks = resolve_store(config, dataset, "tracks", name)["tracks"]
    return tracks.get("windows") == "shifted" and "shifted" not in own
