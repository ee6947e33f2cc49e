"""What several files of tests share."""

import tarfile
from pathlib import Path


def unpack_outputs(folder):
    with tarfile.open(Path(__file__).parent / "data/outputs.tar.xz") as archive:
        archive.extractall(folder, filter="data")
    return folder
