"""What several files of tests share."""

import io
import zipfile
from hashlib import sha256

import pytest
import torch
from huggingface_hub import constants, file_download

from lrtl.files.sources import Source


def write(folder, name, data=b"data", mode=None):
    info = zipfile.ZipInfo(name)
    info.compress_type = zipfile.ZIP_DEFLATED
    if mode is not None:
        info.external_attr = mode << 16
    with zipfile.ZipFile(folder / "evil.zip", "w") as archive:
        archive.writestr(info, data)
    return folder / "evil.zip"


def patch_directory(archive, offset, value):
    """Overwrite bytes of the first entry of the central directory."""
    data = bytearray(archive.read_bytes())
    start = data.index(b"PK\x01\x02") + offset
    data[start : start + len(value)] = value
    archive.write_bytes(data)


def checkpoint(value=1.0, **options):
    buffer = io.BytesIO()
    torch.save({"weight": torch.full((999,), value)}, buffer, **options)
    return buffer.getvalue()


REAL, OTHER, PAGE = checkpoint(), checkpoint(2.0), b"\n<!DOCTYPE html><p>Sign in</p>"
SUM = sha256(REAL).hexdigest()


@pytest.fixture
def hub(server, monkeypatch, tmp_path):
    """The local server as the Hub, with an empty cache. The client reads variables at import."""
    template = server.url + "/{repo_id}/resolve/{revision}/{filename}"
    monkeypatch.setattr(constants, "ENDPOINT", server.url)
    monkeypatch.setattr(constants, "HUGGINGFACE_CO_URL_TEMPLATE", template)
    monkeypatch.setattr(constants, "HF_HUB_CACHE", str(tmp_path / "hub"))
    monkeypatch.setattr(constants, "HF_HUB_OFFLINE", False)
    monkeypatch.setattr(constants, "HF_HUB_DISABLE_IMPLICIT_TOKEN", True)
    monkeypatch.setattr(constants, "HF_HUB_DISABLE_TELEMETRY", True)
    assert file_download.hf_hub_url("a/b", "c").startswith(server.url)
    for revision in ("main", server.commit):
        server.files[f"/lab/net/resolve/{revision}/model.pth"] = REAL
    return server


def on_hub(revision, checksum=None):
    return Source(f"https://huggingface.co/lab/net/resolve/{revision}/model.pth", checksum)
