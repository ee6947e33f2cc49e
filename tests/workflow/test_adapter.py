"""The cache inside Snakemake: replaced sources, users' rules, edited code, and the guards."""

import os
import re
import shutil
import zipfile

import cv2
import numpy as np
import pytest
import yaml

from lrtl.files import code
from lrtl.files.whole import RECORD, whole_file, write_sums
from lrtl.settings.layers import ROOT
from lrtl.workflow.rules import SOLE_CALL
from tests.compat.fixtures import RUN, TARGETS, change_config, unpack
from tests.dry_runs import dry_run

MASKS = "results/masks/demo/lrtl/seed0/comet"
TRACKS = "results/tracks/demo/comet/chained_flow.zarr"
ARCHIVE = "resources/archives/DAVIS-data.zip"
DOG, DOG_FLOW = "results/datasets/davis/dog", "results/flow/davis/dog/dis_fast.zarr"
OWN_RULES = """
include: "{root}/Snakefile"

rule mine:
    input: "{masks}"
    output: "results/mine.txt"
    params: lines={lines}
    shell: "echo lrtl score {{input}} | head -n {{params.lines}} > {{output}}"
"""
OWN_MASKS = """
include: "{root}/Snakefile"
ruleorder: mine > merge

rule mine:
    output: directory("{masks}")
    params: folder="{folder}"
    shell: "cp -r {{params.folder}} {{output}}"
"""


@pytest.fixture
def work(tmp_path):
    """A working folder of an earlier release, with the records of its adoption."""
    work = unpack(2, tmp_path / "work")
    assert not dry_run(work, *TARGETS, really=True).jobs
    assert (work / RUN / RECORD).exists() and (work / MASKS / RECORD).exists()
    return work


def write_archive(folder, frames=0, annotations=0):
    (folder / ARCHIVE).parent.mkdir(parents=True, exist_ok=True)
    rng = np.random.default_rng(frames)
    with zipfile.ZipFile(folder / ARCHIVE, "w") as archive:
        for t in range(3):
            mask = np.zeros((48, 80), np.uint8)
            mask[: 10 + annotations] = 255
            frame = rng.integers(0, 255, (48, 80, 3), np.uint8)
            for kind, suffix, image in (
                ("JPEGImages", ".jpg", frame),
                ("Annotations", ".png", mask),
            ):
                data = cv2.imencode(suffix, image)[1].tobytes()
                archive.writestr(f"DAVIS/{kind}/480p/dog/{t:05d}{suffix}", data)


@pytest.mark.long
def test_records_alone_decide(work):
    shutil.rmtree(work / ".snakemake")
    for age, path in enumerate(sorted((work / "results").rglob("*"))):
        os.utime(path, (1e9 - age, 1e9 - age))
    assert not dry_run(work, *TARGETS).jobs
    change_config(work, {"datasets": {"demo": {"merge": {"decision": "frame"}}}})
    assert dry_run(work, *TARGETS).jobs.keys() == {"merge", "objects", "score", "table"}


@pytest.mark.long
@pytest.mark.parametrize("is_adopted", [True, False])
def test_a_network_that_is_moved_in_with_an_old_date_gets_its_own_masks(work, is_adopted):
    for record in () if is_adopted else [*work.rglob(f"*{RECORD}")]:
        record.unlink()
    with whole_file(work / RUN / "weights.safetensors") as path:
        path.write_text("other weights")
    for path in (work / RUN).iterdir():
        os.utime(path, (1e9, 1e9))
    run = dry_run(work, *TARGETS)
    assert "components" in run.jobs and not run.expensive


@pytest.mark.long
def test_recomputed_tracks_reach_a_network_of_an_earlier_release_only_if_they_differ(tmp_path):
    work, weights = unpack(2, tmp_path), f"{RUN}/weights.safetensors"
    chunk = next(path for path in (work / TRACKS).glob("steps/c/**/*") if path.is_file())
    chunk.write_bytes(b"tracks of other code")
    write_sums(work / TRACKS)
    assert dry_run(work, TRACKS, "--forcerun", "tracks", really=True).jobs == {"tracks": 1}
    assert dry_run(work, weights).jobs == {"train": 1}
    shutil.rmtree(work / TRACKS)
    assert not dry_run(work, weights, really=True).jobs  # the kept tracks come back


@pytest.mark.long
def test_a_forced_job_with_the_same_result_spares_its_readers_and_their_parts(tmp_path):
    flow = {"estimator": "dis_fast", "size": [48, 80]}
    settings = {"flow": flow, "tracks": {"tracker": "chained_flow", "stride": 8}}
    config = {"preset": "fast", "datasets": {"davis": settings}}
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(config))
    write_archive(tmp_path)
    tracks = "results/tracks/davis/dog/chained_flow.zarr"
    assert dry_run(tmp_path, tracks, really=True).status == 0
    again = [tracks, "--forcerun", DOG_FLOW, "--config", "split=2"]
    assert dry_run(tmp_path, *again).jobs["tracks_part"] == 2
    assert dry_run(tmp_path, *again, really=True).jobs == {"flow_part": 2, "flow": 1}
    assert not dry_run(tmp_path, tracks).jobs


@pytest.mark.long
def test_a_replaced_archive_redoes_only_what_reads_its_changes(tmp_path):
    config = {"preset": "fast", "datasets": {"davis": {"flow": {"size": [48, 80]}}}}
    (tmp_path / "config.yaml").write_text(yaml.safe_dump(config))
    write_archive(tmp_path)
    assert dry_run(tmp_path, DOG_FLOW, really=True).jobs == {"prepare": 1, "flow": 1}
    write_archive(tmp_path, annotations=1)
    assert dry_run(tmp_path, DOG, DOG_FLOW).jobs == {"prepare": 1}
    write_archive(tmp_path, frames=1)
    assert dry_run(tmp_path, DOG_FLOW).jobs == {"prepare": 1, "flow": 1}


@pytest.mark.long
def test_overwritten_weights_stop_the_call_before_anything_is_replaced(work):
    weights = work / "resources/weights/raft-small.pth"
    weights.parent.mkdir(parents=True)
    weights.write_text("fine-tuned")
    weights.with_suffix(".pth.json").write_text('{"sha256": "of the fetched file"}')
    run = dry_run(work, "results/flow/demo/comet/raft_small.zarr", really=True)
    assert run.status and "raft-small.pth.json" in run.text and "rule flow" not in run.text


@pytest.mark.long
def test_a_users_rule_follows_snakemake_and_the_outputs_that_it_reads(work):
    def call(lines, **options):
        (work / "Snakefile").write_text(OWN_RULES.format(root=ROOT, masks=MASKS, lines=lines))
        return dry_run(work, "results/mine.txt", snakefile=work / "Snakefile", **options).jobs

    assert call(2, really=True) == {"mine": 1} and not call(2)
    assert call(5) == {"mine": 1}
    change_config(work, {"datasets": {"demo": {"merge": {"decision": "frame"}}}})
    assert call(2) == {"merge": 1, "mine": 1}


@pytest.mark.long
def test_what_a_users_rule_writes_reaches_the_rules_of_lrtl(work):
    def call(folder, **options):
        text = OWN_MASKS.format(root=ROOT, masks=MASKS, folder=folder)
        (work / "Snakefile").write_text(text)
        scores = "results/scores/demo/lrtl/seed0.csv"
        return dry_run(work, scores, snakefile=work / "Snakefile", **options).jobs

    for name in ("same", "other"):
        shutil.copytree(work / MASKS, work / name)
    shutil.copy(work / "other/00005.png", work / "other/00001.png")
    write_sums(work / "other")
    assert call("same") == {"mine": 1, "score": 1}
    assert call("same", really=True) == {"mine": 1}
    assert call("other", really=True) == {"mine": 1, "score": 1} and not call("other")


@pytest.mark.long
def test_edited_code_is_named_with_its_results_and_an_upgrade_is_not(work, tmp_path, monkeypatch):
    shutil.copytree(ROOT / "lrtl", tmp_path / "lrtl", ignore=shutil.ignore_patterns("shipped"))
    monkeypatch.setattr(code, "ROOT", tmp_path)

    def append(name, text):
        with open(tmp_path / "lrtl" / name, "a") as file:
            file.write(text)

    append("losses/flow.py", "# a comment\n")
    append("motion/trackers/joint.py", "UNUSED_HERE = 1\n")
    assert "--forcerun" not in dry_run(work, *TARGETS).text
    for name in ("losses/smoothness.py", "models/unet.py", "motion/trackers/chained.py"):
        append(name, "EDITED = 1\n")
    run = dry_run(work, *TARGETS)
    assert not run.jobs and RUN in run.text and TRACKS in run.text
    assert "smoothness.py, lrtl/models/unet.py, `--forcerun train`" in run.text
    assert "chained.py, `--forcerun tracks`" in run.text
    monkeypatch.setattr("lrtl.__version__", "9.0")
    run = dry_run(work, *TARGETS)
    assert not run.jobs and "--forcerun" not in run.text


@pytest.mark.long
@pytest.mark.parametrize("is_adopted", [True, False])
def test_a_notice_lists_every_setting_that_differs(work, is_adopted):
    if not is_adopted:
        (work / RUN / RECORD).unlink()
    changes = {
        "tracks": {"tracker": "joint_flow"},
        "samples": {"window_survival": 0.5, "window_sides": "one", "moving_share": 0.5},
        "losses": {"track_scale": 9, "polynomial_basis": True},
    }
    change_config(work, {"datasets": {"demo": changes}})
    notice = dry_run(work, f"{RUN}/config.yaml").text.partition("would replace")[2]
    assert all(f"{name}.{key} was" in notice for name, keys in changes.items() for key in keys)


@pytest.mark.long
def test_deleting_all_output_leaves_no_records(work):
    assert dry_run(work, *TARGETS, "--delete-all-output", really=True).status == 0
    left = [path.name for path in (work / "results").rglob("*") if path.is_file()]
    assert not [name for name in left if name.endswith(RECORD) or name.startswith("seed0")]


def unwrapped(name):
    after = f"vars(workflow.dag).pop('{name}')"
    return f"workflow._build_dag = lambda build=workflow._build_dag: build() or {after}"


@pytest.mark.long
@pytest.mark.parametrize(
    "sabotage",
    [
        "del workflow._build_dag",
        *map(unwrapped, ("postprocess", "register_running", "finish")),
        "import snakemake.dag; del snakemake.dag.DAG.clean",
    ],
    ids=["_build_dag", "postprocess", "register_running", "finish", "renamed"],
)
def test_a_changed_or_bypassed_internal_stops_the_call_and_loses_nothing(work, sabotage):
    (work / "Snakefile").write_text(f'include: "{ROOT}/Snakefile"\n{sabotage}\n')
    change_config(work, {"datasets": {"demo": {"tracks": {"stride": 16}}}})
    before = (work / TRACKS / RECORD).read_bytes()
    run = dry_run(work, TRACKS, "--quiet=progress", snakefile=work / "Snakefile", really=True)
    assert run.status and "pip install 'snakemake==" in run.text
    assert before in [path.read_bytes() for path in (work / "results").rglob(RECORD)]


@pytest.mark.long
def test_every_shipped_rule_that_calls_lrtl_is_cached():
    text = "".join(path.read_text() for path in (ROOT / "workflow/rules").glob("*.smk"))
    calls = re.findall(r'r"""(\s+lrtl .*?)"""', text, re.DOTALL)
    assert len(calls) > 30 and all(map(SOLE_CALL.fullmatch, calls))
    assert not SOLE_CALL.fullmatch(f"{calls[0]} head -n {{params.lines}} all > {{output}}")


@pytest.mark.long
@pytest.mark.parametrize(("version", "runs"), [("9.100.0rc1", True), ("10.0.0", False)])
def test_an_untested_snakemake_gets_a_warning_or_a_refusal(tmp_path, monkeypatch, version, runs):
    monkeypatch.setattr("snakemake.__version__", version)
    run = dry_run(tmp_path, "results/datasets/demo/comet")
    assert (run.status == 0) == runs
    assert f"Snakemake {version}" in run.text and "pip install 'snakemake==" in run.text
