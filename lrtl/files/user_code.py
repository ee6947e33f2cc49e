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


def code_digest(module: str, name: str, as_unparsed: bool = False) -> str:
    """Hash a definition, all that it uses in its file, and the user's modules that those import.

    Comments, docstrings, formatting and other installed packages do not count. With `as_unparsed`,
    the digest is that of 0.8.0, which depends on how this Python spells f-strings.
    """
    return hash_values(sorted(_statements(module, name, as_unparsed).items()))[:12]


def pinned_files(module: str, name: str) -> set[Path]:
    """List the files that `code_digest` reads."""
    paths = (find_source(one or module) for one in _statements(module, name, False))
    return {path.resolve() for path in paths if path}


def file_digest(path: Path) -> str:
    """Hash the statements of a file. A missing file has none."""
    tree = _parse(path)
    return hash_values(tree if isinstance(tree, str) else _spell(tree, False))[:12]


def is_users_file(path: Path) -> bool:
    """Tell whether an absolute path is a Python file outside lrtl and the installed libraries."""
    libraries = (
        sysconfig.get_path("stdlib"),
        sysconfig.get_path("scripts"),
        Path(__file__).parents[1],
    )
    is_installed = {"site-packages", "dist-packages"} & {*path.parts}
    is_outside = not (is_installed or any(map(path.is_relative_to, libraries)))
    return is_outside and path.suffix == ".py" and path.is_file()


def _statements(module: str, name: str, as_unparsed: bool) -> dict[str, str]:
    statements, waiting = _read(module, name, as_unparsed)
    digests, package = {"": statements}, module.partition(".")[0]
    while waiting:
        other = waiting.pop()
        if other not in digests and _is_watched(other, package):
            digests[other], imported = _read(other, None, as_unparsed)
            waiting += imported
    return digests


def _is_watched(module: str, package: str) -> bool:
    top = module.partition(".")[0]
    if top in ("lrtl", *sys.stdlib_module_names) or not (path := find_source(module)):
        return False
    is_installed = {"site-packages", "dist-packages"} & {*path.parts}
    return top == package or not (is_installed or path.is_relative_to(sysconfig.get_path("stdlib")))


def _read(module: str, name: str | None, as_unparsed: bool) -> tuple[str, list[str]]:
    """Return a module's statements, or those that a name needs, and the modules that they run."""
    path = find_source(module) or Path()
    if isinstance(tree := _parse(path), str):
        return tree, []
    if name:
        tree.body = _needed(tree.body, name.partition(".")[0])
    parent = module.rpartition(".")[0]
    imported = [*_imports(tree, module if path.stem == "__init__" else parent), parent]
    return _spell(tree, as_unparsed), [*filter(None, imported)]


def _parse(path: Path) -> ast.Module | str:
    """Parse a file without its docstrings, or spell out its bytes if it is not valid."""
    source = path.read_bytes() if path.is_file() else b""
    try:
        tree = ast.parse(source)
    except SyntaxError, ValueError:  # the job that imports it reports that
        return source.hex()
    for node in ast.walk(tree):
        if isinstance(node, DEFINITIONS) and ast.get_docstring(node) is not None:
            del node.body[0]
    return tree


def _spell(tree: ast.Module, as_unparsed: bool) -> str:
    return ast.unparse(tree if as_unparsed else _WithoutFStrings().visit(tree))


class _WithoutFStrings(ast.NodeTransformer):
    """Turn f-strings into lists of their parts, which all versions of Python spell alike."""

    def visit_JoinedStr(self, node: ast.JoinedStr) -> ast.expr:
        parts: list[ast.expr] = [ast.Name("f-string")]
        for part in node.values:
            last = parts[-1]
            if not isinstance(part, ast.Constant):
                parts.append(self.visit(part))
            elif isinstance(last, ast.Constant):  # versions split and pad the text differently
                last.value = f"{last.value}{part.value}"
            elif part.value:
                parts.append(ast.Constant(part.value))
        return ast.List(parts)

    def visit_FormattedValue(self, node: ast.FormattedValue) -> ast.expr:
        form = [self.visit(node.format_spec)] if node.format_spec else []
        return ast.List([self.visit(node.value), ast.Constant(node.conversion), *form])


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
