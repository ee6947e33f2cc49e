"""A job of the workflow, described by the `lrtl` command that it runs."""

import re
import shlex
from collections.abc import Iterable, Mapping
from functools import lru_cache
from itertools import takewhile
from pathlib import Path
from typing import Any, NamedTuple, Self

from lrtl.compat.records import FORMER_DEFAULTS, FORMER_FLAGS, FORMER_SUBCOMMANDS
from lrtl.files.digests import hash_values
from lrtl.files.runs import FIXED_CAMERA
from lrtl.settings.comparing import DEFAULTS, canonical
from lrtl.settings.stages import PACE
from lrtl.settings.subcommands import Step, step_of

END_OF_COMMAND = re.compile(r"\d?>.*|\|\|?|&&|;")
# An output stays current if these change. A recording counts by its content, wherever it lies. The
# remarks of a table only describe the settings of its inputs.
WITHOUT_EFFECT = ("threads", "device", "mirror", "part", "recording", "remarks", *PACE)
IMPLIED = FORMER_DEFAULTS | DEFAULTS  # the values of flags that are left out
SINGLE_QUOTED_WORD = re.compile(r"(?:[^ \t\r\n']+|'[^']*')+")
SHIPPED_RUN = re.compile(r".*/(?=models/shipped/)")

PLAN_FILE = "LRTL_PLAN"  # this variable names a file to which a call writes its jobs as JSON


class Command(NamedTuple):
    """A call of `lrtl`."""

    verb: str  # the subcommand
    flags: dict[str, list[str]]  # by their names with underscores; "" has the positional arguments

    @classmethod
    def from_words(cls, words: Iterable[str]) -> Self:
        """Read the arguments of `lrtl`."""
        verb, *arguments = words
        flags: dict[str, list[str]] = {"": []}
        values = flags[""]
        for word in arguments:
            if word.startswith("--"):
                name, equals, value = word[2:].partition("=")
                given = flags.setdefault(name.replace("-", "_"), [])
                given += [value] if equals else []
                values = flags[""] if equals else given
            else:
                values.append(word)
        return cls(verb, flags)

    @classmethod
    def from_shell(cls, text: str | None) -> Self | None:
        """Find the call of `lrtl` in a rule's shell command, if there is exactly one."""
        calls = []
        for line in (text or "").replace("\\\n", " ").splitlines():
            try:
                words = split_words(line) if not line.lstrip().startswith("#") else []
            except ValueError:  # a quotation spans lines
                return None
            if "lrtl" in words[:-1]:
                arguments = words[words.index("lrtl") + 1 :]
                calls.append([*takewhile(lambda w: not END_OF_COMMAND.fullmatch(w), arguments)])
        return cls.from_words(calls[0]) if len(calls) == 1 and calls[0] else None

    @property
    def step(self) -> Step:
        """The properties of its subcommand."""
        return step_of(self.verb)

    @property
    def family(self) -> str:
        """The subcommand under which this one is recorded, and whose costs it shares."""
        return FORMER_SUBCOMMANDS.get(self.verb, self.verb)

    def value(self, flag: str, default: str = "") -> str:
        """Get the value of a flag that has one."""
        return (self.flags.get(flag) or [default])[0]

    def number(self, flag: str) -> int:
        """Get the value of a flag that has a whole number."""
        return int(self.flags[flag][0])

    def meaning(self) -> dict[str, tuple[str, ...]]:
        """Spell the command in one way, without the flags that change nothing."""
        flags = dict(self.flags)
        for name in FORMER_FLAGS.keys() & self.flags.keys():
            flags = FORMER_FLAGS[name] | flags
        stated = {
            name: _spelled(*values) for name, values in flags.items() if name not in WITHOUT_EFFECT
        }
        usual = {name: canonical(IMPLIED[name]) for name in stated.keys() & IMPLIED.keys()}
        return {"lrtl": (self.family,)} | {k: v for k, v in stated.items() if v != usual.get(k)}


class Job(NamedTuple):
    """A job of the workflow. Its paths are relative to the working folder, or absolute."""

    rule: str
    wildcards: Mapping[str, str]
    resources: Mapping[str, Any]
    command: Command
    inputs: tuple[str, ...] = ()
    outputs: tuple[str, ...] = ()
    lengths: Mapping[str, tuple[int, int]] = {}  # frames and pixels of the user's videos in it

    @property
    def name(self) -> str:
        """The main output, which identifies the job."""
        return self.outputs[0]

    @property
    def step(self) -> Step:
        """The properties of its subcommand."""
        return self.command.step

    @property
    def required(self) -> set[str]:
        """The outputs without which the job is unfinished. Runs of 0.9.0 lack an empty one."""
        has_steps = self.command.value("fixed_camera_steps", "0") != "0"
        return {path for path in self.outputs if has_steps or f"/{FIXED_CAMERA}" not in path}

    @property
    def home(self) -> Path:
        """The main output, or for a training run the folder of all outputs."""
        return Path(self.name).parent if self.step.trains else Path(self.name)

    @property
    def uses_gpu(self) -> bool:
        """Whether the job asks for a GPU."""
        return bool(int(self.resources.get("gpu", 0)))


def split_words(text: str) -> list[str]:
    """Split a text like `shlex.split`, which takes ten times as long for the usual commands.

    >>> split_words("merge --name='Tom & Co' ''")
    ['merge', '--name=Tom & Co', '']
    """
    if not any(mark in text for mark in "'\"\\"):
        return text.split()
    if '"' in text or "\\" in text or text.count("'") % 2:
        return shlex.split(text)
    return [word.replace("'", "") for word in SINGLE_QUOTED_WORD.findall(text)]


@lru_cache(maxsize=4096)  # most values are the same in thousands of jobs
def _spelled(*words: str) -> tuple[str, ...]:
    return canonical([*map(portable, words)])


def portable(path: str) -> str:
    """Cut the place of the installation off a path inside the bundled runs."""
    return SHIPPED_RUN.sub("", path) if "/shipped/" in path else path


def source_key(path: str) -> str:
    """Name a source in a lineage. Records are shared with their outputs, so it hides the path."""
    return hash_values(portable(path))[:24]
