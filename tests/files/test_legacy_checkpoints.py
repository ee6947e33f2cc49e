"""Checkpoints of torch before 1.6 load with every torch, and run no code."""

import io
import os
import tarfile
import zipfile

import pytest
import torch

from lrtl.files.kinds import kind_error
from lrtl.files.legacy_checkpoints import repack
from lrtl.files.weights import read_checkpoint


def legacy(content):
    torch.save(content, buffer := io.BytesIO(), _use_new_zipfile_serialization=False)
    return buffer.getvalue()


@pytest.fixture
def read(tmp_path, monkeypatch):
    """Read bytes as a checkpoint, with a torch that refuses the old format."""
    load = torch.load

    def load_zip(file, **options):
        assert zipfile.is_zipfile(file) and options["weights_only"]
        file.seek(0)
        return load(file, **options)

    def read(data):
        (tmp_path / "a.pth").write_bytes(data)
        return read_checkpoint(tmp_path / "a.pth", "the network", "a.pth")

    monkeypatch.setattr(torch, "load", load_zip)
    return read


def test_tensors_of_all_types_and_layouts_come_back(read):
    grid = torch.arange(12.0).reshape(3, 4)
    names = "bool uint8 int8 int16 int32 int64 bfloat16 half double complex64 complex128"
    content = {
        "types": {name: grid.to(getattr(torch, name)) for name in names.split()},
        "shared": [grid, grid.T, grid[1:, ::2], torch.nn.Parameter(grid)],
        "many": [torch.tensor(n) for n in range(300)],
        "module": torch.nn.BatchNorm1d(2).state_dict(),
        "others": [torch.empty(0), None, 7],
    }
    torch.testing.assert_close(read(legacy(content)), content, rtol=0, atol=0)


def test_a_checkpoint_of_python_2_from_a_gpu_loads_from_a_tar_archive(read):
    data = legacy({"a": torch.arange(3.0)})
    for new, old in {
        b"X\x07\0\0\0storage": b"U\x07storage",
        b"X\x03\0\0\0cpu": b"U\x06cuda:0",
        b"ctorch\nFloatStorage": b"ctorch.cuda\nFloatStorage",
    }.items():
        assert new in data
        data = data.replace(new, old)
    member = tarfile.TarInfo("model.pth")
    member.size = len(data)
    with tarfile.open(fileobj=(buffer := io.BytesIO()), mode="w") as archive:
        archive.addfile(member, io.BytesIO(data))
    assert read(buffer.getvalue())["a"].tolist() == [0, 1, 2]


def test_a_checkpoint_that_ends_early_is_refused():
    data = legacy([torch.ones(3), torch.empty(0)])
    for length in range(len(data)):
        with pytest.raises(ValueError):
            repack(data[:length])


def test_code_in_a_checkpoint_is_not_run(read, tmp_path):
    class Code:
        def __reduce__(self):
            return os.mkdir, (str(tmp_path / "ran"),)

    with pytest.raises(ValueError, match=r"a\.pth.*more than tensors"):
        read(legacy([torch.ones(3), Code()]))
    assert kind_error(tmp_path / "a.pth", "a.pth") is None
    assert not (tmp_path / "ran").exists()
