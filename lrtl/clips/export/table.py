"""Write a CSV table with a row per object and frame."""

import re
from pathlib import Path

from lrtl.clips.export.request import Request
from lrtl.clips.export.videos import TrackIds

COLUMNS = "clip,frame,time,id,x,y,left,top,width,height,area,shot,object_id"
# A spreadsheet would evaluate such text, or turn it into a number, a date or a truth value.
NOT_TEXT = re.compile(r"'*(\s*[=+\-@]|[\t\r\n]|[\d\s.,:/%+-]+(e[+-]?\d+)?\Z|(true|false)\Z)", re.I)


def write_csv(request: Request, path: Path) -> str:
    """Write the place and size of every object in every frame; docs/export.md has the columns."""
    untimed = []
    with open(path, "w", encoding="utf-8", errors="backslashreplace", newline="") as file:
        print(COLUMNS, file=file)
        for video in request.videos:
            clip, track_ids = as_text(video.name), TrackIds()
            for shot in video.shots:
                name, times = as_text(shot.masks.name), video.times(shot)
                untimed += [video.name] * (None in times and video.name not in untimed)
                for (frame, _, regions), time in zip(shot.objects(), times, strict=True):
                    when = clip, frame.position, "" if time is None else f"{time:.3f}"
                    for region in regions:
                        centre = (f"{value:.2f}" for value in region.centre)
                        where = *centre, *region.box, region.area
                        row = *when, track_ids.of(shot, region), *where, name, region.id
                        file.write(",".join(map(str, row)) + "\n")
    load = f"Open it in a spreadsheet, or with pandas: read_csv({request.python()})"
    if untimed:
        return f"The time is empty for {', '.join(untimed)}, whose times are not known.\n{load}"
    return load


def as_text(text: str) -> str:
    """Make a CSV cell that a spreadsheet shows as text, with an apostrophe in front if needed.

    >>> print(*map(as_text, ["cam_1", "=1+1", "007", "a;b"]))
    cam_1 "'=1+1" "'007" "a;b"
    """
    text = f"'{text}" if NOT_TEXT.match(text) else text
    return text if re.fullmatch(r"[\w.-]*", text) else '"{}"'.format(text.replace('"', '""'))
