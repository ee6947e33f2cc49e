"""Fixtures: real data where there is some, a rendered sequence, and the workflow with a run."""

import atexit
import gc
import hashlib
import os
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
import pytest
import torch
from filelock import FileLock

from bench.shared.small import first_frames, tracks_config, write_exact_flow
from lrtl.commands.fetch import fetch
from lrtl.datasets import demo
from lrtl.datasets.layout import Sequence
from lrtl.losses import blocks
from lrtl.models.components import ComponentStore
from lrtl.models.pyramid import Pyramid
from lrtl.motion.estimators.dis import DisFlow
from lrtl.motion.flow import estimate_flow
from lrtl.motion.store import FlowStore, TrackStore
from lrtl.motion.tracks import track_sequence
from lrtl.settings.methods import NETWORKS
from lrtl.settings.stages import FlowConfig, MergeConfig
from lrtl.train.metrics import TIMINGS
from lrtl.train.motions import held
from lrtl.train.runs import save_run, settings_text
from lrtl.train.samples import Motion
from lrtl.train.watching import METRICS
from tests import memos
from tests.small import NETWORK, SAMPLES

pytest_plugins = [
    "tests.tiers",
    "tests.durations",
    "tests.records",
    "tests.skips",
    "tests.small_networks",
    "tests.warm",
    "tests.models.random_weights",
]

ROOT = Path(__file__).parents[1]
BROWSERS = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
TINY = ["sequences=comet", "preset=cpu"]
SMALLER = {  # settings of the demo that cost time
    "steps: 60, decay_steps: 60": "steps: 30, checkpoint_every: 5",
    "size: [180, 320]": "size: [135, 240]",
    "width: 16, input_size: [64, 128]": "width: 4, input_size: [64, 128]",
}

# Three processes of tests, one of which mostly waits for Slurm, share two cores with what they
# start.
os.environ["OMP_NUM_THREADS"] = "1"
torch.set_num_threads(1)
os.environ["OMP_WAIT_POLICY"] = "PASSIVE"  # idle threads of a job would spin on a busy core
os.environ["OPENBLAS_THREAD_TIMEOUT"] = "4"
# No test reads or fills the user's cache of weights.
os.environ["LRTL_CACHE"] = tempfile.mkdtemp(prefix="lrtl-cache-")
atexit.register(shutil.rmtree, os.environ["LRTL_CACHE"], ignore_errors=True)
if memos.FOLDER not in os.environ:  # workers inherit it
    os.environ[memos.FOLDER] = tempfile.mkdtemp(prefix="lrtl-memos-")
    atexit.register(shutil.rmtree, os.environ[memos.FOLDER], ignore_errors=True)
memos.share_parsing()


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Keep the garbage collector away from imported modules, which stay anyway."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()
        atexit.register(gc.unfreeze)  # or triton reports them as leaks


def environment() -> dict[str, str]:
    """With the path to the `lrtl` beside this Python."""
    return os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}


def command_line(*arguments: str, config=TINY) -> list[str]:
    """Snakemake on some targets, with some flags."""
    command = [sys.executable, "-m", "snakemake", "--cores", "2", "--config", *config, "--"]
    command[3:3] = [a for a in arguments if a.startswith("-")]
    return command + [a for a in arguments if not a.startswith("-")]


def snakemake(folder: Path, *arguments: str, config=TINY, **options) -> subprocess.CompletedProcess:
    """Run the workflow of a checkout in `folder`."""
    command = command_line(*arguments, config=config)
    if "-n" in arguments and not options:
        from tests.dry_runs import forked  # other tests need not import Snakemake

        return forked(folder, command[3:])
    return subprocess.run(
        command, cwd=folder, capture_output=True, text=True, env=environment(), **options
    )


def lay_out(folder: Path) -> Path:
    """Copy the workflow's files to a folder, with small settings."""
    shutil.copy(ROOT / "Snakefile", folder)
    shutil.copy(ROOT / "workflow/defaults.yaml", folder / "config.yaml")
    for name in ("workflow", "envs", "slurm"):
        shutil.copytree(ROOT / name, folder / name)
    for old, new in SMALLER.items():
        edit(folder, old, new)
    return folder


def edit(checkout: Path, old: str, new: str) -> None:
    """Change the settings of a checkout."""
    text = (checkout / "config.yaml").read_text()
    assert old in text
    (checkout / "config.yaml").write_text(text.replace(old, new))


@pytest.fixture
def checkout(tmp_path) -> Path:
    """The workflow's files, with small settings."""
    return lay_out(tmp_path)


@pytest.fixture(scope="session")
def demo_run(tmp_path_factory) -> Path:
    """A checkout with the products of the demo, and a table of a paper; not to be changed.

    The first process of the tests that asks for it makes it for all.
    """
    base = tmp_path_factory.getbasetemp()
    shared = (base.parent if "PYTEST_XDIST_WORKER" in os.environ else base) / "shared"
    with FileLock(f"{shared}.lock"):
        if not shared.exists():
            make_demo(tmp_path_factory.mktemp("demo")).rename(shared)
    return shared


def make_demo(folder: Path) -> Path:
    lay_out(folder)
    own = "paper_tables:\n  own: {datasets: [demo], rows: {Proposed: proposals, All of it: lrtl}}\n"
    own += "paper_merge: {affinity: motion, grouping: correlation_clustering, decision: frame}\n"
    edit(folder, "presets: {}\n", f"{own}\npresets: {{}}\n")
    tables = (f"results/{name}.csv" for name in ("demo_table", "tables/own"))
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv("LRTL_TEST_SERVER", raising=False)  # its jobs start as a user's do
        run = snakemake(folder, *tables, "demo")
    assert run.returncode == 0, run.stdout + run.stderr
    return folder


@pytest.fixture(scope="module")
def repeated_frames():
    """Run DIS and the bundled networks once per input, in a file that segments a clip often."""
    flow = memos.memoised(DisFlow.flow, lambda dis: dis.estimator.getPatchStride())
    forward = memos.memoised(
        Pyramid.forward, lambda network: memos.fingerprint(next(network.parameters()).detach())
    )
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(DisFlow, "flow", flow)
        patch.setattr(Pyramid, "forward", forward)
        yield


@pytest.fixture(scope="module")
def browser():
    """A headless browser that plays H.264."""
    from playwright.sync_api import sync_playwright  # others need not wait for it

    path = next(filter(None, map(shutil.which, BROWSERS)), None)
    if path is None:
        pytest.skip(f"needs a browser, one of {', '.join(BROWSERS)}")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=path)
        yield browser
        browser.close()


@pytest.fixture(scope="session")
def nowhere():
    """The URL of a port that the tests hold, and on which nothing listens."""
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{unused.getsockname()[1]}"


@pytest.fixture(scope="session")
def mirror() -> Path:
    """The folder of real archives and weights that LRTL_MIRROR names."""
    folder = os.environ.get("LRTL_MIRROR")
    if not folder:
        pytest.skip("LRTL_MIRROR names no folder with DAVIS-data.zip and raft-small.pth")
    return Path(folder)


def fetch_or_skip(path: Path) -> Path:
    """Fetch pretrained weights, which then are also in the cache that commands read.

    A failed download skips the test. With LRTL_REQUIRE_WEIGHTS=1, as in CI, the test fails.
    """
    try:
        fetch(path.name, path, os.environ.get("LRTL_MIRROR"))
    except (OSError, ValueError) as error:
        stop = pytest.fail if os.environ.get("LRTL_REQUIRE_WEIGHTS") == "1" else pytest.skip
        stop(f"{path.name} is not in LRTL_MIRROR, and cannot be downloaded: {error}")
    return path


@pytest.fixture(scope="session")
def dinov2_weights(tmp_path_factory) -> Path:
    return fetch_or_skip(tmp_path_factory.mktemp("weights") / "dinov2_small.safetensors")


@pytest.fixture(scope="session")
def comet(tmp_path_factory) -> Sequence:
    """The rendered sequence `comet`, prepared."""
    folder = tmp_path_factory.mktemp("datasets") / "comet"
    demo.prepare("comet", None, folder)
    return Sequence.open(folder)


@pytest.fixture(scope="session")
def short(comet, tmp_path_factory) -> Sequence:
    """The first six frames of `comet`."""
    return first_frames(comet, 6, tmp_path_factory.mktemp("short") / "comet")


@pytest.fixture(scope="session")
def untrained(tmp_path_factory) -> Path:
    """The weights of a U-Net that was never trained, in the folder of a run."""
    folder = tmp_path_factory.mktemp("run")
    torch.manual_seed(0)
    save_run(folder, NETWORKS["unet"](NETWORK), settings_text({"network": vars(NETWORK)}))
    return folder / "weights.safetensors"


@pytest.fixture(scope="session")
def exact_flow(tmp_path_factory) -> Path:
    """A store of the exact flow of `comet`, of gaps 1 and -1."""
    path = tmp_path_factory.mktemp("flow") / "exact.zarr"
    write_exact_flow("comet", path)
    return path


@pytest.fixture(scope="session")
def motions(comet, tmp_path_factory) -> list[Motion]:
    """`comet` with its flow and tracks, as trainings of `tests.small` read it."""
    folder = tmp_path_factory.mktemp("motion")
    config = FlowConfig("dis", (90, 160), (-1, 1), 1, "float32")
    estimate_flow(comet.folder, folder / "flow.zarr", config)
    flow = FlowStore.open(folder / "flow.zarr")
    track_sequence(folder / "flow.zarr", folder / "tracks.zarr", tracks_config(radius=7, stride=8))
    tracks = TrackStore.open(folder / "tracks.zarr")
    return held([Motion.load(comet, flow, tracks, NETWORK)], SAMPLES, steps=100)


def in_frame(store, positions) -> np.ndarray:
    """Positions (..., 2, N) of a store of tracks in px of 854 x 480, border on border."""
    about = store.attributes
    return (positions + 0.5) * [[854 / about["width"]], [480 / about["height"]]] - 0.5


def merge_config(**changes) -> MergeConfig:
    """Settings of merging, the defaults unless changed."""
    settings = {
        "affinity": "motion",
        "affinity_floor": 1e-12,
        "grouping": "correlation_clustering",
        "decision": "video",
        "refinement": "none",
        "outlines": "components",
        "steady": 0,
        "proposed": 0.0,
    }
    return MergeConfig(**settings | changes)


def write_labels(
    path: Path, names: tuple[str, ...], labels: np.ndarray, about: dict | None = None
) -> ComponentStore:
    """A store of components of which one has all of a pixel: labels (F, h, w) from 0 to K - 1."""
    count, about = int(labels.max()) + 1, {"resize": "area"} | (about or {})
    store = ComponentStore.build(path, names, count, labels.shape[1:], about)
    for frame, ids in enumerate(labels):
        store.write(frame, (ids == np.arange(count)[:, None, None]).astype(np.float32))
    store.finish()
    return ComponentStore.open(path)


def repeatable_bytes(file: Path) -> bytes:
    """Read a file, without the timings among a run's metrics and their effect on its checksum."""
    data = file.read_bytes()
    has_checksum = file.name in (f"{METRICS}.sha256", ".record.json")
    if has_checksum and (table := file.with_name(METRICS)).exists():
        return data.replace(hashlib.sha256(table.read_bytes()).hexdigest().encode(), b"")
    if file.name != METRICS or not data.partition(b"\n")[0].endswith(",".join(TIMINGS).encode()):
        return data
    return b"\n".join(line.rsplit(b",", len(TIMINGS))[0] for line in data.split(b"\n"))


def assert_same_bytes(whole, cut):
    """Two folders hold the same files."""
    names = [{p.relative_to(f) for p in f.rglob("*") if p.is_file()} for f in (whole, cut)]
    assert names[0] == names[1]
    for name in names[0]:
        assert repeatable_bytes(whole / name) == repeatable_bytes(cut / name), name


@pytest.fixture(params=["cpu", "cuda"])
def block_sizes(request, monkeypatch):
    """Split the work of losses and scores on the CPU as a CPU does, and as a GPU does."""
    if request.param == "cuda":
        monkeypatch.setitem(blocks.GROUP_LENGTH, "cpu", blocks.GROUP_LENGTH["cuda"])
        monkeypatch.setitem(blocks.COLUMNS, "cpu", 64)
        monkeypatch.setitem(blocks.BLOCK_VALUES, "cpu", 2**16)
