"""Recognise masks that the first release named."""

from pathlib import Path


def is_first_release(masks: Path) -> bool:
    """Tell whether the first release wrote a folder of masks: its checksum file lists itself.

    That release named masks by the frame's index, also where the clip was a folder of frames.
    """
    record = masks / "SHA256SUMS"
    return record.is_file() and b"  SHA256SUMS\n" in record.read_bytes()
