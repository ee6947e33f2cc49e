"""The Python API inside a program that forks, draws random numbers, or computes in float64."""

import subprocess
import sys

import numpy as np
import pytest
import torch
from PIL import Image

import lrtl
from lrtl.machine.guest import as_guest, private_random
from tests.conftest import ROOT
from tests.recordings import walk

FORKING = """
import multiprocessing, cv2, numpy as np, torch

def area(frames):
    import lrtl
    return np.mean(lrtl.segment(frames, cores=2).masks)

frames = np.load("frames.npy")
cv2.setNumThreads(2), torch.set_num_threads(2)
cv2.resize(np.zeros((1080, 1920, 3), np.uint8), (854, 480)), torch.ones(2000, 2000).exp()
for _ in range(2):  # before lrtl is imported, and after a call
    with multiprocessing.get_context("fork").Pool(1) as pool:
        assert pool.apply_async(area, [frames]).get(200) == area(frames) > 0
"""


def test_networks_are_built_without_the_programs_generator():
    before = torch.get_rng_state()
    with as_guest(), private_random():
        layers = torch.nn.Conv2d(3, 4, 3), torch.nn.Embedding(5, 3), torch.nn.Linear(9, 9)
        torch.nn.init.trunc_normal_(layers[2].weight), torch.randn(3)
    assert torch.equal(before, torch.get_rng_state()) and layers[0].weight.std() > 0
    with private_random():  # training seeds that generator
        torch.nn.Linear(2, 2)
    assert not torch.equal(before, torch.get_rng_state())


@pytest.mark.long
def test_a_call_neither_draws_nor_rewinds_and_ignores_the_default_dtype(request, monkeypatch):
    frames = walk(6)[0]
    expected, before = np.asarray(lrtl.segment(frames, cores=1).soft), torch.get_rng_state()
    monkeypatch.setattr(torch, "set_rng_state", pytest.fail)
    request.addfinalizer(lambda: torch.set_default_dtype(torch.float32))
    torch.set_default_dtype(torch.float64)
    np.testing.assert_allclose(lrtl.segment(frames, cores=2).soft, expected, atol=0.02)
    assert torch.equal(before, torch.get_rng_state()) and torch.ones(1).dtype == torch.float64


@pytest.mark.long
@pytest.mark.fresh_processes
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks safely")
def test_a_forked_worker_answers(tmp_path):
    np.save(tmp_path / "frames.npy", walk(6)[0])
    done = subprocess.run([sys.executable, "-c", FORKING], cwd=tmp_path, capture_output=True)
    assert done.returncode == 0, done.stderr


@pytest.mark.long
@pytest.mark.fresh_processes
def test_the_manual_segments_clips_in_parallel(tmp_path):
    section = (ROOT / "docs/clips.md").read_text().partition("### Many clips in parallel")[2]
    (tmp_path / "areas.py").write_text(section.split("```")[1].removeprefix("python"))
    frames = walk(6)[0]
    for name, pictures in {"walk": frames, "still": [frames[0]] * 6}.items():
        (tmp_path / name).mkdir()
        for t, picture in enumerate(pictures):
            Image.fromarray(picture).save(tmp_path / f"{name}/{t}.png")
    printed = subprocess.check_output([sys.executable, "areas.py", "walk", "still"], cwd=tmp_path)
    moving, still = map(float, printed.split())
    assert moving > 0 == still
