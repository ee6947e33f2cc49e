"""Write a CSV table with a row per object and frame."""

from pathlib import Path

from lrtl.clips.export.regions import in_contact
from lrtl.clips.export.request import Request
from lrtl.clips.export.videos import TrackIds
from lrtl.files.cells import as_text

COLUMNS = "clip,frame,time,id,x,y,left,top,width,height,area,shot,object_id,repeated,contact"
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
                name, times = as_text(shot.masks.name), video.times(shot)
                repeated = shot.repeated()
                untimed += [video.name] * (None in times and video.name not in untimed)
                for (frame, _, regions), time in zip(shot.objects(), times, strict=True):
                    when = clip, frame.position, "" if time is None else _seconds(time)
                    is_repeat = "" if repeated is None else int(frame.name in repeated)
                    touching = in_contact(regions)
                    for region in regions:
                        centre = (f"{value:.2f}" for value in region.centre)
                        where = *centre, *region.box, region.area
                        row = *when, track_ids.of(shot, region), *where, name, region.id
                        row += is_repeat, int(region.id in touching)
                        file.write(",".join(map(str, row)) + "\n")
    lines, remedy = [], "give the frame rate with --fps of lrtl segment or lrtl predict"
    if untimed:
        lines.append(
            f"The time is empty for {', '.join(untimed)}, whose times are not known; {remedy}."
        )
    if assumed := [video.name for video in request.videos if video.has_assumed_times]:
        lines.append(f"The times of {', '.join(assumed)} assume 25 frames a second; {remedy}.")
    lines.append(f"Open it in a spreadsheet, or with pandas: read_csv({request.python()})")
    is_ascii = all(shot.masks.name.isascii() for video in request.videos for shot in video.shots)
    return "\n".join(lines if is_ascii else [*lines, EXCEL])


def _seconds(time: float) -> str:
    """Write a time to the microsecond, or with three decimals if these are exact."""
    return f"{time:.6f}".removesuffix("000")
