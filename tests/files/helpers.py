"""What several files of tests share."""

import io
import shutil
import subprocess
import zipfile
from hashlib import sha256

import pytest
import torch
from huggingface_hub import constants, file_download

from lrtl.files.sources import Source

NAMES = [
    *("flow | tracks", "<img src=x onerror=alert(1)>", "[a](b)", "![a](b)", "[ours]", "*a* _b_"),
    *("`a`", "a\\|b\\", "~~a~~ $x$", "&amp;", "flow_only", "猫 बिल्ली", 'a"b,c', "NA", "null"),
    *("=1+1", "+A1", "-a", "@SUM(1)", "'=1", "'a", "-1+1", "60.4 ± 0.8 [52.1, 67.9]"),
]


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


def compile_latex(tables, folder):
    """Compile an article that has each table in a float, and return the path of its PDF."""
    if not shutil.which("pdflatex"):
        pytest.skip("needs pdflatex, with the package booktabs")
    floats = "".join(rf"\begin{{table}}\input{{{path}}}\end{{table}}\clearpage" for path in tables)
    article = rf"\documentclass{{article}}\usepackage{{booktabs}}\begin{{document}}{floats}"
    (folder / "article.tex").write_text(article + r"\end{document}")
    command = ["pdflatex", "-halt-on-error", "-no-shell-escape", "article.tex"]
    run = subprocess.run(command, cwd=folder, input="", capture_output=True, errors="replace")
    assert run.returncode == 0, run.stdout
    return folder / "article.pdf"
