"""A user's files in unfinished work are kept."""

from pathlib import Path

import pytest

from lrtl.workflow.cache.users_files import rescue_from


@pytest.mark.parametrize(
    ("folder", "own", "users", "masks"),
    [
        ("dis.zarr.partial", {"zarr.json", "flow/c/0/1"}, {"plot.png", "flow/notes.json"}, ()),
        ("a.partial", {"0.png", ".1.partial.png"}, {"plot.png", "0.jpg"}, {"0.png", "1.png"}),
        (
            "a.partial",
            {"scene.json", "tracked.npz"},
            {"notes.json", "a.npz", "my/0.png"},
            {"0.png"},
        ),
        ("a.partial", {"frames/0.jpg", "masks/0.png"}, {"plot.png", "frames/notes.json"}, ()),
    ],
)
def test_a_users_files_leave_unfinished_work(tmp_path, monkeypatch, folder, own, users, masks):
    monkeypatch.chdir(tmp_path)
    work = Path("results/some/mine", folder)
    for name in own | users:
        (work / name).parent.mkdir(parents=True, exist_ok=True)
        (work / name).write_text(name)
    rescue_from(work, masks)

    def texts(folder):
        return {path.read_text() for path in folder.rglob("*") if path.is_file()}

    assert texts(work) == own
    assert texts(Path("results/replaced")) >= users
