"""What a format's writer is asked for."""

import shlex
from pathlib import Path
from typing import NamedTuple

from lrtl.clips.export.videos import Video


class Request(NamedTuple):
    """The content and options of an export."""

    videos: list[Video]
    out: Path  # where it will be; a writer gets a temporary path to write to
    with_frames: bool = False
    polygons: bool = False
    results: bool = False

    def shell(self, *parts: str) -> str:
        """Quote a path in the export for a shell."""
        return shlex.quote(str(self.out.joinpath(*parts)))

    def python(self, *parts: str) -> str:
        """Quote a path in the export for Python."""
        return repr(str(self.out.joinpath(*parts)))

    def where_frames_are(self) -> str:
        """Say where the frames are that an export without frames names."""
        roots = set()
        for video in self.videos:
            frame = video.frames[0]
            named = Path(video.folder, frame.file).parts
            if frame.original is None or frame.original.parts[-len(named) :] != named:
                return "It has no frames; add --with-frames to get a dataset with them."
            roots.add(str(frame.original.parents[len(named) - 1]))
        return f"Its frames are in {', '.join(sorted(roots))}; --with-frames copies them."
