"""The public surface of the lrtl that Python imports: `python tests/compat/surface.py > FILE`.

surface.txt is what commit 4562a2a printed, run in its checkout. A line names something that a
program may use. A line that begins with "must give" names something that a program has to give.
"""

import inspect
import re
from pathlib import Path
from pkgutil import resolve_name

from pydantic import TypeAdapter

import lrtl
from lrtl import losses
from lrtl.__main__ import app
from lrtl.settings import methods
from lrtl.settings.config import Config, read_config
from lrtl.settings.stages import SECTIONS

ROOT = Path(lrtl.__file__).parents[1]
IMPORT = re.compile(r"^from (lrtl[\w.]*) import ([\w, ]+)$", re.MULTILINE)
HELPERS = {"paths": "lrtl.settings.paths:Paths", "tables": "lrtl.settings.tables:Tables"}
REGISTRIES = ("ESTIMATORS", "TRACKERS", "NETWORKS", "AFFINITIES", "OUTLINES", "WEIGHTS")


def rules_text():
    return "\n".join(p.read_text() for p in [ROOT / "Snakefile", *ROOT.glob("workflow/rules/*")])


def python_names():
    """What the API has, and what the tutorials and the rules of a project import and call."""
    text = rules_text() + (ROOT / "docs/extending.md").read_text()
    names = {f"{m}:{name}" for m, some in IMPORT.findall(text) for name in some.split(", ")}
    calls = re.findall(r"(?<![\w/.])(paths|tables)\.(\w+)", rules_text())
    names |= {f"{HELPERS[helper]}.{name}" for helper, name in calls}
    return names | {"lrtl:segment", "lrtl:predict"} | {f"lrtl.losses:{n}" for n in losses.__all__}


def surface(names):
    for verb in (name for name in app if not name.startswith("-")):
        for flag in app[verb].assemble_argument_collection(parse_docstring=False):
            if not flag.children and flag.positives:
                yield from (f"lrtl {verb} {name}" for name in flag.positives)
                yield from [f"must give lrtl {verb} {flag.name}"] if flag.required else []
    for name in sorted(names):
        yield f"python {name}"
        if callable(found := resolve_name(name)):
            for place, one in enumerate(inspect.signature(found).parameters.values()):
                by_place = "" if one.kind == one.KEYWORD_ONLY else f" at {place}"
                yield f"python {name} {one.name}{by_place}"
                yield from [f"must give {name} {one.name}"] if one.default is one.empty else []
    top = Config.model_json_schema()
    schemas = {"top": top} | top["$defs"]
    schemas |= {name: TypeAdapter(stage).json_schema() for name, stage in SECTIONS.items()}
    for name, schema in schemas.items():
        yield from (f"config {name} {key}" for key in schema["properties"])
        yield from (f"must give config {name} {key}" for key in schema.get("required", ()))
    config = read_config(ROOT)
    for group in ("presets", "experiments", "paper_tables"):
        yield from (f"{group} {name}" for name in config[group])
    for registry in REGISTRIES:
        yield from (f"{registry} {name}" for name in getattr(methods, registry))
    for name in re.findall(r"^(?:use rule \w+ as|rule) (\w+)", rules_text(), re.MULTILINE):
        yield f"rule {name}"


if __name__ == "__main__":
    print(*sorted(set(surface(python_names()))), sep="\n")
