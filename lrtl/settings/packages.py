"""The optional packages that settings call for."""

from collections.abc import Iterator, Mapping
from typing import Any

from lrtl.machine.packages import DENSE_CRF, TRACKER_CODE, TRANSFORMERS, Package
from lrtl.settings.methods import TRACKERS


def packages_for(settings: Mapping[str, Any]) -> Iterator[tuple[str, Package]]:
    """List the packages that some settings import, each with the method that needs it.

    The keys are those within the sections, such as `tracker`, which are also the names of flags.
    """
    tracker, network = settings.get("tracker", ""), settings.get("network", "")
    if tracker in TRACKERS and TRACKERS[tracker].environment in TRACKER_CODE:
        yield f"The tracker {tracker}", TRACKER_CODE[TRACKERS[tracker].environment]
    if network.startswith(("maskformer_swin", "maskformer_resnet")):
        yield f"The network {network}", TRANSFORMERS
    if settings.get("outlines", "").startswith("sam") or settings.get("tracking") == "sam2":
        yield "Segment Anything", TRANSFORMERS
    if "crf" in (settings.get("outlines"), settings.get("touching")):
        yield "The dense CRF", DENSE_CRF
