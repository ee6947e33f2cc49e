"""Try drawn histories on the workflow: python -m tests.workflow.model FIRST_SEED [LAST_SEED]

A failure is shrunk, and then printed with the output of its calls.
"""

import argparse
import os
import shutil
import tempfile
from contextlib import chdir, contextmanager
from pathlib import Path

from hypothesis import HealthCheck, Phase, given, seed, settings

from tests.workflow.model import actions
from tests.workflow.model.calls import warm_up
from tests.workflow.model.examples import EXAMPLES
from tests.workflow.model.project import FIRST, PLAIN, Fresh, Project, lay_out


@contextmanager
def warm_folder():
    """Give a temporary folder, and prepare this process for its forks."""
    with tempfile.TemporaryDirectory() as folder:
        (memos := Path(folder, "memos")).mkdir()
        with chdir(lay_out(Path(folder, "warm/project"))):
            warm_up(PLAIN, memos)
        yield Path(folder)


def play(root, fresh, is_finished, history):
    """Do some actions in a new project, and then give the plain command."""
    shutil.rmtree(root / "played", ignore_errors=True)
    if is_finished:
        shutil.copytree(fresh.folder(FIRST).parent, root / "played")
    else:
        lay_out(root / "played/project")
    with chdir(root / "played/project"):
        project = Project(fresh)
        try:
            for action in history:
                project.do(action)
            project.finish()
        except AssertionError as error:
            error.add_note(f"{is_finished=}, {history=}\n{project.said}")
            raise


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seeds", nargs="*", type=int, help="the first and the last")
    parser.add_argument("--each", type=int, default=25, help="histories for each seed")
    parser.add_argument("--examples", nargs="*", choices=EXAMPLES, help="play these, or all")
    parser.add_argument("--no-shrinking", action="store_true")
    options, passed = parser.parse_args(), set()
    phases = [Phase.generate] + [Phase.shrink] * (not options.no_shrinking)
    with warm_folder() as root:
        fresh = Fresh(root / "fresh")
        for name in () if options.examples is None else options.examples or EXAMPLES:
            play(root, fresh, True, EXAMPLES[name])
            print(f"{name} has passed", flush=True)

        def check(history):
            if repr(history) not in passed:
                play(root, fresh, *history)
                passed.add(repr(history))

        limits = {"deadline": None, "suppress_health_check": [*HealthCheck], "database": None}
        configured = settings(max_examples=options.each, phases=phases, **limits)
        for number in range(options.seeds[0], options.seeds[-1] + 1) if options.seeds else ():
            seed(number)(configured(given(actions.histories())(lambda history: check(history))))()
            seconds = sum(os.times()[:4])
            print(f"Seed {number}: {len(passed)} histories passed, {seconds:.0f} CPU s", flush=True)


if __name__ == "__main__":
    main()
