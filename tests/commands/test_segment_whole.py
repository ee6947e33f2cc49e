"""A clip segmented whole, by calls that were ended in its training and went on."""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from pathlib import Path

import numpy as np
import pytest

import lrtl
from lrtl.clips.qualities import Options
from lrtl.commands import workflow_run
from lrtl.commands.jobs import ROOT, Stopped
from lrtl.commands.segment import segment_paths
from lrtl.commands.show import show
from lrtl.datasets.layout import write_sequence
from lrtl.evaluate.score import score
from lrtl.files.images import encode_jpeg, read_mask
from lrtl.files.verify import verify
from lrtl.files.whole import STAMP
from tests.commands.helpers import SHORT, pan
from tests.datasets.videos import write_video

pytestmark = pytest.mark.long

BARE = {"PATH": "/usr/bin:/bin", "PYTHONPATH": str(ROOT), "OMP_NUM_THREADS": "1"}
HOMELESS = BARE | {"HOME": "/proc/home", "TMPDIR": "/proc/tmp"}
CALL = """
from pathlib import Path
import logging, sys
from lrtl.clips.qualities import Options
from lrtl.commands.segment import segment_paths
from tests.commands.helpers import SHORT
logging.getLogger("lrtl").setLevel(logging.INFO)
logging.getLogger("lrtl").addHandler(logging.StreamHandler(sys.stdout))
segment_paths([Path("-a [b]; $c & d.mp4")], Path("out"), Options("fast", SHORT, cores=2))
"""
WEIGHTS = "runs/clips/taught/seed0/weights.safetensors"


@pytest.fixture(scope="module")
def delivered(tmp_path_factory):
    """What is made of a clip of a hard name, by a Python that is not on PATH, without a home.

    It has a cut. The call goes on after Ctrl-C, and after a kill, which leaves Snakemake's lock.
    """
    folder = tmp_path_factory.mktemp("own")
    write_video(folder / "-a [b]; $c & d.mp4", pan(0, 10) + pan(2, 8))
    for end in (signal.SIGINT, signal.SIGKILL):
        end_in_training(folder, end)
    assert not (folder / "out/pipeline/together/results" / WEIGHTS).exists()
    run = subprocess.run(
        [sys.executable, "-c", CALL], cwd=folder, env=HOMELESS, capture_output=True, text=True
    )
    assert run.returncode == 0, run.stdout + run.stderr
    cache = folder / "out/pipeline/together/.snakemake/lrtl/cache"
    assert f"XDG_CACHE_HOME is {cache}" in (folder / "said.txt").read_text()
    assert "CPU minute" in run.stdout
    return folder / "out"


def end_in_training(folder: Path, end: signal.Signals) -> None:
    """End a call, and its jobs, by a signal; until then there is no other one."""
    log = folder / "out/pipeline/together/logs/train/clips/taught/seed0.log"
    log.unlink(missing_ok=True)
    with (
        (folder / "said.txt").open("a") as said,
        subprocess.Popen(
            [sys.executable, "-c", CALL],
            cwd=folder,
            env=HOMELESS,
            start_new_session=True,
            stdout=said,
            stderr=subprocess.DEVNULL,
            preexec_fn=heed_ctrl_c,
        ) as process,
    ):
        while process.poll() is None and not (log.exists() and "train:" in log.read_text()):
            time.sleep(0.1)
        assert process.returncode is None
        os.killpg(process.pid, signal.SIGSTOP)  # or its training may end before it is ended
        clip, out = folder / "-a [b]; $c & d.mp4", folder / "out"
        with pytest.raises(ValueError, match=r"another .*pipeline"):
            segment_paths([clip], out, Options("fast"))
        os.killpg(process.pid, end)
        with suppress(ProcessLookupError):  # it was killed
            os.killpg(process.pid, signal.SIGCONT)


def heed_ctrl_c() -> None:
    """Also where the tests run in the background, which has them ignore it."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)


SHOT = "-a_b_c_d_1"
NAMES = {SHOT: 10, "-a_b_c_d_2": 8}


@pytest.mark.parametrize("name", NAMES)
def test_what_is_delivered_is_as_recorded(delivered, name, tmp_path, capsys):
    for folder in (name, f"{name}_objects"):
        assert len(list((delivered / folder).glob("*.png"))) == NAMES[name]
    for product in (delivered / name, delivered / f"{name}_objects"):
        check = ["sha256sum", "--check", "--strict", "--quiet", "SHA256SUMS"]
        assert subprocess.run(check, cwd=product).returncode == 0
        assert set(verify(product)) == {None}
        assert not (product / STAMP).exists()
        assert show(product, tmp_path / f"{product.name}.png").exists()
    for suffix in (".mp4", ".png", "_motion.png"):
        assert (delivered / f"{name}{suffix}").stat().st_size > 0


def test_what_masks_are_made_from_stays(delivered):
    results = delivered / "pipeline/together/results"
    assert (results / WEIGHTS).exists()
    assert (results / "foreground/clips/taught/seed0.csv").exists()
    about = json.loads((delivered / f"{SHOT}_objects/objects.json").read_text())
    assert set(about) == {"objects", "stability", "found", "scene"}


def test_what_is_delivered_is_scored(delivered, tmp_path):
    frames = [(f"{t:05d}", encode_jpeg(frame)) for t, frame in enumerate(pan(0, 10))]
    masks = [(path.stem, read_mask(path)) for path in (delivered / SHOT).glob("*.png")]
    write_sequence(tmp_path / SHOT, "davis", SHOT, frames, masks, {})
    table = score([tmp_path / SHOT], [delivered / SHOT], None)
    assert (table["J"] == 1).all() and table["benchmark"].sum() == 8


def test_an_array_becomes_masks(delivered, monkeypatch, tmp_path):
    """Those that are made of the same frames as a clip."""

    def made(_arguments, work, *_):
        trained, run = delivered / "pipeline/together", "clips/taught/seed0"
        for kind in (f"results/masks/{run}", f"results/objects/{run}"):
            shutil.copytree(trained / kind / SHOT, work / kind / "clip")
        shutil.copytree(trained / "benchmarks", work / "benchmarks")

    monkeypatch.setattr(workflow_run, "read_dry_run", lambda *_: ([], []))
    monkeypatch.setattr(workflow_run, "run", made)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    found = lrtl.segment(pan(0, 10), "fast", cores=2)  # a list
    for images, kind, folder in (
        (found.masks, bool, SHOT),
        (found.objects, np.uint16, f"{SHOT}_objects"),
    ):
        files = sorted((delivered / folder).glob("*.png"))
        np.testing.assert_array_equal(images, np.stack([read_mask(path) for path in files]))
        assert images[0].dtype == kind
    assert {"train", "merge"} <= set(found.timings) and found.timings["train"] > 1
    assert list(tmp_path.iterdir()) == []


def test_weights_come_from_a_mirror(tmp_path):
    """Its folder is found from wherever the workflow runs, and named when it lacks a file."""
    write_video(tmp_path / "clip.mp4", pan(0, 4))
    (tmp_path / "my & mirror").mkdir()
    (tmp_path / "my & mirror" / "raft-small.pth").write_bytes(b"no weights")
    clips, out = [tmp_path / "clip.mp4"], tmp_path / "out"
    mirror = os.path.relpath(tmp_path / "my & mirror")
    log = f"{out}/pipeline/together/logs/fetch/weights/raft-small.pth.log"
    with pytest.raises(Stopped) as stopped:
        segment_paths(clips, out, Options("cpu", SHORT, mirror=mirror))
    first, end, again = str(stopped.value).splitlines()
    assert first == f"downloading failed, the end of {log}:"
    assert f"{tmp_path / 'my & mirror' / 'raft-small.pth'}" in end and "--mirror" in end
    assert "same command" in again
