"""Find the subjects of recordings of real cut-outs and real scenes from DAVIS's training videos.

python -m bench.visits choose DAVIS-data.zip WORK --first 200   # the excerpts on each subject
python -m bench.visits train DAVIS-data.zip WORK 103 106 111    # J after training at laptop
python -m bench.visits cost DAVIS-data.zip WORK 5000            # time and memory of the choice

Seeds below 100 are for tuning. Each seed has one of `TROUBLES` for certain, and others by chance.
`--kind` selects among `KINDS`.
"""

import subprocess
import time
import tracemalloc
from collections.abc import Iterator
from functools import lru_cache
from itertools import cycle, islice, product
from pathlib import Path
from tempfile import TemporaryDirectory

import av
import cv2
import numpy as np
import pandas as pd
import yaml
from cyclopts import App

from bench.cut_outs import cut_out, empty_scene, read
from lrtl.activity.measure import sequence_activity
from lrtl.activity.placing import place_excerpts
from lrtl.commands.jobs import SNAKEMAKE
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.evaluate.learning import SCORES, score_snapshots
from lrtl.files.images import encode_jpeg, write_mask
from lrtl.media.decoding import decode
from lrtl.settings.excerpts import Excerpts
from lrtl.settings.layers import ROOT
from lrtl.settings.loading import load_config
from lrtl.settings.resolve import resolve

SIZE, QUAD = (480, 270), (0, 1, 5, 6)
SCENES = [
    "tennis",
    "rollerblade",
    "car-turn",
    "hike",
    "hockey",
    "motorbike",
    "bear",
    "lucia",
    "paragliding",
    "swing",
]
VISITORS = [
    "hike",
    "lucia",
    "bear",
    "car-turn",
    "horsejump-low",
    "elephant",
    "rhino",
    "flamingo",
    "dog-agility",
]
TROUBLES = ("clock", "leaves", "light", "handled", "cuts", "slow motion")
KINDS = ("visit", "steady", "steady and visit", "regular repeats", "irregular repeats")
GAITS = ("in place", "pacing", "belt")  # of a steady subject
MIN_SHOWN = 0.5  # fraction of the visitor's largest area, from which a frame shows it

app = App()


class Recording:
    """A visit to a fixed camera, a steady subject, or both. Frames can be drawn in any order."""

    def __init__(self, archive: Path, seed: int, kind: str = "visit") -> None:
        self.archive, self.seed, rng = archive, seed, np.random.default_rng(seed)
        self.troubles = [
            name for n, name in enumerate(TROUBLES) if n == seed % 6 or rng.random() < 0.3
        ]
        self.rate, self.length = int(rng.choice([10, 15, 25, 30])), int(rng.integers(300, 1500))
        self.slowed = 4 if "slow motion" in self.troubles else 1
        self.scenes = [self._scene(name) for name in rng.choice(SCENES, 3, replace=False)]
        self.cuts = np.sort(rng.integers(20, self.length - 20, 2 * ("cuts" in self.troubles)))
        stay = min(round(self.rate * self.slowed * 0.5 * 6 ** rng.random()), self.length // 4)
        self.visit = range(first := int(rng.integers(self.length - stay)), first + stay)
        self.visitor, self.height = rng.choice(VISITORS), 0.08 * 5 ** rng.random()
        self.course = rng.uniform((0.15, 0.35), (0.85, 0.75), (2, 2)) * SIZE
        self.course[1] += (self.course[0] - self.course[1]) * (1 - 1 / self.slowed)
        self.bush, self.noise = rng.uniform((0, 0), (0.75, 0.7)) * SIZE, rng.uniform(1, 5)
        self.phases, self.switch = rng.uniform(0, 7, 6), rng.integers(self.length)
        self.handling = rng.choice([0, self.length - 3 * self.rate])  # its first frame
        self.grain = rng.standard_normal((2 * SIZE[1], SIZE[0], 1), np.float32)
        self.steady, self.copies = range(0), np.ones(self.length, int)  # of each picture
        if "steady" in kind:
            self._add_steady(rng, has_visit="visit" in kind)
        if "repeats" in kind:
            self._slow_camera(rng, is_regular=kind.startswith("regular"))

    def _add_steady(self, rng, has_visit: bool) -> None:
        """Add a subject that moves all the time, beside a visit or only after it."""
        self.gait, self.subject = GAITS[self.seed % 3], rng.choice(VISITORS)
        self.home = rng.uniform((0.3, 0.4), (0.7, 0.7)) * SIZE
        self.size, is_later = 0.15 * 3.5 ** rng.random(), rng.random() < 0.5
        if has_visit and is_later:
            self.visit = range(
                first := int(rng.integers(self.length // 10)), first + len(self.visit)
            )
        start = self.visit.stop if has_visit else self.length // 5
        self.steady = range(start if is_later else 0, self.length)
        self.visit = self.visit if has_visit else range(0)

    def _slow_camera(self, rng, is_regular: bool) -> None:
        """Take fewer pictures a second, and store each several times."""
        fewer = int(rng.choice([2, 3, 5, 10] if is_regular else [2, 3]))
        count = self.length // fewer
        self.copies = np.full(count, fewer) if is_regular else rng.integers(1, 2 * fewer, count)
        self.rate = max(self.rate, 3 * fewer)
        stay = max(len(self.visit), 10 * fewer)  # enough pictures for an excerpt
        first = min(self.visit.start, self.copies.sum() - stay)
        self.length, self.visit = int(self.copies.sum()), range(first, first + stay)

    @property
    def taken(self) -> np.ndarray:
        """The time (F,) at which the picture of each frame was taken."""
        return (self.copies.cumsum() - self.copies).repeat(self.copies)

    def _scene(self, name: str) -> np.ndarray:
        return cv2.resize(empty_scene(self.archive, name), SIZE, interpolation=cv2.INTER_AREA)

    def frame(self, t: int) -> tuple[np.ndarray, np.ndarray]:
        """Draw a frame (H, W, 3) uint8, and the visitor's mask."""
        seconds, rng = t / self.rate / self.slowed, np.random.default_rng([self.seed, t])
        frame = self.scenes[np.searchsorted(self.cuts, t, "right")].astype(np.float32)
        alpha = np.zeros(SIZE[::-1], np.float32)
        if "leaves" in self.troubles:
            self._sway(frame, seconds)
        if t in self.steady:
            drawn = self._steady(seconds)
            frame = drawn[..., :3] + (1 - drawn[..., 3:]) * frame
        if t in self.visit:
            drawn = self._visitor(t - self.visit.start)
            frame, alpha = drawn[..., :3] + (1 - drawn[..., 3:]) * frame, drawn[..., 3].copy()
        if "light" in self.troubles:  # the shadow of a cloud, a switch, and a flash
            x = np.linspace(0, 5, SIZE[0], dtype=np.float32)[:, None]
            cloud = 1 - 0.3 * np.sin(x - 0.8 * seconds).clip(0) * (np.sin(seconds / 5) > 0.5)
            frame *= cloud * (0.6 if t >= self.switch else 1) * (1.6 if t % 211 == 100 else 1)
        if "handled" in self.troubles and 0 <= (held := (t - self.handling) / self.rate) < 3:
            frame, alpha = (self._handle(one, held) for one in (frame, alpha))
        frame += self.noise * self.grain[rng.integers(SIZE[1]) :][: SIZE[1]]
        frame = frame.clip(0, 255).astype(np.uint8)
        if "clock" in self.troubles:
            text = time.strftime("%H:%M:%S", time.gmtime(3590 + t // self.rate))
            frame[-22:], text = 0, text + f".{t % self.rate:02d}" * (self.seed % 4 == 0)
            cv2.putText(frame, text, (330, SIZE[1] - 5), 0, 0.6, (255, 255, 255), 2, cv2.LINE_AA)
        return frame, alpha > 0.5

    def _sway(self, frame: np.ndarray, seconds: float) -> None:
        """Draw a bush that sways in gusts."""
        (x, y), (rows, columns) = self.bush.astype(int), np.mgrid[:80, :120].astype(np.float32)
        gust = 0.15 + max(np.sin(seconds / 2 + self.phases[0]), 0) ** 2
        bend = 4 * gust * np.sin(6 * seconds + rows / 15 + columns / 25).astype(np.float32)
        leaves = read(self.archive, "bear", 0)[0][:160:2, 600:840:2]
        maps = np.float32([columns + bend, rows + bend / 2])
        frame[y : y + 80, x : x + 120] = cv2.remap(leaves, *maps, cv2.INTER_LINEAR, None, 2)

    def _visitor(self, t: int) -> np.ndarray:
        pose = min(t * 24 // (self.rate * self.slowed), 14)
        place = self.course[0] + (self.course[1] - self.course[0]) * t / len(self.visit)
        return _drawn(_sprite(self.archive, self.visitor, pose, self.height), place)

    def _steady(self, seconds: float) -> np.ndarray:
        pose, swing = abs(int(24 * seconds) % 28 - 14), np.sin(seconds * np.array([5, 3.7]))
        shift = {
            "in place": 0.06 * self.size * SIZE[1] * swing,
            "pacing": (0.25 * SIZE[0] * np.sin(seconds / 1.5), 0),
            "belt": ((seconds / 3 % 1 - 0.5) * 0.9 * SIZE[0], 0),
        }[self.gait]
        return _drawn(_sprite(self.archive, self.subject, pose, self.size), self.home + shift)

    def _handle(self, image: np.ndarray, held: float) -> np.ndarray:
        """Turn, tilt and blur a picture, as a hand does that sets up or fetches the camera."""
        moves = np.sin(np.pi * held / 3) * np.sin(held * np.arange(3, 9) + self.phases)
        matrix = np.eye(3) + np.array([[0, 0.2, 60], [0.2, 0, 40], [4e-4, 4e-4, 0]]) * np.resize(
            moves, (3, 3)
        )
        return cv2.blur(cv2.warpPerspective(image, matrix, SIZE, None, 1, 2), (5, 2))

    def film(self, path: Path) -> Iterator[tuple[int, np.ndarray]]:
        """Write H.264, and yield the masks of the visit with their frames."""
        with av.open(path, "w") as file:
            stream = file.add_stream("libx264", self.rate, {"crf": "23", "preset": "ultrafast"})
            stream.cctx.width, stream.cctx.height, stream.cctx.thread_count = *SIZE, 1
            draw = lru_cache(1)(self.frame)
            for t, taken in enumerate(self.taken.tolist()):
                frame, mask = draw(taken)
                file.mux(stream.encode(av.VideoFrame.from_ndarray(frame, "rgb24")))
                yield from [(t, mask)] * (taken in self.visit)
            file.mux(stream.encode())


@lru_cache(64)
def _sprite(archive: Path, name: str, pose: int, height: float) -> np.ndarray:
    first, picture = (cut_out(archive, name, n) for n in (0, pose))
    scale, alpha = height * SIZE[1] / first[..., 3].any(1).sum(), picture[..., 3:] / np.float32(255)
    picture = np.dstack([picture[..., :3] * alpha, alpha])
    return cv2.resize(picture, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)


def _drawn(sprite: np.ndarray, place: np.ndarray) -> np.ndarray:
    shift = place - np.argwhere(sprite[..., 3] > 0.5).mean(0)[::-1]
    return cv2.warpAffine(sprite, np.c_[np.eye(2), shift], SIZE)


def prepare(recording: Recording, folder: Path) -> Sequence:
    """Film a recording, and prepare it as the workflow would."""
    if not folder.exists():
        with TemporaryDirectory() as work:
            masks = [(f"{t:05d}", np.uint8(m)) for t, m in recording.film(Path(work, "a.mp4"))]
            frames = enumerate(map(encode_jpeg, decode(Path(work, "a.mp4"))))
            named = ((f"{t:05d}", data) for t, data in frames)
            about = masks, {}, recording.rate
            write_sequence(folder, "visits", folder.name, named, *about, skip_repeats=True)
    return Sequence.distinct(folder)


@app.command
def choose(
    archive: Path,
    work: Path,
    first: int = 0,
    count: int = 36,
    number: int = 3,
    kind: tuple[str, ...] = KINDS,
):
    """Count the excerpts that show each subject in a pair of distinct pictures."""
    rows = []
    for name, seed in product(kind, range(first, first + count)):
        video = prepare(recording := Recording(archive, seed, name), work / name / str(seed))
        whole, subjects = Sequence.open(video.folder), {}
        if areas := {int(stem): np.sum(whole.mask(int(stem))) for stem in whole.annotated}:
            subjects["visitor"] = {t for t in areas if areas[t] >= MIN_SHOWN * max(areas.values())}
        if recording.steady:
            subjects["steady"] = {*recording.steady}
        starts = place_excerpts(sequence_activity(video), Excerpts(number, QUAD))
        quads = [recording.taken[video.numbers[start + np.array(QUAD)]] for start in starts]
        pairs = [[{*quad[:2]}, {*quad[2:]}] for quad in quads]
        hits = {
            subject: sum(any(len(pair & shown) == 2 for pair in quad) for quad in pairs)
            for subject, shown in subjects.items()
        }
        true = {*np.flatnonzero(np.diff(recording.taken) == 0) + 1}
        wrong = len({*video.repeats} - true) / recording.length
        print(name, seed, recording.troubles, hits, f"of {len(starts)}", f"{wrong:.1%}", flush=True)
        rows.append(
            (name, min(hits.values()) > 0, max(hits.values()) > len(starts) / 2, 100 * wrong)
        )
    columns = ["kind", "every subject shown", "mostly on a subject", "% taken for repeats"]
    sums = dict(zip(columns[1:], ("sum", "sum", "mean"), strict=True))
    print(pd.DataFrame(rows, columns=columns).groupby("kind", sort=False).agg(sums).round(2))


@app.command
def train(archive: Path, work: Path, *seeds: int, number: int = 3):
    """Train `lrtl` on each recording alone, and score its visit. RAFT is beside the archive."""
    for seed, choice in product(seeds, ("even", "events")):
        if not (project := work.resolve() / f"project-{seed}").exists():
            (masks := project / "data/Annotations/visit").mkdir(parents=True)
            for t, mask in Recording(archive, seed).film(project / "data/visit.mp4"):
                write_mask(masks / f"{t:05d}.png", np.uint8(mask))
        mine = {"folder": "data", "samples": {"excerpts": number}}
        config = {"preset": "laptop", "excerpt_choice": choice, "datasets": {"mine": mine}}
        config |= {"mirror": str(archive.resolve().parent)}
        (project / "config.yaml").write_text(yaml.safe_dump(config))
        weights, visit = "results/runs/mine/lrtl/seed0/weights.safetensors", "mine/@annotated/visit"
        features = f"results/features/{visit}/dinov2-420x756.zarr"
        call = [*SNAKEMAKE, f"--snakefile={ROOT}/Snakefile", "--cores=1", weights, features]
        subprocess.run(call, cwd=project, check=True, capture_output=True)
        merging = load_config(project)["paper_merge"]
        score_snapshots(
            project / weights,
            [project / "results/datasets" / visit],
            out := project / f"{choice}-{number}.csv",
            out.with_suffix(".png"),
            affinity=merging["affinity"],
            affinity_floor=resolve(load_config(project), "mine", "lrtl")["merge"]["affinity_floor"],
            backbone_weights=project / "resources/weights/dinov2_small.safetensors",
            features=[project / features],
        )
        print(seed, choice, pd.read_csv(out).iloc[-1][SCORES].to_dict(), flush=True)


@app.command
def cost(archive: Path, work: Path, frames: int, seed: int = 100):
    """Time the choice, and the decoding alone, on a recording that is looped to some length."""
    short, folder = (
        prepare(Recording(archive, seed), work / f"visit/{seed}"),
        work / f"{seed}-{frames}",
    )
    if not folder.exists():
        files = islice(cycle(sorted(short.folder.glob("frames/*.jpg"))), frames)
        named = ((f"{t:05d}", path.read_bytes()) for t, path in enumerate(files))
        write_sequence(folder, "visits", folder.name, named, [], {}, short.rate)
    video, start = Sequence.open(folder), time.process_time()
    place_excerpts(sequence_activity(video), Excerpts(3, QUAD))
    middle = time.process_time()
    for t in range(frames):
        video.frame(t)
    print(f"choice {middle - start:.1f} s, decoding {time.process_time() - middle:.1f} s")
    tracemalloc.start()
    place_excerpts(sequence_activity(video), Excerpts(3, QUAD))
    print(f"the choice's arrays take at most {tracemalloc.get_traced_memory()[1] / 1e6:.1f} MB")


if __name__ == "__main__":
    cv2.setNumThreads(1)
    app()
