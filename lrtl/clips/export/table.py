"""Write a CSV table with a row per object and frame."""

from collections.abc import Iterator, Sequence
from pathlib import Path

from lrtl.clips.export.request import Request
from lrtl.clips.export.videos import Shot, TrackIds
from lrtl.clips.shot_data.measures import SUBPIXELS
from lrtl.files.cells import as_text

COLUMNS = "clip,frame,time,id,x,y,left,top,width,height,area,shot,object_id,repeated,contact"
CHUNK_ROWS = 10_000  # that are Python objects at once
EXCEL = "For Excel to show the names, use Data > From Text/CSV and choose UTF-8."


def write_csv(request: Request, path: Path) -> str:
    """Write the place and size of every object in every frame; docs/export.md has the columns."""
    untimed = []
    # A byte-order mark would become part of the first column's name in programs that read UTF-8.
    with open(path, "w", encoding="utf-8", errors="backslashreplace", newline="") as file:
        print(COLUMNS, file=file)
        for video in request.videos:
            clip, track_ids = as_text(video.name), TrackIds()
            for shot in video.shots:
                times = video.times(shot)
                untimed += [video.name] * (None in times and video.name not in untimed)
                file.writelines(_lines(clip, shot, times, track_ids))
    lines, remedy = [], "give the frame rate with --fps of lrtl segment or lrtl predict"
    if untimed:
        lines.append(
            f"The time is empty for {', '.join(untimed)}, whose times are not known; {remedy}."
        )
    if assumed := [video.name for video in request.videos if video.has_assumed_times]:
        lines.append(f"The times of {', '.join(assumed)} assume 25 frames a second; {remedy}.")
    lines.append(f"Open it in a spreadsheet, or with pandas: read_csv({request.python()})")
    is_ascii = all(shot.data.name.isascii() for video in request.videos for shot in video.shots)
    return "\n".join(lines if is_ascii else [*lines, EXCEL])


def _lines(
    clip: str, shot: Shot, times: Sequence[float | None], track_ids: TrackIds
) -> Iterator[str]:
    measures, name, repeated = shot.data.measure(), as_text(shot.data.name), shot.data.repeated()
    offset = track_ids.offset(shot, int(measures.rows["id"].max(initial=0)))
    in_contact = measures.in_contact()
    for start in range(0, len(measures.rows), CHUNK_ROWS):
        part = slice(start, start + CHUNK_ROWS)
        for row, touches in zip(
            measures.rows[part].tolist(), in_contact[part].tolist(), strict=True
        ):
            t, number, x, y, left, top, width, height, area = row
            frame, time = shot.frames[t], times[t]
            when = f"{frame.position},{'' if time is None else _seconds(time)}"
            where = f"{x / SUBPIXELS:.2f},{y / SUBPIXELS:.2f},{left},{top},{width},{height},{area}"
            is_repeat = "" if repeated is None else int(frame.name in repeated)
            flags = f"{is_repeat},{touches:d}"
            yield f"{clip},{when},{offset + number},{where},{name},{number},{flags}\n"


def _seconds(time: float) -> str:
    """Write a time to the microsecond, or with three decimals if these are exact."""
    return f"{time:.6f}".removesuffix("000")
