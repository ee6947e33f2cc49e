"""Settings through the shell to the functions that are called with them."""

import shlex
import subprocess

import pytest

from lrtl.commands.command_line import parse
from lrtl.settings.flags import flag, to_flags
from lrtl.settings.resolve import resolve
from lrtl.settings.stages import SECTIONS

VALUES = ["-dash", "--mirror", "-1e-05", "Tom & Co", "a;b", "$HOME `id`", "it's"]
VALUES += ['a "b"', "*.[0]", "#", ""]


@pytest.mark.parametrize("value", VALUES)
def test_a_value_reaches_a_command_as_it_is(value):
    flags = [flag("source_name", value), to_flags({"gaps": [value, 1], "key": value})]
    printed = subprocess.run(
        ["bash", "-c", f"printf '%s\\0' {' '.join(flags)}"], capture_output=True, text=True
    ).stdout.split("\0")[:-1]
    assert printed == [f"--source-name={value}", "--gaps", value, "1", f"--key={value}"]
    assert shlex.split(" ".join(flags)) == printed
    _, given = parse(["fetch", "--name=x", "--out=y", f"--mirror={value}"])
    assert given.arguments["mirror"] == value


@pytest.mark.long
def test_every_setting_goes_through_flags_unchanged(config):
    verbs = {
        "flow": ("--sequence=a --out=b", ["flow"]),
        "tracks": ("--source=a --out=b", ["tracks"]),
        "train": ("--sequences a --flow b --out=c --seed=0", ["samples", "network", "losses"]),
        "self-train": ("--sequences a --out=c --seed=0", ["samples", "network", "losses"]),
        "merge": ("--components=a --sequence=b --flow=c --out=d", ["merge"]),
        "objects": ("--sequence=a --masks=b --tracks=c --out=d", ["objects"]),
        "exact-segment": ("--video=a --method=lrtl --out=b", ["movi"]),
        "feasibility": ("--file=a --rows=b --figure=c --masks=d", ["feasibility"]),
    }
    for verb in ("train", "self-train"):
        verbs[verb][1].append("training")
    for preset in config["presets"]:
        settings = resolve(config | {"preset": preset}, "davis", "lrtl")
        for verb, (flags, sections) in verbs.items():
            words = [
                verb,
                *flags.split(),
                *shlex.split(" ".join(to_flags(settings[s]) for s in sections)),
            ]
            given = {type(value): value for value in parse(words)[1].arguments.values()}
            for section in sections:
                assert given[SECTIONS[section]] == SECTIONS[section](**settings[section])
