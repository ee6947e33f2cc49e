"""The rooms of the package: imports point down the list, without circles."""

import ast
from pathlib import Path

import lrtl

# From what people call to what everything stands on; see CONTRIBUTING.md.
ROOMS = [
    *(
        "__main__",
        "commands",
        "clips",
        "workflow",
        "exact",
        "evaluate",
        "refinement",
        "train",
        "inference",
    ),
    *(
        "proposer",
        "postprocess",
        "objects",
        "masks",
        "figures",
        "tracker",
        "models",
        "motion",
        "losses",
        "settings",
    ),
    *("datasets", "synthetic", "media", "machine", "files", "published", "compat"),
]
ROOT = Path(lrtl.__file__).parent


def room_of(module: str) -> str:
    """The room of a module `lrtl.room...`."""
    return module.split(".")[1]


def imports() -> list[tuple[str, str]]:
    """Modules of the package and what they import of it, also inside functions."""
    found = []
    for path in ROOT.rglob("*.py"):
        name = ".".join(["lrtl", *path.relative_to(ROOT).with_suffix("").parts])
        for node in ast.walk(ast.parse(path.read_text())):
            if isinstance(node, ast.Import):
                found += [(name, a.name) for a in node.names if a.name.startswith("lrtl.")]
            if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("lrtl."):
                folder = ROOT.parent.joinpath(*str(node.module).split("."))
                modules = [a.name for a in node.names if (folder / f"{a.name}.py").exists()]
                found += [(name, f"{node.module}.{module}") for module in modules]
                found += [(name, str(node.module))] if len(modules) < len(node.names) else []
    return found


def test_every_room_has_its_place():
    there = {path.name.removesuffix(".py") for path in ROOT.iterdir() if path.name != "__pycache__"}
    assert there - {"__init__", "py.typed"} == set(ROOMS)


def test_imports_point_down():
    order = {room: place for place, room in enumerate(["__init__", *ROOMS])}
    wrong = [
        f"{name} imports {module}"
        for name, module in imports()
        # Old names lead to code of any package.
        if order[room_of(name)] > order[room_of(module)] and room_of(name) != "compat"
    ]
    assert not wrong


def test_modules_of_a_room_import_each_other_without_circles():
    graph: dict[str, set[str]] = {}
    for name, module in imports():
        graph.setdefault(name, set()).add(module)
    done: set[str] = set()

    def visit(module: str, path: tuple[str, ...]) -> None:
        assert module not in path, f"a circle: {' -> '.join([*path, module])}"
        if module not in done:
            for other in sorted(graph.get(module, ())):
                visit(other, (*path, module))
            done.add(module)

    for module in sorted(graph):
        visit(module, ())


def test_nothing_that_makes_masks_reads_true_ones():
    """`Sequence.mask` is their one door. Data sets write them, scores and pictures read them."""
    readers = set()
    for path in ROOT.rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_text())):
            called = ast.unparse(node.func) if isinstance(node, ast.Call) else ""
            if called.endswith(".mask") and not called.startswith("self."):
                readers.add(path.relative_to(ROOT).parts[0])
    assert readers == {"datasets", "evaluate", "figures"}
