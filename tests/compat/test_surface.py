"""The public surface of the last release is still there, and asks for nothing more."""

from pathlib import Path

from tests.compat.surface import surface


def test_nothing_is_gone_and_nothing_more_is_required():
    released = set(Path(__file__).with_name("surface.txt").read_text().splitlines())
    names = {line.split()[1] for line in released if line.startswith("python ")}
    now = set(surface(names))
    required = {line for line in released | now if line.startswith("must give ")}
    assert released - required - now == set()
    # A new subcommand may require what it likes.
    known = {line.rpartition(" ")[0].removeprefix("must give ") for line in released} | names
    added = required - released
    assert {line for line in added if line.rpartition(" ")[0][10:] in known} == set()
