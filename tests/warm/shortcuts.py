"""Spare the forks that call Snakemake the work that is the same in every call."""

import _sre
import re
from functools import wraps
from importlib import import_module

import snakemake.benchmark
import snakemake.cli
import snakemake.workflow

from lrtl.workflow.planning import calibration
from tests.memos import shared, shared_folder

LATE_IMPORTS = (  # by the Snakefile, and by functions that it calls
    "lrtl.activity.condensing",
    "lrtl.activity.mask_fit",
    "lrtl.datasets.folder",
    "lrtl.datasets.recording",
    "lrtl.media.edited_masks",
    "lrtl.workflow.planning.estimates",
    "lrtl.workflow.setup",
)
SECONDS_PER_SAMPLE = 5  # of a job's memory; a forked job is no child of Snakemake anyway
MIN_PATTERN_LENGTH = 100  # characters; a shorter regular expression is compiled quickly


def prepare_for_snakemake():
    for name in LATE_IMPORTS:
        import_module(name)
    snakemake.cli.get_argument_parser()  # imports the plugins
    snakemake.benchmark.BENCHMARK_INTERVAL_SHORT = SECONDS_PER_SAMPLE
    measure = calibration.measure
    calibration.measure = wraps(measure.__wrapped__)(shared(measure, shared_folder()))
    _share_rules()
    _share_patterns()


def _share_rules():
    """Translate each file of rules into Python once for all processes."""
    parse = snakemake.workflow.parse

    def translate(path, workflow, rulecount):
        linemap = {}
        return parse(path, workflow, linemap, rulecount=rulecount), linemap

    def text_of(path, workflow, rulecount):
        with workflow.sourcecache.open(path) as file:
            return file.read(), rulecount

    translated = shared(translate, shared_folder(), text_of)

    def parse_once(path, workflow, linemap, rulecount):
        result, lines = translated(path, workflow, rulecount)
        linemap |= lines
        return result

    snakemake.workflow.parse = parse_once


def _share_patterns():
    """Compile the long regular expressions of the rules' outputs once for all processes."""
    compile_pattern = re._compiler.compile

    def program(pattern, flags):
        parsed = re._parser.parse(pattern, flags)
        code = [*map(int, re._compiler._code(parsed, flags))]
        numbers = parsed.state.groupdict
        names = {number: name for name, number in numbers.items()}
        groups = tuple(map(names.get, range(parsed.state.groups)))
        return pattern, flags | parsed.state.flags, code, len(groups) - 1, numbers, groups

    program_of = shared(program, shared_folder())

    def compile_once(pattern, flags=0):
        if isinstance(pattern, str) and len(pattern) >= MIN_PATTERN_LENGTH:
            return _sre.compile(*program_of(pattern, flags))
        return compile_pattern(pattern, flags)

    re._compiler.compile = compile_once
