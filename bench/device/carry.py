"""What a training on another machine needs, small: `python -m bench.device.carry MIRROR FOLDER`.

Writes the first frames of up to ten sequences of DAVIS, with their masks, and RAFT-small's weights
into FOLDER under their published names, to be named there by LRTL_MIRROR: 33 MB for 40 frames.
"""

import argparse
import shutil
import zipfile
from pathlib import Path

ARCHIVE, WEIGHTS = "DAVIS-data.zip", "raft-small.pth"
FRAMES, MASKS = "DAVIS/JPEGImages/480p/", "DAVIS/Annotations/480p/"
SEQUENCES = 10


def main() -> None:
    """Reduce the archive and copy the weights."""
    parser = argparse.ArgumentParser(prog="python -m bench.device.carry", description=__doc__)
    parser.add_argument("mirror", type=Path)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--frames", type=int, default=40, help="of every sequence, at most")
    arguments = parser.parse_args()
    arguments.folder.mkdir(parents=True, exist_ok=True)
    out = arguments.folder / ARCHIVE
    names = reduce(arguments.mirror / ARCHIVE, out, arguments.frames)
    if (arguments.mirror / WEIGHTS).exists():
        shutil.copy(arguments.mirror / WEIGHTS, arguments.folder)
    print(f"{', '.join(names)}: {out.stat().st_size / 2**20:.1f} MiB")


def reduce(archive: Path, out: Path, frames: int) -> list[str]:
    """Copy the first frames and masks of the first sequences; returns their names."""
    with zipfile.ZipFile(archive) as source:
        files: dict[str, list[str]] = {}
        for name in sorted(source.namelist()):
            folder, _, file = name.rpartition("/")
            if name.startswith((FRAMES, MASKS)) and file:
                files.setdefault(folder + "/", []).append(name)
        sequences = [f.removeprefix(FRAMES).strip("/") for f in files if f.startswith(FRAMES)]
        sequences = sequences[:SEQUENCES]
        with zipfile.ZipFile(out, "w") as small:  # stored: JPEG and PNG are packed already
            for folder in (f"{root}{name}/" for name in sequences for root in (FRAMES, MASKS)):
                for name in files[folder][:frames]:
                    small.writestr(name, source.read(name))
    return sequences


if __name__ == "__main__":
    main()
