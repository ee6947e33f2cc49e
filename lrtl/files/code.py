"""Digests of lrtl's own source code, which tell whether a result predates an edit."""

import ast
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import lrtl
from lrtl.files.digests import hash_values, remembered, stamp_of

ROOT = Path(lrtl.__file__).parents[1]
# These configure, schedule and download. A record has the settings and the data that they supply.
UNWATCHED = tuple(
    f"lrtl.{name}."
    for name in (
        *("settings", "workflow", "machine", "commands.fetch", "files.code"),
        *("files.cache", "files.download", "files.fetch", "files.hub", "files.logins"),
    )
)
# It says what a precision means, so it counts for every job that chooses a device.
ARITHMETIC = "lrtl.machine.precision"
DEVICE = "lrtl.machine.device"
# It lists all datasets, of which a job uses one. Only its functions count, and no import.
REGISTRY = "lrtl/datasets/registry.py"
DEFINITIONS = (ast.Module, ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)

Code = Mapping[str, Any]  # "version" of lrtl, and "files" with the digest of each


def code_of(modules: Iterable[str]) -> dict[str, Any]:
    """Hash modules and the modules of lrtl that they import, without importing any.

    Comments, docstrings and formatting do not count.
    """
    files: dict[str, str] = {}
    waiting, seen = [*modules], set()
    while waiting:
        module = waiting.pop()
        if module == DEVICE:
            module = ARITHMETIC
        is_unwatched = module != ARITHMETIC and f"{module}.".startswith(UNWATCHED)
        if module in seen or not module.startswith("lrtl.") or is_unwatched:
            continue
        seen.add(module)
        stem = module.replace(".", "/")
        name = f"{stem}/__init__.py" if (ROOT / stem).is_dir() else f"{stem}.py"
        if not (ROOT / name).is_file():  # it is a name inside a module
            continue
        stamp = stamp_of([str(ROOT / name)])
        files[name], imported = remembered(f"code {name}", stamp, lambda n=name: _read(ROOT / n))
        waiting += imported
    return {"version": lrtl.__version__, "files": dict(sorted(files.items()))}


def edited_files(before: Code | None, now: Code) -> list[str]:
    """Name the files that differ. Differences between two versions of lrtl are not edits."""
    if not before or before["version"] != now["version"]:
        return []
    return [name for name, was in before["files"].items() if now["files"].get(name, was) != was]


def _read(path: Path) -> tuple[str, list[str]]:
    """Hash the statements of a file, and list the names that it imports."""
    source = path.read_text("utf-8", "replace")
    try:
        tree = ast.parse(source)
    except SyntaxError:  # the job that imports it reports that
        return hash_values(source)[:16], []
    if path == ROOT / REGISTRY:
        tree.body = [node for node in tree.body if isinstance(node, DEFINITIONS)]
    tree.body = [node for node in tree.body if not _is_for_types(node)]
    imported = []
    for node in ast.walk(tree):
        if isinstance(node, DEFINITIONS) and ast.get_docstring(node) is not None:
            del node.body[0]
        elif isinstance(node, ast.Import):
            imported += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and node.module:
            imported += [node.module, *(f"{node.module}.{alias.name}" for alias in node.names)]
    imported = [] if path == ROOT / REGISTRY else imported
    return hash_values(ast.unparse(tree))[:16], [n for n in imported if n.startswith("lrtl.")]


def _is_for_types(node: ast.stmt) -> bool:
    """Tell whether only a type checker reads a statement."""
    return isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING"
