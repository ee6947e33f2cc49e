"""What people get of clips that were segmented: masks, pictures, a line for each, and a page."""

import json
import shutil
from html import escape
from pathlib import Path
from urllib.parse import quote

import numpy as np

from lrtl.commands.clip_masks import MADE_OF, OBJECTS, Clip, find_clips, read_sources
from lrtl.datasets.clips import Shot
from lrtl.figures.videos import write_video
from lrtl.files.images import PALETTE, read_mask, write_mask
from lrtl.files.verify import faults_of
from lrtl.files.whole import SUMS, copy_product, whole_file, whole_folder
from lrtl.masks.moving import ABOUT as MOTION
from lrtl.masks.moving import describe, moves
from lrtl.masks.objects import ABOUT
from lrtl.masks.stability import DOUBTFUL
from lrtl.media.bars import Bars
from lrtl.media.decoding import decode
from lrtl.media.paths import name_of

MOTION_SHEET = "_motion"  # behind a clip's name: a picture of its flow and tracks
LIMITS = (
    "slow motion is seen with --every N, and what is narrower than a fiftieth of a frame in a "
    "cropped clip; what fills most of a frame is taken for the background"
)
PAGE = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>What moves</title>
<style>
body {{ font: 15px sans-serif; color: #1e1e1e; margin: 24px auto; max-width: 1200px; }}
body {{ padding: 0 12px; }}
.pair {{ position: relative; max-width: 900px; }}
.pair img {{ position: absolute; inset: 0; height: 100%; clip-path: inset(0 0 0 50%); }}
video, img {{ display: block; width: 100%; background: #000; }}
input {{ width: min(100%, 600px); vertical-align: middle; }}
label {{ display: block; margin: 8px 0; }}
table {{ border-collapse: collapse; font-variant-numeric: tabular-nums; margin: 12px 0; }}
table {{ display: block; overflow-x: auto; }}
th, td {{ padding: 3px 12px; text-align: right; border-bottom: 1px solid #ddd; }}
td span {{ display: inline-block; width: 1em; height: 1em; vertical-align: -2px; }}
</style>
<h1>What moves</h1>
{sections}
<script>
document.querySelectorAll("section").forEach(section => {{
  const video = section.querySelector("video"), objects = section.querySelector(".pair img");
  const [frame, parted] = section.querySelectorAll("input");
  const shown = section.querySelector("output"), play = section.querySelector("button");
  const names = JSON.parse(section.dataset.names);
  const show = index => {{
    objects.src = `${{section.dataset.objects}}/${{encodeURIComponent(names[index])}}.png`;
    objects.alt = `Objects of frame ${{names[index]}}`;
    frame.value = index;
    shown.value = names[index];
  }};
  const follow = (now, about) => {{
    const index = Math.floor(about.mediaTime / video.duration * names.length + 0.5);
    if (!video.paused) show(Math.min(names.length - 1, index));
    video.requestVideoFrameCallback?.(follow);
  }};
  video.requestVideoFrameCallback?.(follow);
  video.addEventListener("play", () => play.textContent = "Pause");
  video.addEventListener("pause", () => play.textContent = "Play");
  play.addEventListener("click", () => video.paused ? video.play() : video.pause());
  frame.addEventListener("input", () => {{
    video.pause();
    video.currentTime = (+frame.value + 0.5) * video.duration / names.length;
    show(+frame.value);
  }});
  parted.addEventListener("input", () => {{
    objects.style.clipPath = `inset(0 0 0 ${{parted.value}}%)`;
  }});
  show(0);
}});
</script>
</html>
"""
SECTION = """<section data-names="{names}" data-objects="{objects}" aria-label="{title}">
<h2>{title}</h2>
<p>{remark}</p>
<div class="pair">
<video src="{video}" loop muted playsinline aria-label="What moves, in red"></video>
<img alt="Objects">
</div>
<label>Frame <input type="range" min="0" max="{last}" value="0"> <output></output></label>
<label>Picture and objects <input type="range" min="0" max="100" value="50"></label>
<button type="button">Play</button>
{table}
<details><summary>Some frames side by side</summary>
<img src="{sheet}" alt="Frames of {title}"></details>
<details><summary>Flow and tracks</summary>
<img src="{motion}" alt="Flow and tracks of {title}"></details>
</section>
"""


def claim_names(shots: list[Shot], out: Path) -> None:
    """Write to `MADE_OF` in a folder that it has the masks of these shots, and of which clips.

    Raises:
        ValueError: there are masks of another clip with the name of one of these shots, or a file
            that no call has made.
    """
    record = out / MADE_OF
    known = read_sources(out)
    made = {shot.name: [shot.clip, shot.content] for shot in shots}
    names = known | made
    for taken in (f"{name}{suffix}" for name in names for suffix in (OBJECTS, MOTION_SHEET)):
        if taken in names:
            other = taken.removesuffix(OBJECTS).removesuffix(MOTION_SHEET)
            remedy = "name another folder with -o, or rename one of the clips"
            raise ValueError(f"{out} cannot have clips called {other} and {taken}; {remedy}")
    for name, about in made.items():
        there = [path for path in (out / file for file in made_of(name)) if path.is_file()]
        if there and name not in known and not (out / name).exists():
            raise ValueError(
                f"{there[0]} would be replaced; name another folder with -o, or move it"
            )
        if (out / name).exists() and not {*about} & {*known.get(name, about)}:
            other = f"{out / name} has the masks of {known[name][0]}, not of {about[0]}"
            raise ValueError(f"{other}; name another folder with -o, or rename the clip")
    with whole_file(record, record=False) as path:
        path.write_text(json.dumps(known | made, indent=1) + "\n")


def remove_former(shots: list[Shot], done: list[Shot], out: Path) -> None:
    """Remove what was made of clips when they were cut into other shots, unless it was changed.

    Args:
        shots: all that clips have now.
        done: those of them that there are masks of.
        out: the folder.
    """
    record = out / MADE_OF
    known = read_sources(out)  # also what other calls have added since
    gone = [
        name
        for name in known.keys() - {shot.name for shot in shots}
        if any(_was_of(known[name], shot) for shot in done) and not _changed(name, out)
    ]
    if there := [name for name in sorted(gone) if (out / name).exists()]:
        print(f"{out}: {', '.join(there)} removed, as the clip has other shots now")
    for path in (out / file for name in gone for file in made_of(name)):
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink(missing_ok=True)
    left = {name: about for name, about in known.items() if name not in gone}
    with whole_file(record, record=False) as path:
        path.write_text(json.dumps(left, indent=1) + "\n")


def made_of(shot: str) -> list[str]:
    """What is delivered of a shot: folders of masks and objects, the overlay and two sheets."""
    pictures = (f"{shot}{end}" for end in (".mp4", ".png", f"{MOTION_SHEET}.png"))
    return [shot, shot + OBJECTS, *pictures]


def check_unchanged(shots: list[Shot], out: Path) -> None:
    """Stop before masks or objects are made anew that somebody has changed since."""
    for path in (path for shot in shots for path in _changed(shot.name, out)):
        remedy = "move the folder elsewhere, or remove it, to have it made anew"
        raise ValueError(f"{path} was changed since it was made; {remedy}")


def _changed(shot: str, out: Path) -> list[Path]:
    """Masks and objects of a shot that are not as they were made."""
    folders = [folder for folder in (out / shot, out / (shot + OBJECTS)) if folder.exists()]
    return [path for folder in folders for path, fault in faults_of(folder) if fault]


def _was_of(about: list[str], shot: Shot) -> bool:
    """Whether what something was made of, its path and content, is the clip of a shot.

    That may have been moved, or have changed, but a copy of another name is a clip of its own.
    """
    alike = name_of(Path(about[0])) == name_of(Path(shot.clip))
    return alike and not {*about}.isdisjoint([shot.clip, shot.content])


def deliver(shot: Shot, results: Path, out: Path, run: Path) -> None:
    """Copy a shot's masks, objects and pictures to where they are looked for."""
    name, pictures = shot.name, results / "pictures"
    for copy, made in (
        (f"{name}.mp4", pictures / run / f"{name}.mp4"),
        (f"{name}.png", pictures / run / f"{name}.png"),
        (f"{name}{MOTION_SHEET}.png", pictures / f"{run.parts[0]}/motion/{name}.png"),
    ):
        with whole_file(out / copy, record=False) as path:
            if any(shot.bars) and made.suffix == ".mp4":  # masks are laid over it
                write_video(map(shot.bars.put_back, decode(made)), path, shot.rate, shot.aspect)
            else:
                shutil.copyfile(made, path)
    for product, copy in (("masks", name), ("objects", name + OBJECTS)):
        copy_product(results / product / run / name, out / copy)
        if any(shot.bars):
            _put_bars_back(out / copy, shot.bars)


def _put_bars_back(folder: Path, bars: Bars) -> None:
    """Make masks of pictures masks of frames, which have bars beside these."""
    with whole_folder(folder) as whole:
        for path in folder.iterdir():
            if path.suffix == ".png":
                write_mask(whole / path.name, bars.put_back(read_mask(path)))
            elif path.name != SUMS:
                shutil.copyfile(path, whole / path.name)


def remark(shot: str, out: Path) -> str | None:
    """What to say of a shot: that nothing moves in it, or that its masks are doubtful."""
    path, sheet = out / shot / MOTION, out / f"{shot}.png"
    motion = json.loads(path.read_text()) if path.exists() else None  # there is none at still 0
    if motion and not moves(motion):
        return f"{shot}: its masks are empty, {describe(motion)}; {LIMITS}"
    steady = json.loads((out / (shot + OBJECTS) / ABOUT).read_text())["stability"]
    masks = (out / shot).glob("*.png")
    if steady is None and not any(read_mask(mask).any() for mask in masks):
        return f"{shot}: its masks are empty, nothing was found that moves on its own; {LIMITS}"
    if steady is None or steady < DOUBTFUL:
        return f"{shot}: doubtful, its foreground is not steady ({steady}); see {sheet}"
    if motion and 2 * motion["frames"] < motion["of"]:
        return f"{shot}: {describe(motion)}; of others what goes on from these stays, see {sheet}"
    return None


def write_page(out: Path) -> None:
    """Write `index.html` beside the clips in a folder: videos, objects by frame, what is doubtful.

    It needs these files and no network.
    """
    clips = [clip for clip in find_clips(out) if (clip.masks[0].parent / ABOUT).exists()]
    with whole_file(out / "index.html", record=False) as path:
        path.write_text(PAGE.format(sections="".join(_section(clip, out) for clip in clips)))


def _section(clip: Clip, out: Path) -> str:
    names = [mask.stem for mask in clip.masks]
    return SECTION.format(
        title=escape(clip.name),
        names=escape(json.dumps(names)),
        objects=escape(quote(clip.name + OBJECTS)),
        video=escape(quote(f"{clip.name}.mp4")),
        sheet=escape(quote(f"{clip.name}.png")),
        motion=escape(quote(f"{clip.name}{MOTION_SHEET}.png")),
        last=len(names) - 1,
        remark=escape(remark(clip.name, out) or ""),
        table=_table(clip),
    )


def _table(clip: Clip) -> str:
    """In which frames every object is, how many of those between it misses, and its size."""
    found = json.loads((clip.masks[0].parent / ABOUT).read_text())["found"]
    if not found:
        return "<p>No object was found.</p>"
    colours = np.reshape(PALETTE, (-1, 3)).tolist()
    rows = [
        f'<tr><td><span style="background: rgb{tuple(colours[int(number)])}"></span> {number}'
        f"<td>{seen['frames']}<td>{escape(seen['first'])}<td>{escape(seen['last'])}"
        f"<td>{seen['missed']}<td>{seen['share']:.1%}"
        for number, seen in found.items()
    ]
    head = "<tr><th>object<th>frames<th>first<th>last<th>missed<th>of the picture"
    return f"<table>{head}{''.join(rows)}</table>"
