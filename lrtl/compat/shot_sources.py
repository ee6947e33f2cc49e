"""Find the source of a shot in an output folder of the first release, which has no shots.json."""

import json
from pathlib import Path


def first_release_source(work: Path, shot: str) -> Path | None:
    """Return the clip that the first release recorded for a shot in its `pipeline` folder."""
    for group in ("together", shot):
        path = work / group / "resources/clips" / f"{shot}.json"
        if path.is_file() and "changed" in (record := json.loads(path.read_text())):
            return Path(record["clip"])
    return None


def is_first_release(masks: Path) -> bool:
    """Tell whether the first release wrote a folder of masks: its checksum file lists itself.

    That release named masks by the frame's index, also where the clip was a folder of frames.
    """
    record = masks / "SHA256SUMS"
    return record.is_file() and b"  SHA256SUMS\n" in record.read_bytes()
