"""Write the viewer: one page that has the summaries of some shots, and plays their videos."""

import hashlib
import json
from collections.abc import Sequence
from importlib.resources import files
from pathlib import Path
from typing import Any

import numpy as np

from lrtl.clips.distances import MAX_APART_FRAMES, MAX_GAP, MIN_GAP
from lrtl.figures.overlays import object_colour
from lrtl.files.images import natural
from lrtl.files.whole import whole_file
from lrtl.objects.stability import MIN_STABILITY

Summary = dict[str, Any]

VIEWER, VIEWER_MARK = "index.html", b'<div id="overview" hidden>'
CHECKSUM_MARK = b"<!-- sha256 "  # begins the last line of a viewer, and tells whether it was edited
SCRIPTS = (  # in this order
    *("common", "commands", "outlines", "labels", "drawing", "paths", "contacts", "repairs"),
    *("overview", "shot", "zoom", "breaks", "player", "input", "route"),
)
MAX_JITTER = 0.001  # seconds by which the viewer's times may differ from those of the frames


def write_page(viewer: Path, summaries: list[Summary], damage: Sequence[str] = ()) -> None:
    """Write a viewer, given shots with their `source`, and remarks on damaged videos."""
    shots = [compact(one) | {"source": Path(one["source"]).name} for one in summaries]
    shots.sort(key=lambda one: natural(one["name"]))
    colours = [object_colour(number) for number in range(1, 256)]  # which then repeat
    data = {"shots": shots, "colours": colours, "min_stability": MIN_STABILITY, "damage": damage}
    data["limits"] = {"minGap": MIN_GAP, "maxJoinedGap": MAX_GAP, "maxApart": MAX_APART_FRAMES}
    text = json.dumps(data, ensure_ascii=False, separators=(",", ":")).replace("<", "\\u003c")
    page = _source("page.html").replace("{{style}}", _source("style.css"))
    page = page.replace("{{script}}", script())
    content = page.replace("{{data}}", text).encode("utf-8", "backslashreplace")
    with whole_file(viewer, record=False) as path:
        path.write_bytes(_with_checksum(content))


def script() -> str:
    """Join the viewer's scripts, because a page on disk cannot import modules."""
    return "\n".join(_source(f"{name}.js") for name in SCRIPTS)


def is_viewer(page: Path) -> bool:
    """Tell whether a page is as lrtl wrote it. Those of earlier releases have no checksum."""
    whole = page.read_bytes().replace(b"\r\n", b"\n") if page.is_file() else b""
    content, mark, _ = whole.rpartition(CHECKSUM_MARK)
    return whole == _with_checksum(content) if mark else VIEWER_MARK in whole


def compact(summary: Summary) -> Summary:
    """Replace numbered frames by their count, and regular times by their step."""
    frames, times = summary["frames"], summary["times"]
    if isinstance(frames, list) and frames == [f"{number:05d}" for number in range(len(frames))]:
        summary = summary | {"frames": len(frames)}
    if isinstance(times, list) and len(times) > 1:
        step = times[-1] / (len(times) - 1)
        if np.abs(times - step * np.arange(len(times))).max() <= MAX_JITTER:
            summary = summary | {"times": step}
    return summary


def _source(name: str) -> str:
    return files(__package__ or "").joinpath("viewer", name).read_text("utf-8")


def _with_checksum(content: bytes) -> bytes:
    return content + CHECKSUM_MARK + f"{hashlib.sha256(content).hexdigest()} -->\n".encode()
