"""Select the long tests of `.ci/run`: `python -m tests.selection core | changed BASE | all`.

The first line of the output has pytest's arguments. The other lines say what is left out.
"""

import ast
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterable
from functools import cache
from pathlib import Path

from tests.tiers import GROUPS, TESTS

ROOT = TESTS.parent


@cache
def long_files() -> frozenset[str]:
    """List the files that have long tests, by their paths in the checkout."""
    files = TESTS.rglob("test_*.py")
    marked = (path for path in files if b"pytest.mark.long" in path.read_bytes())
    return frozenset(path.relative_to(ROOT).as_posix() for path in marked)


def expand(entry: str) -> set[str]:
    """List the long files of a group's entry, or the single test that it names."""
    if "::" in entry:
        return {f"tests/{entry}"}
    return {file for file in long_files() if file.startswith(f"tests/{entry}")}


def members(group: str) -> set[str]:
    """List the long files and single tests of a group."""
    return {test for entry in GROUPS[group].tests for test in expand(entry)}


def changed_paths(base: str, checkout: Path = ROOT) -> set[str]:
    """List the paths that changed since the branch left `base`, whether committed or not."""
    tracked = ["git", "diff", "-z", "--name-only", "--no-renames", "--merge-base", base, "--"]
    new = ["git", "ls-files", "-z", "--others", "--exclude-standard"]
    listed = (subprocess.check_output(words, cwd=checkout, text=True) for words in (tracked, new))
    return {*"".join(listed).split("\0")} - {""}


@cache
def _importers() -> dict[str, set[str]]:
    """Map each module to the files of tests and benchmarks that import it, or a name in it."""
    importers = defaultdict(set)
    for path in (*TESTS.rglob("*.py"), *ROOT.glob("bench/**/*.py")):
        file = path.relative_to(ROOT)
        for node in ast.walk(ast.parse(path.read_bytes(), file)):
            if not isinstance(node, ast.Import | ast.ImportFrom):
                continue
            package = []
            if isinstance(node, ast.ImportFrom):
                package += file.parts[: -node.level] if node.level else []
                package += node.module.split(".") if node.module else []
            for parts in ([*package, *alias.name.split(".")] for alias in node.names):
                for end in range(len(parts)):
                    importers["/".join(parts[: end + 1])].add(file.as_posix())
    return importers


def with_importers(path: str) -> set[str]:
    """List a file of tests or benchmarks, and those that import it, directly or not."""
    found, waiting = set(), {path}
    while waiting:
        found.add(file := waiting.pop())
        waiting |= _importers()[file.removesuffix(".py").removesuffix("/__init__")] - found
    return found


def affected_by(path: str) -> set[str]:
    """List the long tests that a changed path selects."""
    is_test = path.startswith("tests/") and Path(path).name.startswith("test_")
    if path.endswith(".py") and (is_test or path.startswith("bench/")):
        files = with_importers(path)
        is_fixture = any(Path(file).name == "conftest.py" for file in files)
        return {file for file in long_files() if is_fixture or file in files}
    groups = [name for name, group in GROUPS.items() if path.startswith(group.sources)]
    return {test for name in groups or GROUPS for test in members(name)}


def select(changed: Iterable[str]) -> set[str]:
    """List the core and the tests that some changed paths select, each test once."""
    tests = members("core").union(*map(affected_by, changed))
    return {test for test in tests if "::" not in test or test.partition("::")[0] not in tests}


def describe_left_out(selected: set[str]) -> str:
    """Name each group's entries that are not selected in full."""
    if not (files := long_files() - selected):
        return "No long test is left out."
    lines = [f"Left out, in whole or in part: {len(files)} of {len(long_files())} long files."]
    for name, group in GROUPS.items():
        missing = {test for test in members(name) - selected if test.partition("::")[0] in files}
        if entries := [entry for entry in group.tests if expand(entry) & missing]:
            lines.append(f"  {name}: {' '.join(entries)}")
    return "\n".join(lines)


def main(arguments: list[str]) -> None:
    match arguments:
        case ["core"]:
            selected = select([])
        case ["changed", base]:
            selected = select(changed_paths(base))
        case ["all"]:
            selected = {*long_files()}
        case _:
            sys.exit(__doc__)
    print(*(["tests"] if selected == long_files() else sorted(selected)))
    print(describe_left_out(selected))


if __name__ == "__main__":
    main(sys.argv[1:])
