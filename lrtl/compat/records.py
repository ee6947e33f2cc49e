"""Records that earlier releases stored beside their data, in today's keys."""

from collections.abc import Mapping
from copy import deepcopy
from typing import Any

from lrtl.compat.config import IMPLIED_BY_VERSION_1, add_implied, move_keys
from lrtl.compat.removed import LOSS_KEYS

Record = dict[str, Any]

# A job's record keeps the subcommand that did its work before. That name is part of the hashes by
# which later outputs refer to the job.
FORMER_SUBCOMMANDS = {"self-train": "train"}
# These hashes also have flags that are gone, at the values with which they had no effect.
FORMER_FLAGS = {  # by a flag of their section
    "smoothness_weight": {"robust_track_weight": ["0"]},
    "steady": {"still": ["0"]},
}
# The other flags that are gone never counted at those values.
FORMER_DEFAULTS = {key: value for key, value in LOSS_KEYS.items() if key != "robust_track_weight"}


def unnumbered_format(record: Mapping[str, Any]) -> int:
    """Tell format version 1 from 2 by a key that version 2 added. Neither states its number."""
    if "annotated" in record:  # a sequence
        return 2 if "aspect" in record else 1
    if isinstance(record.get("network"), Mapping):  # a run
        return 2 if "resize" in record["network"] else 1
    if "tracker" in record:
        return 1 if "boundary" in record else 2
    return 1 if "estimator" in record and "content" not in record else 2


def migrate_store(stored: Record, wanted: Record) -> Record:
    """Complete the attributes of a store of version 1 with the wanted ones that it did not record.

    Its `boundary` is dropped. Readers take each window from the store, whichever it was.
    """
    if "format" in stored or unnumbered_format(stored) > 1:
        return stored
    migrated = wanted | {key: value for key, value in stored.items() if key != "boundary"}
    if isinstance(stored.get("flow"), dict):
        migrated["flow"] = wanted.get("flow", {}) | stored["flow"]
    return migrated


def migrate_run(settings: Record) -> Record:
    """Rewrite the settings of a run or a checkpoint in today's keys."""
    if "format" in settings or unnumbered_format(settings) > 1:
        return settings
    settings = deepcopy(settings)
    settings["network"] = IMPLIED_BY_VERSION_1["network"] | settings["network"]
    if "losses" in settings and "training" in settings:  # a converted run has neither
        trained = {name: settings[name] for name in ("network", "losses", "training")}
        move_keys(trained)
        add_implied(trained)
        trained["samples"]["boundary"] = settings["tracks"]["boundary"]
        trained["samples"]["track_floor"] = trained["samples"]["track_visibility"]
        settings |= trained
    return settings
