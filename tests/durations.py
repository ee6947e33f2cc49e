"""Print the time of the slowest test files, and run them first so that all processes end together.

To renew the order, paste the list that `make test-long` prints into `durations.txt`.
"""

from collections import Counter
from pathlib import Path

MIN_SECONDS = 15  # faster files are not listed


def file_of(test):
    return test.nodeid.partition("::")[0]


def pytest_collection_modifyitems(items):
    lines = Path(__file__).with_suffix(".txt").read_text().splitlines()
    seconds = {file: int(time) for time, file in map(str.split, lines)}
    items.sort(key=lambda item: -seconds.get(file_of(item), 0))


def pytest_terminal_summary(terminalreporter):
    seconds = Counter()
    for reports in terminalreporter.stats.values():
        for report in reports:
            if hasattr(report, "duration"):
                seconds[file_of(report)] += report.duration
    if slow := [(file, time) for file, time in seconds.most_common() if time >= MIN_SECONDS]:
        terminalreporter.section(f"seconds per file, of {seconds.total():.0f}")
        for file, time in slow:
            terminalreporter.line(f"{time:.0f} {file}")
