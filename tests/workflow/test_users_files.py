"""A user's files in unfinished work are kept."""

from pathlib import Path

from lrtl.workflow.cache.users_files import rescue_from


def test_pictures_and_notes_leave_an_unfinished_store(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    work = Path("results/flow/mine/a/dis.zarr.partial")
    own, users = {"zarr.json", "flow/zarr.json", "flow/c/0/1"}, {"plot.png", "flow/notes.json"}
    for name in own | users:
        (work / name).parent.mkdir(parents=True, exist_ok=True)
        (work / name).write_text(name)
    rescue_from(work)

    def texts(folder):
        return {path.read_text() for path in folder.rglob("*") if path.is_file()}

    assert texts(work) == own
    assert texts(Path("results/replaced")) >= users
