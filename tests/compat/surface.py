"""Print the public surface of the lrtl that Python imports, whichever release that is.

A line names something that a program may use. A line that begins with "must give" names something
that a program has to give. Names that the docs do not show are left out.
"""

import inspect
import re
from pathlib import Path
from pkgutil import resolve_name

from pydantic import TypeAdapter

import lrtl
from lrtl import losses
from lrtl.commands.command_line import app
from lrtl.settings import methods
from lrtl.settings.config import Config, read_config
from lrtl.settings.stages import SECTIONS

ROOT = Path(lrtl.__file__).parents[1]
IMPORT = re.compile(r"^from (lrtl[\w.]*) import ([\w, ]+)$", re.MULTILINE)
RULE = re.compile(r"^(?:use rule \w+ as|rule) (\w+)", re.MULTILINE)
REGISTRIES = ("ESTIMATORS", "TRACKERS", "NETWORKS", "AFFINITIES", "OUTLINES", "WEIGHTS")


def python_names():
    """List the names of the API, and those that the tutorials and a project's Snakefile import."""
    text = "".join((ROOT / f"docs/{name}.md").read_text() for name in ("extending", "research"))
    names = {f"{m}:{name}" for m, some in IMPORT.findall(text) for name in some.split(", ")}
    names |= {"lrtl.workflow:SNAKEFILE", *(f"lrtl:{name}" for name in lrtl.__all__)}
    return names | {f"lrtl.losses:{name}" for name in losses.__all__}


def commands():
    for verb in (name for name in app if not name.startswith("-") and app[name].show):
        for flag in app[verb].assemble_argument_collection(parse_docstring=False):
            if flag.show and not flag.children and flag.positives:
                yield from (f"lrtl {verb} {name}" for name in flag.positives)
                yield from (f"choice {verb} {flag.name} {one}" for one in flag.get_choices() or ())
                yield from [f"must give lrtl {verb} {flag.name}"] if flag.required else []


def signatures(names):
    for name in sorted(names):
        yield f"python {name}"
        found = resolve_name(name)
        if callable(found):
            for place, one in enumerate(inspect.signature(found).parameters.values()):
                yield f"python {name} {one.name}"
                yield from [f"python {name} {one.name} at {place}"] * (one.kind != one.KEYWORD_ONLY)
                yield from [f"must give {name} {one.name}"] if one.default is one.empty else []


def config_keys():
    top = Config.model_json_schema()
    schemas = {"top": top} | top["$defs"]
    schemas |= {name: TypeAdapter(stage).json_schema() for name, stage in SECTIONS.items()}
    for name, schema in schemas.items():
        for key, field in schema["properties"].items():
            yield f"config {name} {key}"
            yield from (f"value {name} {key} {one}" for one in field.get("enum", ()))
        yield from (f"must give config {name} {key}" for key in schema.get("required", ()))


def surface(names):
    """List the lines of the surface, with those of some Python names such as `lrtl:segment`."""
    config = read_config(ROOT)
    yield from (*commands(), *config_keys(), *signatures(names))
    for group in ("presets", "experiments", "tables", "paper_tables"):
        yield from (f"{group} {name}" for name in config[group])
    for registry in REGISTRIES:
        yield from (f"{registry} {name}" for name in getattr(methods, registry))
    paths = [ROOT / "Snakefile", *ROOT.glob("workflow/rules/*.smk")]
    for name in RULE.findall("\n".join(path.read_text() for path in paths)):
        yield from [f"rule {name}"] * (not name.startswith("old_"))


if __name__ == "__main__":
    print(*sorted(set(surface(python_names()))), sep="\n")
