"""Print the public surface of the lrtl that Python imports, whichever release that is.

A line names something that a program may use. A line that begins with "must give" names something
that a program has to give. The first release had argparse and a JSON schema, so modules of lrtl are
imported where they are needed.
"""

import inspect
import re
from importlib import import_module
from pathlib import Path
from pkgutil import resolve_name

import yaml
from pydantic import TypeAdapter

import lrtl
from lrtl import losses

ROOT = Path(lrtl.__file__).parents[1]
IS_FIRST = (ROOT / "lrtl/config.py").exists()
IMPORT = re.compile(r"^from (lrtl[\w.]*) import ([\w, ]+)$", re.MULTILINE)
HELPERS = {"paths": "lrtl.settings.paths:Paths", "tables": "lrtl.settings.tables:Tables"}
REGISTRIES = ("ESTIMATORS", "TRACKERS", "NETWORKS", "AFFINITIES", "OUTLINES", "WEIGHTS")


def rules_text():
    return "\n".join(p.read_text() for p in [ROOT / "Snakefile", *ROOT.glob("workflow/rules/*")])


def python_names():
    """What the API has, and what the tutorials and the rules of a project import and call."""
    # Only a project of `lrtl init` 0.1 has its own copy of the rules.
    is_copied = not IS_FIRST and lrtl.__version__ == "0.1.0"
    rules = rules_text() if is_copied else ""
    text = rules + (ROOT / "docs/extending.md").read_text()
    names = {f"{m}:{name}" for m, some in IMPORT.findall(text) for name in some.split(", ")}
    calls = re.findall(r"(?<![\w/.])(paths|tables)\.(\w+)", rules)
    names |= {f"{HELPERS[helper]}.{name}" for helper, name in calls}
    names |= {f"lrtl:{name}" for name in ("segment", "predict", "Segmented") if hasattr(lrtl, name)}
    if lrtl.__version__ != "0.1.0":  # the Snakefile of a later project imports this
        names.add("lrtl.workflow:SNAKEFILE")
    return names | {f"lrtl.losses:{name}" for name in losses.__all__}


def commands():
    app = resolve_name("lrtl.__main__:app")
    for verb in (name for name in app if not name.startswith("-")):
        for flag in app[verb].assemble_argument_collection(parse_docstring=False):
            if not flag.children and flag.positives:
                yield from (f"lrtl {verb} {name}" for name in flag.positives)
                yield from (f"choice {verb} {flag.name} {one}" for one in flag.get_choices() or ())
                yield from [f"must give lrtl {verb} {flag.name}"] if flag.required else []


def first_commands():
    """List the flags of the first release. A positional argument counts as a flag."""
    verbs = resolve_name("lrtl.__main__:parser")()._subparsers._group_actions[0].choices
    for verb, parser in verbs.items():
        for action in parser._actions[1:]:  # after --help
            name = (action.option_strings or [f"--{action.metavar or action.dest}"])[-1]
            name = "--checkpoints" if name == "--checkpoint" else name  # its name today
            is_required = action.required or (verb, name) == ("tracks", "--source")  # or it failed
            if name != "--threads":  # today a flag of `lrtl` itself
                yield f"lrtl {verb} {name}"
                yield from (f"choice {verb} {name} {one}" for one in action.choices or ())
                yield from [f"must give lrtl {verb} {name}"] if is_required else []


def signatures(names):
    for name in sorted(names):
        yield f"python {name}"
        found = resolve_name(name)
        if callable(found) and not (IS_FIRST and inspect.isclass(found)):  # those only annotate
            for place, one in enumerate(inspect.signature(found).parameters.values()):
                yield f"python {name} {one.name}"
                yield from [f"python {name} {one.name} at {place}"] * (one.kind != one.KEYWORD_ONLY)
                yield from [f"must give {name} {one.name}"] if one.default is one.empty else []


def config_keys():
    top = resolve_name("lrtl.settings.config:Config").model_json_schema()
    sections = resolve_name("lrtl.settings.stages:SECTIONS")
    schemas = {"top": top} | top["$defs"]
    schemas |= {name: TypeAdapter(stage).json_schema() for name, stage in sections.items()}
    for name, schema in schemas.items():
        for key, field in schema["properties"].items():
            yield f"config {name} {key}"
            yield from (f"value {name} {key} {one}" for one in field.get("enum", ()))
        yield from (f"must give config {name} {key}" for key in schema.get("required", ()))


def first_config_keys(config):
    yield from (f"config top {key}" for key in config)
    for section in resolve_name("lrtl.settings:SECTIONS"):
        yield from (f"config {section} {key}" for key in config[section])


def surface(names):
    """List the lines of the surface, with those of some Python names such as `lrtl:segment`."""
    if IS_FIRST:
        config = yaml.safe_load((ROOT / "config.yaml").read_text())
        yield from (*first_commands(), *first_config_keys(config))
    else:
        config = resolve_name("lrtl.settings.config:read_config")(ROOT)
        yield from (*commands(), *config_keys())
    yield from signatures(names)
    for group in ("presets", "experiments", "tables", "paper_tables"):
        yield from (f"{group} {name}" for name in config[group])
    methods = import_module("lrtl.methods" if IS_FIRST else "lrtl.settings.methods")
    for registry in REGISTRIES:
        yield from (f"{registry} {name}" for name in getattr(methods, registry, ()))
    for name in re.findall(r"^(?:use rule \w+ as|rule) (\w+)", rules_text(), re.MULTILINE):
        yield f"rule {name}"


if __name__ == "__main__":
    print(*sorted(set(surface(python_names()))), sep="\n")
