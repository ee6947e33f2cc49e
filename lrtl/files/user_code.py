"""Find and hash a user's Python code, without running any of it."""

import ast
import sys
import sysconfig
from collections.abc import Iterator
from contextlib import suppress
from importlib.machinery import PathFinder
from importlib.util import find_spec, resolve_name
from pathlib import Path

from lrtl.files.code import DEFINITIONS
from lrtl.files.digests import hash_values

# With one of these names, a file may use a definition without spelling it out.
REFLECTION = {"globals", "vars", "eval", "exec", "__subclasses__", "__init_subclass__", "metaclass"}


def find_source(module: str) -> Path | None:
    """Find the file of a module, among the installed ones or else in the current folder."""
    top, *parts = module.split(".")
    with suppress(ValueError):  # a running script has no specification
        specs = find_spec(top), PathFinder.find_spec(top, [str(Path.cwd())])
        for spec in filter(None, specs):
            if not parts and spec.origin:
                return Path(spec.origin)
            for folder in spec.submodule_search_locations or ():
                stem = Path(folder, *parts)
                for path in filter(Path.is_file, (stem / "__init__.py", stem.with_suffix(".py"))):
                    return path
    return None


def code_digest(module: str, name: str) -> str:
    """Hash a definition, all that it uses in its file, and the user's modules that those import.

    Comments, docstrings, formatting and other installed packages do not count.
    """
    statements, waiting = _read(module, name)
    digests, package = {"": statements}, module.partition(".")[0]
    while waiting:
        other = waiting.pop()
        if other not in digests and _is_watched(other, package):
            digests[other], imported = _read(other)
            waiting += imported
    return hash_values(sorted(digests.items()))[:12]


def _is_watched(module: str, package: str) -> bool:
    top = module.partition(".")[0]
    if top in ("lrtl", *sys.stdlib_module_names) or not (path := find_source(module)):
        return False
    is_installed = {"site-packages", "dist-packages"} & {*path.parts}
    return top == package or not (is_installed or path.is_relative_to(sysconfig.get_path("stdlib")))


def _read(module: str, name: str | None = None) -> tuple[str, list[str]]:
    """Return a module's statements, or those that a name needs, and the modules that they run."""
    path = find_source(module) or Path()
    source = path.read_bytes() if path.is_file() else b""
    try:
        tree = ast.parse(source)
    except (SyntaxError, ValueError):  # the job that imports it reports that
        return source.hex(), []
    for node in ast.walk(tree):
        if isinstance(node, DEFINITIONS) and ast.get_docstring(node) is not None:
            del node.body[0]
    if name:
        tree.body = _needed(tree.body, name.partition(".")[0])
    parent = module.rpartition(".")[0]
    imported = [*_imports(tree, module if path.stem == "__init__" else parent), parent]
    return ast.unparse(tree), [*filter(None, imported)]


def _needed(body: list[ast.stmt], name: str) -> list[ast.stmt]:
    """Drop the functions and classes that neither a name nor any other statement refers to."""
    unused = {
        node: node.name
        for node in body
        if isinstance(node, ast.FunctionDef | ast.ClassDef) and not node.decorator_list
    }
    while True:
        kept = [node for node in body if node not in unused]
        fields = (value for one in kept for node in ast.walk(one) for value in vars(node).values())
        words = {name, *(value for value in fields if isinstance(value, str))}
        if words & REFLECTION or {"sys", "modules"} <= words:
            return body
        if words.isdisjoint(unused.values()):
            return kept
        unused = {node: word for node, word in unused.items() if word not in words}


def _imports(tree: ast.Module, package: str) -> Iterator[str]:
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            with suppress(ImportError):  # a relative import outside a package
                yield (module := resolve_name("." * node.level + (node.module or ""), package))
                yield from (f"{module}.{alias.name}" for alias in node.names)
