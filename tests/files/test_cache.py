"""The per-user cache of weights, the Hugging Face Hub, and files that are not what they claim."""

import io
import os
import tarfile
import zipfile
from concurrent.futures import ThreadPoolExecutor

import pytest
import torch
from huggingface_hub import constants
from safetensors.torch import save

from lrtl.commands import fetch as command
from lrtl.files.cache import cached_weights
from lrtl.files.fetch import fetch_file
from lrtl.files.sources import DatasetSource, ReplaceableSource, Source, recorded
from tests.files.helpers import (
    OTHER,
    PAGE,
    REAL,
    SUM,
    checkpoint,
    on_hub,
)


def zipped(**members):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for name, content in members.items():
            archive.writestr(name, content)
    return buffer.getvalue()


def tarred(mode):
    buffer, member = io.BytesIO(), tarfile.TarInfo("model.pth")
    member.size = 2**15
    with tarfile.open(fileobj=buffer, mode=mode) as archive:
        archive.addfile(member, io.BytesIO(os.urandom(member.size)))
    return buffer.getvalue()


FILES = {
    "a.pth": REAL,
    "legacy.pth": checkpoint(_use_new_zipfile_serialization=False),
    "legacy.pth.tar": checkpoint(_use_new_zipfile_serialization=False),
    "a.safetensors": save({"weight": torch.ones(999)}),
    "a.zip": zipped(a=REAL),
    "a.tar": tarred("w"),
    "a.tar.gz": tarred("w:gz"),
}


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "mirror").mkdir()
    return tmp_path / "mirror"


@pytest.mark.parametrize("name", FILES)
def test_only_a_complete_file_of_its_kind_gets_its_name(name, folder, tmp_path, capsys):
    whole, source, out = FILES[name], Source("unused"), tmp_path / "out" / name
    wrong_kind = FILES["a.zip"] if name != "a.zip" else FILES["a.tar"]
    for content in (PAGE, b"", b"not found", whole[:200], whole[: len(whole) // 2], wrong_kind):
        (folder / name).write_bytes(content)
        with pytest.raises(ValueError, match=name):
            fetch_file(name, source, out, str(folder))
        with pytest.raises(ValueError, match=name):
            cached_weights(name, source, str(folder))
        assert not os.listdir(out.parent)
    (folder / name).write_bytes(whole)
    fetch_file(name, source, out, str(folder))
    assert out.read_bytes() == whole
    assert "unchecked" in capsys.readouterr().err


@pytest.mark.parametrize("checksum", [SUM, None])
@pytest.mark.parametrize("from_mirror", [False, True])
def test_no_call_downloads_twice(server, monkeypatch, tmp_path, capsys, checksum, from_mirror):
    server.files["/a.pth"], source = REAL, Source(f"{server.url}/a.pth", checksum)
    mirror = server.url.replace("//", "//me:hunter2@") if from_mirror else None
    monkeypatch.setitem(command.WEIGHTS, "a.pth", source)
    with ThreadPoolExecutor() as pool:
        (path,) = set(pool.map(lambda _: cached_weights("a.pth", source, mirror), range(3)))
    monkeypatch.setenv("LRTL_FETCH_MIRROR", mirror or "")
    command.fetch("a.pth", tmp_path / "a.pth")
    assert path.read_bytes() == (tmp_path / "a.pth").read_bytes() == REAL
    assert len(server.requests) == 1
    assert recorded(tmp_path / "a.pth")["source"] == source.url
    assert ("unchecked" in capsys.readouterr().err) == (checksum is None)
    path.write_bytes(OTHER)  # a damaged entry is replaced
    assert cached_weights("a.pth", source, mirror).read_bytes() == REAL


def test_an_archive_is_downloaded_once_for_all_its_members(server):
    server.files["/models.zip"] = zipped(small=REAL, large=OTHER)
    for member, content in (("small", REAL), ("large", OTHER), ("small", REAL)):
        source = Source(f"{server.url}/models.zip", member=member)
        assert cached_weights(f"{member}.pth", source).read_bytes() == content
    assert len(server.requests) == 1


def test_an_unchecked_file_of_a_mirror_never_replaces_the_official_one(server, folder):
    server.files |= {"/a.pth": REAL, "/mirror/a.pth": OTHER, "/empty/a.pth": None}
    (folder / "a.pth").write_bytes(checkpoint(3.0))
    expected = {f"{server.url}/mirror": OTHER, str(folder): checkpoint(3.0), None: REAL}
    for mirror, content in [*expected.items(), (f"{server.url}/empty", REAL), *expected.items()]:
        assert (
            cached_weights("a.pth", Source(f"{server.url}/a.pth"), mirror).read_bytes() == content
        )


def test_a_checked_file_of_a_mirror_serves_later_calls(server, folder):
    (folder / "a.pth").write_bytes(REAL)
    source = Source(f"{server.url}/a.pth", SUM)
    cached_weights("a.pth", source, str(folder))
    assert cached_weights("a.pth", source).read_bytes() == REAL
    assert not server.requests
    (folder / "a.pth").write_bytes(OTHER)
    with pytest.raises(ValueError, match=SUM):
        cached_weights("a.pth", source, str(folder))


def test_a_cache_that_cannot_be_written_is_done_without(server, monkeypatch, tmp_path, capsys):
    (tmp_path / "file").touch()
    monkeypatch.setenv("LRTL_CACHE", str(tmp_path / "file" / "cache"))
    server.files["/a.pth"] = REAL
    assert cached_weights("a.pth", Source(f"{server.url}/a.pth", SUM)).read_bytes() == REAL
    assert "LRTL_CACHE" in capsys.readouterr().err


def test_a_dataset_may_be_partial_on_a_mirror_only(server, folder, tmp_path, capsys):
    server.files["/a.zip"], source = FILES["a.zip"], DatasetSource(f"{server.url}/a.zip", SUM)
    with pytest.raises(ValueError, match=SUM):
        fetch_file("a.zip", source, tmp_path / "a.zip")
    (folder / "a.zip").write_bytes(FILES["a.zip"])
    fetch_file("a.zip", source, tmp_path / "a.zip", str(folder))
    assert not recorded(tmp_path / "a.zip")["checked"]
    assert "unchecked" in capsys.readouterr().err


def test_a_mirror_may_replace_some_weights_and_the_official_address_may_not(server, capsys):
    server.files |= {"/b.pth": OTHER, "/mirror/b.pth": OTHER}
    source = ReplaceableSource(f"{server.url}/b.pth", SUM)
    with pytest.raises(ValueError, match=SUM):
        cached_weights("b.pth", source)
    server.files["/b.pth"] = REAL
    for mirror, content in ((None, REAL), (f"{server.url}/mirror", OTHER), (None, REAL)):
        assert cached_weights("b.pth", source, mirror).read_bytes() == content
        assert ("unchecked" in capsys.readouterr().err) == bool(mirror)


def test_the_hub_serves_with_a_timeout_of_decades(hub, monkeypatch):
    monkeypatch.setattr(constants, "HF_HUB_ETAG_TIMEOUT", 1_500_000_000)
    assert cached_weights("a.pth", on_hub(hub.commit, SUM)).read_bytes() == REAL


def test_the_hubs_cache_serves_offline(hub, monkeypatch, tmp_path, folder):
    source = on_hub(hub.commit, SUM)
    path = cached_weights("a.pth", source, str(folder))
    assert path.is_relative_to(tmp_path / "hub") and path.read_bytes() == REAL
    assert all(hub.commit in path for path, _ in hub.requests)
    hub.requests.clear()
    monkeypatch.setattr(constants, "HF_HUB_OFFLINE", True)
    assert cached_weights("a.pth", source) == path
    with pytest.raises(OSError, match=r"b\.pth.*mirror=FOLDER"):
        cached_weights("b.pth", on_hub("d" * 40))
    assert not hub.requests


def test_a_mirror_comes_before_the_hub(hub, folder):
    (folder / "a.pth").write_bytes(OTHER)
    assert cached_weights("a.pth", on_hub("main"), str(folder)).read_bytes() == OTHER
    assert not hub.requests


def test_a_checksum_lets_the_main_branch_replace_a_missing_revision(hub):
    hub.files[f"/lab/net/resolve/{'d' * 40}/model.pth"] = None
    assert cached_weights("a.pth", on_hub("d" * 40, SUM)).read_bytes() == REAL


def test_a_page_from_the_hub_does_not_stay_in_its_cache(hub):
    hub.files["/lab/net/resolve/main/model.pth"] = PAGE
    with pytest.raises(ValueError, match="HTML"):
        cached_weights("a.pth", on_hub("main"))
    hub.files["/lab/net/resolve/main/model.pth"] = REAL
    assert cached_weights("a.pth", on_hub("main")).read_bytes() == REAL
