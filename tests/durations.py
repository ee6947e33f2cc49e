"""Record how long tests take, and start the longest files first, so that all workers end together.

Every run keeps the seconds of its tests in pytest's cache. A clean checkout has only the seconds of
each file's long tests, in `durations.txt`. To renew those, copy `build/durations.txt` there after
`.ci/run all`.
"""

from collections import Counter, defaultdict
from math import inf
from pathlib import Path

import pytest

CACHE_KEY = "lrtl/seconds"
COMMITTED = Path(__file__).with_suffix(".txt")
MIN_PRINTED_SECONDS = 15


def file_of(test):
    return test.nodeid.partition("::")[0]


def recorded_seconds(config):
    """Give the seconds of each test that has run here. Workers get them from their controller."""
    if hasattr(config, "workerinput"):
        return config.workerinput[CACHE_KEY]
    return config.cache.get(CACHE_KEY, {}) if hasattr(config, "cache") else {}


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node):
    node.workerinput[CACHE_KEY] = recorded_seconds(node.config)


def expected_seconds(tests, recorded, committed):
    """Estimate the time of some tests of one file. An unknown file may be the longest."""
    if all(test.nodeid in recorded for test in tests):
        return sum(recorded[test.nodeid] for test in tests)
    return committed.get(file_of(tests[0]), inf)


@pytest.hookimpl(trylast=True)  # after -m and -k have selected
def pytest_collection_modifyitems(config, items):
    """Start with Slurm's tests, which mostly wait, so that the others run beside them."""
    lines = COMMITTED.read_text().splitlines()
    committed = {file: int(time) for time, file in map(str.split, lines)}
    recorded, by_file = recorded_seconds(config), defaultdict(list)
    for item in items:
        by_file[file_of(item)].append(item)
    seconds = {
        file: expected_seconds(tests, recorded, committed) for file, tests in by_file.items()
    }
    items.sort(key=lambda item: (not item.get_closest_marker("slurm"), -seconds[file_of(item)]))


def pytest_terminal_summary(terminalreporter, config):
    by_test, by_file, long_by_file = Counter(), Counter(), Counter()
    for reports in terminalreporter.stats.values():
        for report in (one for one in reports if isinstance(one, pytest.TestReport)):
            by_test[report.nodeid] += report.duration
            by_file[file_of(report)] += report.duration
            if "long" in report.keywords:
                long_by_file[file_of(report)] += report.duration
    if hasattr(config, "cache"):
        config.cache.set(CACHE_KEY, recorded_seconds(config) | by_test)
    if long_by_file:
        (folder := config.rootpath / "build").mkdir(exist_ok=True)
        lines = (f"{time:.0f} {file}\n" for file, time in long_by_file.most_common())
        (folder / COMMITTED.name).write_text("".join(lines))
    if slow := [pair for pair in by_file.most_common() if pair[1] >= MIN_PRINTED_SECONDS]:
        terminalreporter.section(f"seconds per file, of {by_file.total():.0f}")
        for file, time in slow:
            terminalreporter.line(f"{time:.0f} {file}")
