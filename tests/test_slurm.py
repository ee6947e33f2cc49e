"""The workflow through a real Slurm of one node, started here with two stand-ins for GPUs."""

import hashlib
import os
import re
import shutil
import signal
import socket
import subprocess
import time
from collections import Counter
from contextlib import contextmanager
from pathlib import Path

import numpy as np
import pytest
import yaml

from lrtl.datasets import davis
from lrtl.files.images import write_mask
from lrtl.workflow.cache.records import read_record
from tests.conftest import command_line, edit, environment, repeatable_bytes, snakemake
from tests.datasets.images import encoded, write_archive
from tests.failing_jobs import assert_failed, lay_out_rest, run_targets
from tests.miniature import MINIATURE, TABLE, assert_whole_table, lay_out_miniature
from tests.recordings import write_h264
from tests.workflow.projects import NAME, RUN, add_sequence, lay_out_project

WEIGHTS = "results/runs/demo/lrtl/seed0/weights.safetensors"
OWN_TABLE = "results/mine_table.csv"
# Jobs of `main` give way to those of `urgent`, thirty seconds after SIGTERM at the latest.
SLURM_CONF = """
ClusterName=test
SlurmctldHost={host}(127.0.0.1)
AuthType=auth/munge
AuthInfo=cred_expire=5
SlurmUser=root
SlurmdUser=root
StateSaveLocation={folder}/state
SlurmdSpoolDir={folder}/spool
SlurmctldPidFile={folder}/slurmctld.pid
SlurmdPidFile={folder}/slurmd.pid
SlurmctldLogFile={folder}/slurmctld.log
SlurmdLogFile={folder}/slurmd.log
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_Core_Memory
JobAcctGatherType=jobacct_gather/linux
JobAcctGatherFrequency=task=1
JobAcctGatherParams=OverMemoryKill
AccountingStorageType=accounting_storage/none
PreemptType=preempt/partition_prio
PreemptMode=REQUEUE
ReturnToService=1
SchedulerParameters=sched_interval=1
MpiDefault=none
GresTypes=gpu
NodeName={host} NodeAddr=127.0.0.1 CPUs=2 RealMemory=20000 Gres=gpu:2 State=UNKNOWN
PartitionName=main Nodes={host} Default=YES State=UP GraceTime=30
PartitionName=urgent Nodes={host} State=UP PriorityTier=2 PreemptMode=OFF
"""
GRES_CONF = "AutoDetect=off\nName=gpu File=/dev/null\nName=gpu File=/dev/zero\n"
ETC = Path("/run/lrtl-test-slurm")  # only SLURM_CONF leads here
USUAL_CONF = Path("/etc/slurm/slurm.conf")
NODE = socket.gethostname().split(".")[0]
THROUGH_SLURM = "--profile=slurm", "--latency-wait=2"
pytestmark = pytest.mark.long

# A tracker and a loss that note their calls. From the sixth, they are slow while `slow` exists.
SLOW_CODE = """
import pathlib, time
import numpy as np

def note_call(seconds):
    with open("calls", "a") as file:
        file.write(".")
    if pathlib.Path("slow").exists() and len(pathlib.Path("calls").read_text()) > 5:
        time.sleep(seconds)

def loss(masks, batch, config):
    note_call(5)
    return masks.square().mean()

class Still:
    def __init__(self, source, config):
        self.frames, self.size = 8, tuple(config.size)

    def track(self, points, frame, first, last):
        note_call(600)
        positions = np.float32([points] * (last + 1 - first))
        return positions, np.isfinite(positions[:, 0])
"""
SLOW_EXPERIMENTS = """experiments:
  slow_tracks: {tracks: 'own:Still'}
  slow_loss:
    losses: {trajectory_weight: 0, smoothness_weight: 0, custom_loss: 'own:loss', custom_weight: 1}
    network: {input_size: [64, 96]}
"""
# Notes the experiment of each merge, by its log. The first merge of one experiment fails.
TEE = """#!/bin/sh
case "$1" in logs/merge/*)
    echo "$1" | cut -d / -f 4 >> merges
    case "$1" in */lrtl_averaged/*) mkdir failed 2>/dev/null && exit 1;; esac
esac
exec {tee} "$@"
"""
# Notes the length of the queue after each submission. It cancels the first of `prepare` at once.
SBATCH = """#!/bin/sh
case "$*" in *rule_prepare*) mkdir cancelled 2>/dev/null && hold=--hold;; esac
job=$({sbatch} $hold "$@") || exit
squeue --noheader | wc -l >> queued
test -z "$hold" || scancel "$job"
echo "$job"
"""
SUBMITTED = "has been submitted with SLURM jobid"


@pytest.fixture
def checkout(checkout) -> Path:
    """The workflow's files, by which Slurm is asked every second whether jobs have ended."""
    return ask_every_second(checkout)


@pytest.fixture
def untrained_run(demo_run, tmp_path) -> Path:
    """A copy of `demo_run` in which no network is trained yet."""
    copy = shutil.copytree(demo_run, tmp_path / "untrained")
    shutil.rmtree(copy / "results/runs")
    return copy


def ask_every_second(checkout: Path) -> Path:
    profile = checkout / "slurm/config.yaml"
    profile.write_text(profile.read_text().replace("status-checks: 40", "status-checks: 1"))
    return checkout


@pytest.fixture(scope="module")
def slurm(tmp_path_factory):
    """A running one-node Slurm."""
    needed = ("slurmctld", "slurmd", "munged", "sbatch", "squeue", "sinfo")
    missing = [name for name in needed if shutil.which(name) is None]
    if missing or os.getuid():
        pytest.skip(f"needs root and Slurm; not installed: {', '.join(missing) or 'nothing'}")
    if USUAL_CONF.exists():
        pytest.skip(f"{USUAL_CONF} is of a Slurm that a test does not replace")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SLURM_CONF", str(ETC / "slurm.conf"))
        stop()  # one that a killed test left behind
        try:
            start(tmp_path_factory.mktemp("slurm"))
            yield
        finally:
            stop()


def start(folder: Path) -> None:
    """Start Slurm's daemons and wait until the node is idle."""
    for name in ("state", "spool"):
        (folder / name).mkdir()
    ETC.mkdir(exist_ok=True)
    conf = SLURM_CONF.format(host=NODE, folder=folder)
    if socket.gethostbyname(socket.gethostname()) == "127.0.0.1":  # listen only there
        conf += "CommunicationParameters=NoInAddrAny,NoCtldInAddrAny\n"
    (ETC / "slurm.conf").write_text(conf)
    (ETC / "gres.conf").write_text(GRES_CONF)
    Path("/run/munge").mkdir(exist_ok=True)
    shutil.chown("/run/munge", "munge", "munge")
    if subprocess.run(["pgrep", "-x", "munged"], capture_output=True).returncode:
        subprocess.run(["runuser", "-u", "munge", "--", shutil.which("munged")], check=True)
        shutil.copy("/run/munge/munged.pid", folder)
    for daemon in ("slurmctld", "slurmd"):
        subprocess.run([daemon], check=True)
    wait_for(lambda: output_of("sinfo", "-h", "-p", "main", "-o", "%t") == "idle", 20)


def stop() -> None:
    """End the jobs and the daemons of a Slurm that was started here, and remove its settings."""
    conf = ETC / "slurm.conf"
    if not conf.exists():
        return
    folder = Path(re.search("SlurmdPidFile=(.*)/", conf.read_text())[1])
    pids = {path.stem: int(path.read_text()) for path in folder.glob("*.pid")}
    try:
        if "slurmctld" in pids:
            output_of("scancel", "--user=root", "--signal=KILL", "--full")
            wait_for(lambda: not output_of("squeue", "-h"), 60)
    finally:
        for daemon in ("slurmd", "slurmctld", "munged"):
            if daemon in pids and Path(f"/proc/{pids[daemon]}").exists():
                os.kill(pids[daemon], signal.SIGTERM)
        wait_for(lambda: not any(Path(f"/proc/{pid}").exists() for pid in pids.values()), 20)
        for name in ("slurm.conf", "gres.conf"):
            (ETC / name).unlink(missing_ok=True)


def output_of(*command: str) -> str:
    return subprocess.run(command, capture_output=True, text=True).stdout.strip()


def digest(path: Path) -> dict[str, str]:
    """File name to sha256 of a product, without Snakemake's time stamp."""
    files = [path] if path.is_file() else [p for p in path.rglob("*") if p.is_file()]
    return {
        str(p.relative_to(path.parent)): hashlib.sha256(repeatable_bytes(p)).hexdigest()
        for p in sorted(files)
        if p.name != ".snakemake_timestamp"
    }


def wait_for(condition, seconds: float = 120) -> float:
    """Seconds until a condition holds."""
    start = time.monotonic()
    while not condition():
        assert time.monotonic() - start < seconds, output_of("squeue", "--states=all")
        time.sleep(0.1)
    return time.monotonic() - start


@pytest.mark.fresh_processes
def test_a_job_that_is_killed_is_a_failed_one(checkout, slurm):
    """By itself, in a group, and of several that share a store."""
    rules = ("train", "prepare", "flow_part")
    lay_out_rest(checkout)
    flags = (*THROUGH_SLURM, "--retries=0", "--groups=prepare=prepare")
    assert_failed(checkout, rules, run_targets(checkout, rules, *flags))


def test_a_damaged_video_blocks_no_sound_one(tmp_path, slurm):
    project = ask_every_second(lay_out_project(tmp_path / "project"))
    edit(project, "bob's $HOME", "videos")
    (videos := project / "videos").mkdir()
    frames = np.random.default_rng(0).integers(0, 256, (8, 64, 96, 3), np.uint8)
    for name in ("a", "b", "torn"):
        write_h264(videos / f"{name}.mp4", frames)
    os.truncate(videos / "torn.mp4", 3000)
    targets = [f"results/datasets/mine/{name}" for name in ("a", "b", "torn")]
    run = snakemake(project, *THROUGH_SLURM, "--retries=1", *targets, config=["preset=short"])
    assert run.returncode and "torn.mp4" in (project / "logs/prepare/mine/torn.log").read_text()
    assert [(project / target).exists() for target in targets] == [True, True, False]
    assert run.stderr.count(SUBMITTED) == 4  # each video, and the damaged one again


def test_a_benchmark_is_unpacked_by_one_group(tmp_path, slurm):
    project, names = ask_every_second(lay_out_project(tmp_path / "project")), davis.SCORED[:5]
    frame, files = np.zeros((32, 48, 3), np.uint8), {}
    for name in names:
        files[f"{davis.FRAMES}/{name}/00000.jpg"] = encoded(frame, "JPEG")
        files[f"{davis.MASKS}/{name}/00000.png"] = encoded(frame[..., 0], "PNG")
        files |= {path.replace("00000", "00001"): data for path, data in files.items()}
    (project / "resources/archives").mkdir(parents=True)
    write_archive(project / "resources/archives" / davis.ARCHIVE, files)
    targets = [f"results/datasets/davis/{name}" for name in names]
    run = snakemake(project, *THROUGH_SLURM, *targets, config=["preset=short"])
    assert run.returncode == 0 and run.stderr.count(SUBMITTED) == 1, run.stderr
    assert all(read_record(project / target) for target in targets)


def run_out_of_time(folder: Path, rule: str, target: str, seconds: int) -> tuple[str, list[int]]:
    """Make a target, and leave its first job some seconds. Return its end, and both time limits."""
    project, config = ask_every_second(lay_out_project(folder)), ["preset=short"]
    (project / "own.py").write_text(SLOW_CODE)
    edit(project, "experiments:\n", SLOW_EXPERIMENTS)
    edit(project, "steps: 2, decay_steps: 9", "steps: 20, decay_steps: 20")
    assert snakemake(project, target, f"--omit-from={rule}", config=config).returncode == 0
    (project / "slow").touch()
    # The node has no room for a tracker's retry. For training, the profile's resources must hold.
    flags = ["--set-resources=tracks:mem_mb=2000"] * (rule == "tracks")
    command = command_line(*THROUGH_SLURM, *flags, target, config=config)
    with subprocess.Popen(command, cwd=project, env=environment()) as through_slurm:
        try:
            wait_for(lambda: len(read(project / "calls")) > 5)
            limits = [minutes_of(first := job_id())]
            output_of("scontrol", "update", f"jobid={first}", f"EndTime=now+{seconds}")
            wait_for(lambda: job_id() not in (None, first) and first not in job_id().split())
            (project / "slow").unlink()
            limits.append(minutes_of(job_id()))
            assert through_slurm.wait() == 0
        finally:
            through_slurm.kill()
    return state_of(first), limits


@pytest.mark.fresh_processes
def test_a_store_that_reaches_its_time_limit_repeats_one_frame(tmp_path, slurm):
    target = f"results/tracks/mine/{NAME}/own_still.zarr"
    state, _ = run_out_of_time(tmp_path, "tracks", target, seconds=2)
    assert state == "TIMEOUT" and len(read(tmp_path / "calls")) == 8 + 1


@pytest.mark.fresh_processes
def test_training_that_reaches_its_time_limit_gets_more_and_repeats_no_step(tmp_path, slurm):
    target = f"{RUN.format('slow_loss')}/weights.safetensors"
    state, (first, second) = run_out_of_time(tmp_path, "train", target, seconds=110)
    assert state == "FAILED" and second == 2 * first and len(read(tmp_path / "calls")) == 20


@pytest.mark.fresh_processes
def test_after_a_killed_snakemake_finished_jobs_count_and_queued_ones_are_cancelled(
    tmp_path, slurm
):
    project, config = ask_every_second(lay_out_project(tmp_path / "project")), ["preset=short"]
    add_sequence(project, "other")
    targets = [f"results/datasets/mine/@clips2/{name}" for name in (NAME, "other")]
    assert snakemake(project, *targets, "--until=prepare", config=config).returncode == 0
    output_of("scontrol", "update", f"nodename={NODE}", "state=drain", "reason=test")
    command = command_line(*THROUGH_SLURM, *targets, config=config)
    with subprocess.Popen(command, cwd=project, env=environment()) as killed:
        try:
            wait_for(lambda: len((job_id() or "").split()) == 2)
            finishing, queued = job_id().split()
            output_of("scontrol", "hold", queued)
        finally:
            killed.kill()
            output_of("scontrol", "update", f"nodename={NODE}", "state=resume")
    foreign = output_of("sbatch", "--parsable", "--hold", f"--chdir={project}", "--wrap=true")
    try:
        wait_for(lambda: state_of(finishing) == "COMPLETED")
        assert snakemake(project, "--unlock", *targets, config=config).returncode == 0
        run = snakemake(project, *THROUGH_SLURM, *targets, config=config)
        assert run.returncode == 0 and run.stderr.count(SUBMITTED) == 1, run.stderr
        assert (state_of(queued), state_of(foreign)) == ("CANCELLED", "PENDING")
    finally:
        output_of("scancel", queued, foreign)
    assert "Nothing to be done" in snakemake(project, "-n", *targets, config=config).stdout


@pytest.fixture(scope="module")
def scored(tmp_path_factory) -> Path:
    """A project with the table of a local call."""
    project = ask_every_second(lay_out_project(tmp_path_factory.mktemp("scored")))
    edit(project, "experiments:", "tables: {mine: [proposals]}\nexperiments:")
    for t in range(8):
        mask = np.tri(64, 96, t, np.uint8)
        write_mask(project / f"bob's $HOME/Annotations/{NAME}/{t:05}.png", mask)
    assert snakemake(project, OWN_TABLE, config=["preset=instant"]).returncode == 0
    return project


@contextmanager
def queued_call(scored: Path, project: Path, *flags: str):
    """Give the first of two jobs while it waits. The call must end with the same table."""
    shutil.copytree(scored, project, symlinks=True)
    shutil.rmtree(project / "results/scores")
    (project / OWN_TABLE).unlink()
    output_of("scontrol", "update", f"nodename={NODE}", "state=drain", "reason=test")
    command = command_line(*THROUGH_SLURM, *flags, OWN_TABLE, config=["preset=instant"])
    with (
        open(project / "said", "w") as said,
        subprocess.Popen(command, cwd=project, env=environment(), stderr=said) as call,
    ):
        try:
            wait_for(lambda: SUBMITTED in read(project / "said"))
            yield job_id()
            output_of("scontrol", "update", f"nodename={NODE}", "state=resume")
            assert call.wait(300) == 0, read(project / "said")
        finally:
            call.kill()
            output_of("scontrol", "update", f"nodename={NODE}", "state=resume")
    assert digest(project / OWN_TABLE) == digest(scored / OWN_TABLE)


def test_a_call_outlasts_a_restart_of_the_controller(slurm, scored, tmp_path):
    said = tmp_path / "project/said"
    with queued_call(scored, said.parent, "--retries=0"):
        pid_file = re.search("SlurmctldPidFile=(.*)", (ETC / "slurm.conf").read_text())[1]
        os.kill(int(Path(pid_file).read_text()), signal.SIGTERM)
        try:
            wait_for(lambda: "Unable to contact slurm controller" in read(said))
        finally:
            subprocess.run(["slurmctld"], check=True)
        wait_for(job_id)


@pytest.mark.parametrize("command", ["squeue", "sacct"])
def test_a_cancelled_job_is_submitted_again(slurm, scored, tmp_path, command):
    with queued_call(scored, tmp_path / "project", f"--slurm-status-command={command}") as first:
        output_of("scancel", first)
        wait_for(lambda: job_id() not in (None, first))


def test_a_job_that_slurm_has_forgotten_counts_if_it_has_finished(
    slurm, scored, tmp_path, monkeypatch
):
    """This `squeue` lists no job that has ended, as after `MinJobAge`."""
    real = shutil.which("squeue")
    (tmp_path / "squeue").write_text(f'#!/bin/sh\nexec {real} "$@" --states=PD,R,CG\n')
    (tmp_path / "squeue").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    with queued_call(scored, tmp_path / "project", "--retries=1") as first:
        output_of("scancel", first)
    assert read(tmp_path / "project/said").count("'no longer listed'") == 1


@pytest.fixture
def half_hour_partition(slurm):
    output_of("scontrol", "update", "partition=main", "MaxTime=30")
    yield
    output_of("scontrol", "update", "partition=main", "MaxTime=INFINITE")


@pytest.mark.usefixtures("small_networks")
def test_the_miniature_of_the_default_preset_through_slurm(
    checkout, half_hour_partition, comet, monkeypatch
):
    """One job is cancelled. Another fails once, and only it is submitted again."""
    lay_out_miniature(checkout, comet)
    (checkout / "config.yaml").write_text(yaml.safe_dump(MINIATURE))
    monkeypatch.setenv("LRTL_DEVICE", "cpu")
    (site := checkout / "site").mkdir()
    for name, script in {"sbatch": SBATCH, "tee": TEE}.items():
        (site / name).write_text(script.format_map({name: shutil.which(name)}))
        (site / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(site), prepend=os.pathsep)
    profile = checkout / "slurm/config.yaml"
    stated = "- gpu_option=gres\n  - gpu_partition=main\n  - mem_mb_per_cpu=100\n  - runtime=60"
    profile.write_text(profile.read_text().replace("- runtime=60", stated))
    run = snakemake(checkout, *THROUGH_SLURM, "--jobs=2", TABLE, config=["preset=paper"])
    assert run.returncode == 0, run.stdout + run.stderr
    assert_whole_table(checkout, "chained_flow")
    merges = Counter(read(checkout / "merges").split())
    assert merges.pop("lrtl_averaged") == 2 and set(merges.values()) == {1}
    submissions, jobs = run.stderr.count(SUBMITTED), run.stderr.count("Finished jobid")
    queued = max(map(int, read(checkout / "queued").split()))
    cancelled = run.stderr.count("SLURM status is: 'CANCELLED'")
    print(f"{jobs} jobs took {submissions} submissions, {queued} at once; {cancelled} cancelled")
    assert queued == 2 and cancelled == 1


def test_a_call_inside_a_job_shows_why_srun_has_failed(tmp_path, slurm, monkeypatch):
    project = ask_every_second(lay_out_project(tmp_path / "project"))
    (tmp_path / "srun").write_text('#!/bin/sh\necho "srun: error: a" fault of the site >&2; exit 1')
    (tmp_path / "srun").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("SLURM_JOB_ID", "1")
    target = f"results/datasets/mine/{NAME}"
    run = snakemake(project, *THROUGH_SLURM, "--retries=0", target, config=["preset=short"])
    assert run.returncode and "srun: error: a fault of the site" in run.stderr, run.stderr


def test_a_gpu_job_without_a_gpu_stops_at_once(checkout, slurm, demo_run, monkeypatch):
    for name in ("datasets", "flow"):
        shutil.copytree(demo_run / "results" / name, checkout / "results" / name)
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "")
    store = "components/demo/proposals/seed0/comet"
    config = ["sequences=comet", "preset=paper", "preflight=false"]
    run = snakemake(checkout, *THROUGH_SLURM, "--retries=0", f"results/{store}.zarr", config=config)
    log = (checkout / f"logs/{store}.log").read_text()
    assert run.returncode and "asked for a GPU" in log
    assert not (checkout / f"results/{store}.zarr").exists()


def test_names_and_paths_stay_text(tmp_path, slurm):
    """They pass through a group's job and a single one, and no shell reads them."""
    project = ask_every_second(lay_out_project(tmp_path / 'it\'s a "$(touch ran)" project'))
    (mirror := tmp_path / "bob's `touch ran` \\ mirror").mkdir()
    flow = f"results/flow/mine/{NAME}/dis_fast.zarr"
    flags = (*THROUGH_SLURM, "--retries=0", "--groups=prepare=prepare")
    run = snakemake(project, *flags, flow, config=[f"mirror={mirror}"])
    assert run.returncode == 0, run.stdout + run.stderr
    assert run.stderr.count("has been submitted with SLURM jobid") == 2
    assert (project / flow).exists() and not [*tmp_path.rglob("ran")]


def test_a_node_runs_the_code_of_its_project(tmp_path, slurm):
    project = ask_every_second(lay_out_project(tmp_path / "project"))
    (project / "own.py").write_text(
        "import torch\nnet = lambda config: torch.nn.Conv2d(3, config.components, 4, 4)\n"
        "loss = lambda masks, batch, config: masks.square().mean()\n"
    )
    own = "{network: {network: 'own:net'}, losses: {custom_loss: 'own:loss', custom_weight: 1}}"
    edit(project, "experiments:", f"experiments:\n  own: {own}")
    target, config = f"results/components/mine/own/seed0/{NAME}.zarr", ["preset=short"]
    assert snakemake(project, target, "--omit-from=train", config=config).returncode == 0
    run = snakemake(project, *THROUGH_SLURM, "--retries=0", target, config=config)
    assert run.returncode == 0, run.stdout + run.stderr
    assert "custom" in (project / RUN.format("own") / "metrics.csv").read_text()
    assert "Nothing to be done" in snakemake(project, "-n", target, config=config).stdout


def test_a_node_runs_only_its_job_with_the_settings_of_its_submission(tmp_path, slurm):
    project, config = ask_every_second(lay_out_project(tmp_path / "project")), ["preset=short"]
    start, weights = (f"{RUN.format(name)}/weights.safetensors" for name in ("first", "second"))
    assert snakemake(project, start, config=config).returncode == 0
    (project / f"results/flow/mine/{NAME}/dis_fast.zarr/.snakemake_timestamp").touch()
    trained, settings = (project / start).stat().st_mtime_ns, (project / "config.yaml").read_text()

    output_of("scontrol", "update", f"nodename={NODE}", "state=drain", "reason=test")
    command = command_line(*THROUGH_SLURM, "--retries=0", weights, config=config)
    with subprocess.Popen(command, cwd=project, env=environment()) as through_slurm:
        try:
            wait_for(job_id)
            edit(project, "{steps: 2", "{steps: 3")
        finally:
            output_of("scontrol", "update", f"nodename={NODE}", "state=resume")
        assert through_slurm.wait() == 0
    assert (project / start).stat().st_mtime_ns == trained
    assert re.search(r"\bsteps: 2\b", (project / weights).with_name("config.yaml").read_text())
    (project / "config.yaml").write_text(settings)
    assert "Nothing to be done" in snakemake(project, "-n", weights, config=config).stdout


def test_masks_and_scores_through_slurm(checkout, slurm, demo_run, monkeypatch):
    """With stand-ins for GPUs, to the bytes of a local run; a training follows below."""
    monkeypatch.setenv("LRTL_DEVICE", "cpu")
    for rules in (checkout / "workflow/rules").glob("*.smk"):  # bytes depend on threads
        rules.write_text(rules.read_text().replace("threads: THREADS", "threads: 1"))
    scores, config = "results/scores/demo/proposals/seed0.csv", ["sequences=comet", "preset=paper"]
    run = snakemake(checkout, *THROUGH_SLURM, scores, config=config)
    assert run.returncode == 0, run.stdout + run.stderr
    for name in ("flow/demo", "components/demo/proposals/seed0", "masks/demo/proposals/seed0"):
        for product in (checkout / "results" / name).iterdir():
            assert digest(product) == digest(demo_run / "results" / name / product.name)
    assert digest(checkout / scores) == digest(demo_run / scores)
    assert "has been submitted with SLURM jobid" in run.stdout + run.stderr
    assert "gpu=1" in run.stdout + run.stderr


@pytest.mark.fresh_processes
def test_a_training_outlives_its_node_its_preemption_and_its_cancellation(
    untrained_run, slurm, tmp_path_factory
):
    """Each time it goes on once, from its checkpoint, to the bytes of an undisturbed run."""
    checkout, run = ask_every_second(untrained_run), "results/runs/demo/lrtl/seed0"
    edit(checkout, "steps: 30, checkpoint_every: 5", "steps: 100, checkpoint_every: 10")
    rules = checkout / "workflow/rules/train.smk"  # the node has no room for four times 8 GB
    rules.write_text(rules.read_text().replace("ON_GPU else 8000", "ON_GPU else 2000"))
    local = shutil.copytree(checkout, tmp_path_factory.mktemp("local") / "checkout")
    assert snakemake(local, WEIGHTS).returncode == 0

    log, checkpoint = checkout / "logs/train/demo/lrtl/seed0.log", checkout / f"{run}.checkpoint"
    flags = (*THROUGH_SLURM, "--retries=4")
    command = command_line(*flags, WEIGHTS)
    where = {"cwd": checkout, "env": environment()}
    with subprocess.Popen(command, stderr=subprocess.DEVNULL, **where) as through_slurm:
        try:
            wait_for(checkpoint.exists)
            step = rf"slurmstepd: \[{job_id()}\."
            output_of("scontrol", "update", f"nodename={NODE}", "state=down", "reason=test")
            ending = wait_for(lambda: not output_of("pgrep", "--full", step))
            time.sleep(ending + 5)  # the node looks for the end of a job at growing intervals
            log.write_text("")
            output_of("scontrol", "update", f"nodename={NODE}", "state=resume")
            wait_for(lambda: "resuming from step" in read(log))

            first = job_id()
            urgent = ("-p", "urgent", "--exclusive", "--output=/dev/null", "--wrap", "true")
            output_of("sbatch", *urgent)
            seconds = wait_for(lambda: state_of(first) == "FAILED", 30)
            step = re.search(r"goes on from step (\d+)$", read(log))[1]
            print(f"preempted at step {step}, {seconds:.1f} s from SIGTERM to the end of the job")
            wait_for(lambda: f"resuming from step {step} of" in read(log))

            output_of("scontrol", "update", f"nodename={NODE}", "state=drain", "reason=test")
            begun = checkpoint.stat().st_mtime
            wait_for(lambda: checkpoint.stat().st_mtime > begun)  # a drained node ends what it runs
            output_of("scancel", job_id())
            log.write_text("")
            output_of("scontrol", "update", f"nodename={NODE}", "state=resume")
            wait_for(lambda: "resuming from step" in read(log))
            assert through_slurm.wait() == 0
        finally:
            through_slurm.kill()
            # A node that tracks no processes leaves jobs behind that wait for an ended child.
            subprocess.run(["pkill", "--signal=KILL", "--full", str(checkout / "Snakefile")])
    assert digest(checkout / run) == digest(local / run)


def read(log: Path) -> str:
    """A log, which Snakemake removes while it gives a job to Slurm again."""
    return log.read_text() if log.exists() else ""


def job_id() -> str | None:
    """The only job of partition `main` that is queued or runs."""
    return output_of("squeue", "-h", "-p", "main", "-o", "%i") or None


def minutes_of(job: str) -> int:
    """The time limit of a job."""
    limit = re.search(
        r"TimeLimit=(?:(\d+)-)?(\d+):(\d+)", output_of("scontrol", "show", "job", job)
    )
    days, hours, minutes = map(int, limit.groups("0"))
    return (24 * days + hours) * 60 + minutes


def state_of(job: str) -> str:
    return output_of("squeue", "-h", "--states=all", "-j", job, "-o", "%T")
