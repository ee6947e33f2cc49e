"""Sort the tests into tiers and groups. CONTRIBUTING.md says which command runs which.

A test is `long` if it has that marker. Every long test is also in exactly one of the tiers
`integration`, `faults` and `slurm`, which are markers, and in at least one of the `GROUPS`.
Tests that train to a score are a benchmark, which runs only where `-m` names its marker.
"""

import ipaddress
import socket
from pathlib import Path
from typing import NamedTuple

import pytest

TESTS = Path(__file__).parent
SLOW_FIXTURES = {"browser", "checkout", "demo_run", "dinov2_weights", "mirror"}
TIER_OF_FILE = {"faults/test_faults.py": "faults", "test_slurm.py": "slurm"}
BENCHMARK = "full_training"


class Group(NamedTuple):
    """Long tests, and the paths whose change selects them."""

    sources: tuple[str, ...]  # files and folders of the checkout
    tests: tuple[str, ...]  # files, folders and single tests, under tests/


def _group(sources: str, tests: str) -> Group:
    return Group(tuple(sources.split()), tuple(tests.split()))


# The core always runs. A path that no group lists selects all groups, so shared fixtures,
# dependencies and default settings are absent on purpose.
GROUPS = {
    "core": _group(
        sources="""docs/ mkdocs.yml README.md CHANGELOG.md CONTRIBUTING.md CITATION.cff
            tests/durations.txt tests/parity/README.md""",
        tests="""parity/ test_ground_truth.py test_main.py test_miniature.py test_readme.py
            test_selection.py test_workflow.py train/test_records.py workflow/test_adapter.py
            motion/trackers/test_cotracker2.py test_makefile.py test_plugins.py
            workflow/test_laptop.py workflow/test_journeys.py::test_a_short_journey
            workflow/test_model.py test_accuracy.py::test_lrtl_segment""",
    ),
    "masks": _group(
        sources="""lrtl/activity/ lrtl/inference/ lrtl/masks/ lrtl/models/ lrtl/objects/
            lrtl/fixed_camera/ lrtl/postprocess/ lrtl/proposer/ lrtl/settings/steps.py
            docs/tables/footage_clips.csv""",
        tests="""inference/ masks/ models/ objects/ postprocess/ proposer/ test_accuracy.py
            test_footage.py commands/test_instant.py commands/test_recordings.py
            commands/test_resuming.py fixed_camera/""",
    ),
    "clips": _group(
        sources="""lrtl/activity/ lrtl/clips/ lrtl/commands/ lrtl/figures/ lrtl/media/
            lrtl/datasets/clips.py lrtl/settings/pretrained.py lrtl/settings/user.py""",
        tests="clips/ commands/ figures/ media/ compat/test_outputs.py compat/test_programs.py",
    ),
    "workflow": _group(
        sources="""lrtl/compat/ lrtl/machine/ lrtl/settings/ lrtl/workflow/ lrtl/commands/init.py
            lrtl/commands/job_server.py lrtl/commands/jobs.py lrtl/commands/plan.py
            lrtl/commands/messages.py lrtl/commands/progress.py lrtl/commands/quiet_workflow.py
            lrtl/files/code.py lrtl/files/digests.py lrtl/files/formats.py Snakefile profiles/
            slurm/ workflow/report/ workflow/rules/""",
        tests="""compat/ machine/ settings/ workflow/ test_failing_jobs.py test_line.py
            test_own_code.py test_refinement_line.py test_report.py test_slurm.py""",
    ),
    "stored": _group(
        sources="""lrtl/datasets/ lrtl/evaluate/ lrtl/files/ lrtl/inference/ lrtl/models/
            lrtl/motion/ lrtl/train/""",
        tests="compat/",
    ),
    "faults": _group(
        sources="lrtl/files/ lrtl/train/loop.py lrtl/train/trainer.py lrtl/train/metrics.py",
        tests="faults/ files/ train/test_loop.py",
    ),
    "training": _group(
        sources="""lrtl/evaluate/ lrtl/exact/ lrtl/losses/ lrtl/models/ lrtl/motion/
            lrtl/published/ lrtl/refinement/ lrtl/settings/ lrtl/synthetic/ lrtl/tracker/
            lrtl/train/ lrtl/activity/""",
        tests="""device/ evaluate/ exact/ models/ refinement/ synthetic/ train/
            test_own_code.py test_refinement_line.py test_tutorial.py workflow/test_self_training.py
            test_research.py
            compat/test_programs.py workflow/test_annotations_only_score.py
            test_accuracy.py::test_the_preset_laptop_begins_as_recorded""",
    ),
    "gpu": _group(  # the code that the presets `paper` and `gpu` or the device check run on a GPU
        sources="""lrtl/evaluate/ lrtl/inference/ lrtl/losses/ lrtl/machine/ lrtl/masks/
            lrtl/models/ lrtl/motion/ lrtl/postprocess/ lrtl/proposer/ lrtl/refinement/ lrtl/train/
            lrtl/commands/command_line.py lrtl/commands/components.py lrtl/commands/job_server.py
            lrtl/files/weights.py lrtl/workflow/local_jobs.py lrtl/workflow/inputs/params.py
            lrtl/workflow/planning/preflight.py workflow/rules/
            lrtl/fixed_camera/ tests/device/ tests/simulated_cuda/""",
        tests="device/",
    ),
    "motion": _group(
        sources="lrtl/activity/ lrtl/motion/ lrtl/tracker/",
        tests="activity/ motion/ tracker/ commands/test_track.py",
    ),
    "setup": _group(
        sources="""lrtl/datasets/ lrtl/machine/ docs/extending.md docs/research.md
            docs/tutorial.md examples/""",
        tests="""datasets/ portability/ test_examples.py test_extending.py test_own_code.py
            test_research.py test_tutorial.py test_wheel.py""",
    ),
}


@pytest.hookimpl(tryfirst=True)  # before -m selects by the markers
def pytest_collection_modifyitems(config, items):
    for item in items:
        if not item.path.is_relative_to(TESTS):
            continue
        file = item.path.relative_to(TESTS).as_posix()
        if "mirror" in getattr(item, "fixturenames", ()):
            item.add_marker("real_data")
        if item.get_closest_marker(BENCHMARK):
            item.add_marker("long")
        elif item.get_closest_marker("long"):
            item.add_marker(TIER_OF_FILE.get(file, "integration"))
    if BENCHMARK not in config.getoption("markexpr"):
        config.hook.pytest_deselected(items=[x for x in items if x.get_closest_marker(BENCHMARK)])
        items[:] = [item for item in items if not item.get_closest_marker(BENCHMARK)]


def pytest_runtest_setup(item):
    """Fail a unit test that asks for a slow fixture."""
    slow = SLOW_FIXTURES & {*getattr(item, "fixturenames", ())}
    if slow and not item.get_closest_marker("long"):
        pytest.fail(f"a unit test uses {', '.join(sorted(slow))}; mark it as long")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    """Fail a unit test, or a fixture of it, that connects to another machine."""
    connect = socket.socket.connect

    def connect_locally(self, address):
        if self.family != socket.AF_UNIX and not _is_loopback(address[0]):
            pytest.fail(f"a unit test connects to {address[0]}; mark it as long")
        return connect(self, address)

    with pytest.MonkeyPatch.context() as patch:
        if not item.get_closest_marker("long"):
            patch.setattr(socket.socket, "connect", connect_locally)
        return (yield)


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
