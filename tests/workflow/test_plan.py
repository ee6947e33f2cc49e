"""Plans: jobs read from a dry run, work counted by hand, and what earlier jobs took."""

import json
import re

import numpy as np
import pytest
import torch

from lrtl.commands.command_line import RULES, USER_COMMANDS
from lrtl.commands.plan import as_text, dry_run, estimate, plan, tabulate
from lrtl.datasets.registry import ARCHIVES
from lrtl.machine import timings
from lrtl.machine.gpu import Card
from lrtl.settings.layers import ROOT
from lrtl.settings.methods import ESTIMATORS, MERGING, NETWORKS, TRACKERS, WEIGHTS
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.planning import calibration
from lrtl.workflow.planning.costs import (
    Cost,
    amount,
    count_gflop,
    estimate_job,
    read_costs,
    time_limit,
)
from lrtl.workflow.planning.estimates import measured
from lrtl.workflow.planning.rates import rates_of

FLOW = "flow {part} --sequence results/datasets/davis/dog --estimator=raft_small --size 240 424"
FLOW += " --out results/flow/davis/dog/raft_small.zarr --gaps -2 -1 1 2 --updates=12"
FLOW += " --precision float32"
TRACKS = "tracks --size 240 424 --radius=20 --stride=4"
SCORE = "score masks --names dog,goat"
FRAMES, GOAT_FRAMES = 60, 90  # of DAVIS's dog and goat
MEASURE = calibration.measure
COSTS = {
    ("flow", "raft_small", "CPU"): Cost(2.0, 0.5, None, None, None, "a desk"),
    ("score", "any", "CPU"): Cost(0.1, 0.0, None, None, None, "guess"),
    ("adapt", "any", "CPU"): Cost(3.0, 0.0, None, None, None, "guess"),
    ("merge", "proposals", "CPU"): Cost(1.0, 0.0, None, None, None, "guess"),
    ("merge", "probe", "CPU"): Cost(3.0, 0.0, None, None, None, "guess"),
    ("tracks", "any", "GPU"): Cost(1.0, 0.0, None, 2.0, 0.5, "guess"),
}


@pytest.fixture(autouse=True)
def empty(tmp_path, monkeypatch):
    """A working folder in which nothing has run, on the processor that the costs refer to."""
    monkeypatch.setattr(calibration, "measure", lambda name, _: calibration.REFERENCE_SECONDS[name])
    monkeypatch.chdir(tmp_path)


def flow_job(gpu=0, part=""):
    job = job_of(FLOW.format(part=part), gpu)
    return job._replace(resources=job.resources | {"mem_mb": 8000})


def job_of(text, gpu=0):
    command = Command.from_words(text.split())
    names = {"dataset": "davis", "sequence": "dog"}
    return Job(command.verb, names, {"mem_mb": "4000", "gpu": gpu}, command)


def prepare(folder, sequence, frames):
    path = folder / f"results/datasets/davis/{sequence}/sequence.json"
    path.parent.mkdir(parents=True)
    path.write_text(json.dumps({"frames": [*range(frames)]}))


def test_jobs_arrive_as_data_whatever_snakemake_prints(tmp_path):
    store = "results/flow/davis/dog/raft_small.zarr"
    where = ["--snakefile", str(ROOT / "Snakefile"), "--directory", str(tmp_path)]
    jobs = {job.rule: job for job in dry_run([store, *where, "--quiet", "all"], tmp_path)}
    job = jobs["flow"]
    assert jobs.keys() == {"fetch", "prepare", "flow"} and job.outputs == (store,)
    assert job.wildcards == {"dataset": "davis", "sequence": "dog", "flow": "raft_small"}
    assert job.resources["mem_mb"] == 8000 and job.uses_gpu and jobs["prepare"].name in job.inputs
    assert job.command.flags["gaps"] == ["-2", "-1", "1", "2"]


def test_work_by_hand():
    assert amount(flow_job()) == pytest.approx(FRAMES * 4 * 240 * 424 / 1e6)
    assert amount(flow_job(part="--part 1/4")) == pytest.approx(amount(flow_job()) / 4)
    assert amount(job_of(TRACKS)) == pytest.approx(FRAMES * 60 * 106 * 41 / 1e6)
    assert amount(job_of(SCORE)) == FRAMES + GOAT_FRAMES
    train = job_of("train --steps 10 --quads 2 --input-size 100 200")
    assert amount(train) == pytest.approx(10 * 8 * 0.02)


def test_a_probe_is_priced_on_top_of_merging():
    job = job_of("merge --affinity=proposals --refinement=probe")
    assert estimate_job(job, costs=COSTS).hours == pytest.approx(4 * FRAMES / 3600)


def test_frames_are_counted_where_there_are_some(tmp_path):
    prepare(tmp_path, "dog", 2)
    assert amount(flow_job()) == pytest.approx(2 * 4 * 240 * 424 / 1e6)
    assert amount(job_of(SCORE)) == 2 + GOAT_FRAMES


def test_a_price_by_hand():
    work, row = amount(flow_job()), estimate_job(flow_job(), costs=COSTS)
    assert row.hours == pytest.approx(2 * work / 3600)
    assert row.disk_gb == pytest.approx(work / 2000)
    assert (row.memory_gb, row.gpu_memory_gb, row.known_from) == (8, 0, "a desk")
    seconds = 0.1 * (FRAMES + GOAT_FRAMES)
    assert estimate_job(job_of(SCORE), costs=COSTS).hours == pytest.approx(seconds / 3600)


def test_updates_and_the_start_of_a_job_are_priced():
    costs = COSTS | {
        ("flow", "dis", "CPU"): COSTS["flow", "raft_small", "CPU"],
        ("flow", "update", "CPU"): Cost(0.5, None, None, None, None, "guess"),
        ("flow", "start", "CPU"): Cost(7.0, None, None, None, None, "guess"),
    }
    for estimator, updates in (("raft_small", 12), ("dis", 0)):
        job = job_of(FLOW.format(part="").replace("raft_small", estimator))
        seconds = 7 + (2 + 0.5 * updates) * amount(job)
        assert estimate_job(job, costs=costs).hours == pytest.approx(seconds / 3600)


def test_losses_on_tracks_are_priced_per_step():
    train = "train --network=dino_decoder --steps 600 --quads 2 --input-size 160 288"
    without, with_tracks = (estimate_job(job_of(train + more)) for more in ("", " --tracks t"))
    seconds = 600 * read_costs()["train", "tracks", "CPU"].seconds
    assert with_tracks.hours - without.hours == pytest.approx(seconds / 3600)


def test_updated_features_take_less_time_and_the_same_space():
    whole, updated = (
        estimate_job(job_of(f"features --size 420 756 {more}"))
        for more in ("", "--encoded-fraction=0.12")
    )
    assert 0.12 < updated.hours / whole.hours < 0.4 and updated.disk_gb == whole.disk_gb


@pytest.mark.parametrize("has_bfloat16", [False, True])
def test_a_plan_follows_the_measured_speed(has_bfloat16, tmp_path, monkeypatch):
    """This processor takes twice as long, but with bfloat16 a fifth as long for networks."""
    flow = FLOW.format(part="")
    texts = ["features --size 420 756", flow.replace("float32", "auto"), flow, SCORE]

    def hours():
        return np.array([tabulate([job_of(text)], tmp_path)["hours"][0] for text in texts])

    def measure(workload, precision):
        return calibration.REFERENCE_SECONDS[workload] * {"float32": 2, "bfloat16": 0.2}[precision]

    reference = hours()
    monkeypatch.setattr(calibration, "measure", measure)
    monkeypatch.setattr("lrtl.machine.precision.has_fast_bfloat16", lambda: has_bfloat16)
    ratios = hours() / reference
    assert ratios[2:] == pytest.approx(2)
    assert ratios[:2] == pytest.approx(0.5 if has_bfloat16 else 2, abs=0.05)


@pytest.mark.long
@pytest.mark.parametrize("workload", calibration.WORKLOADS)
def test_a_measurement_leaves_the_process_as_it_was(workload):
    threads, state = torch.get_num_threads(), torch.get_rng_state()
    assert MEASURE.__wrapped__(workload, "float32") > 0
    assert torch.get_num_threads() == threads and torch.equal(torch.get_rng_state(), state)


def test_gpu_memory_follows_the_points_of_a_call():
    for limit, points in ((32768, 6360), (1000, 1000)):
        job = job_of(f"{TRACKS} --points-per-call={limit}", gpu=1)
        assert estimate_job(job, costs=COSTS).gpu_memory_gb == pytest.approx(2 + points / 2000)


def test_steps_that_a_network_learns_first_count_too():
    rows = [estimate_job(job_of(SCORE + more), costs=COSTS) for more in ("", " --adapt=200")]
    assert rows[1].hours - rows[0].hours == pytest.approx(600 / 3600)


def test_what_is_not_known_is_said():
    row = estimate_job(flow_job(gpu=1), costs=COSTS)
    assert (row.known_from, row.hours, row.gpu_memory_gb) == ("unknown", None, None)


def test_only_jobs_of_the_same_settings_and_device_count_as_measured(tmp_path):
    def timing(job, old="dog", new="goat", device="CPU"):
        words = [job.command.verb]
        words += [w for k, v in job.command.flags.items() if k for w in (f"--{k}", *v)]
        return timings.Timing([w.replace(old, new) for w in words], device, "Z80", 60.0, 0.1, None)

    prepare(tmp_path, "dog", 30)
    prepare(tmp_path, "goat", 10)
    job = flow_job()
    found = measured(job, [timing(job)])
    goat = {"sequence": "goat"}
    now, then = (estimate_job(job._replace(wildcards=job.wildcards | own)) for own in ({}, goat))
    assert 2 < now.hours / then.hours < 3  # three times the frames, and one start each
    assert found["hours"] == pytest.approx(now.hours / then.hours * 60 / 3600)
    assert found["memory_gb"] == 0.1
    busy = timing(job)._replace(seconds=500.0, cpu_seconds=60.0)
    assert measured(job, [busy]) == found
    assert found["known_from"] == "measured here, Z80"
    others = [timing(job, "12", "6"), timing(job, "davis", "demo"), timing(job, "-2", "-3")]
    assert measured(job, [*others, timing(job, device="GPU")]) == {}


def test_a_job_records_its_time_unless_it_resumes_or_ran_elsewhere(tmp_path, monkeypatch):
    monkeypatch.setenv(timings.TIMINGS, str(timings.FOLDER))
    monkeypatch.setattr(timings, "_announced", {})
    (tmp_path / "begun.partial").mkdir()
    for out in ("begun", "new"):
        with timings.timed_job([*SCORE.split(), "--out", out], tmp_path / out):
            pass
    (tmp_path / timings.FOLDER / "empty.json").touch()  # as a full disk leaves it
    (record,) = timings.read_timings(tmp_path)
    assert record.arguments[-1] == "new" and record.device == "CPU"
    job = job_of(f"{SCORE} --out other")
    assert tabulate([job], tmp_path)["known_from"][0].startswith("measured here")
    monkeypatch.setattr("lrtl.workflow.planning.estimates.processor", lambda: "another one")
    cards = [Card("T4", "", 580, 7.5, 15, 15)]
    monkeypatch.setattr("lrtl.workflow.planning.estimates.list_cards", lambda: cards)
    assert not tabulate([job], tmp_path)["known_from"][0].startswith("measured here")


@pytest.mark.parametrize(
    ("words", "site", "seconds_per_tflop"),
    [
        ("tracks --precision float16", {"gpu_model": "h200"}, 2 / 989 + 12 / (0.7 * 4800)),
        ("tracks --precision float32", {"gpu_model": "nvidia_h200"}, 2 / 67),
        ("tracks --precision float16", {"gres": "gpu:v100-32:1"}, 2 / 125 + 12 / (0.7 * 900)),
        ("train --precision auto", {"gpu_model": "a100_80gb"}, 2 / 312 + 12 / (0.7 * 1555)),
        ("train --precision auto", {"gpu_model": "v100-32"}, 2 / 15.7),
    ],
)
def test_gpu_hours_follow_the_sites_card_and_the_precision(
    words, site, seconds_per_tflop, tmp_path
):
    sizes = "--size 240 424 --radius=20 --stride=4 --steps 10 --quads 2 --input-size 100 200"
    job = job_of(f"{words} {sizes}", gpu=1)
    job = job._replace(resources=job.resources | site)
    seconds = 3600 * tabulate([job], tmp_path, on_cluster=True)["hours"][0]
    assert seconds == pytest.approx(count_gflop(job, tmp_path) / 1000 * seconds_per_tflop)


@pytest.mark.parametrize("name", ["a100_3g.20gb", "NVIDIA A100 MIG 1g.10gb", "a1000", "tesla"])
def test_a_slice_or_another_model_gets_no_rates(name):
    assert rates_of(name) is None


def test_times_of_another_model_do_not_count_for_the_sites(tmp_path, monkeypatch):
    words = f"{TRACKS} --source results/datasets/davis/dog"
    timing = timings.Timing(words.split(), "GPU", "NVIDIA A100-SXM4-80GB", 60.0, 1.0, 1.0)
    monkeypatch.setattr("lrtl.workflow.planning.estimates.read_timings", lambda _: [timing])
    for model, is_measured in (("a100", True), ("h200", False)):
        job = job_of(words)._replace(resources={"gpu": 1, "gpu_model": model})
        source = tabulate([job], tmp_path, on_cluster=True)["known_from"][0]
        assert source.startswith("measured here") == is_measured


@pytest.mark.long
def test_a_plan_for_a_cluster_shows_what_to_ask_for(checkout, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(checkout)
    (site := tmp_path / "site").mkdir()
    profile = (ROOT / "slurm/config.yaml").read_text().replace("# runtime: 240", "runtime: 240")

    def plan_for(model):
        text = profile.replace("# - gpu_model=v100-32", f"- gpu_model={model}")
        (site / "config.yaml").write_text(text)
        plan(["results/runs/davis/lrtl/seed0/weights.safetensors"], profile=str(site))
        return capsys.readouterr().out

    known, unknown = plan_for("h200"), plan_for("z80")
    assert re.search(r"(?m)^ *train +GPU .* 4 +240 +\[", known) and "H200 in float16" in known
    hours = re.search(r"([\d.]+) GPU hours", known)[1]
    assert "no data sheet of z80" in unknown and f"{hours} hours on an H200" in unknown
    assert "no data sheet" not in known


def test_time_limits_follow_the_work():
    def minutes(steps):
        flags = f"--network=flow_unet --steps={steps}"
        return time_limit("train-synthetic", lambda _: flags, True)({"dataset": "synthetic"})

    assert 15 < minutes(100) < minutes(2500) <= 120 and minutes(10**7) == 24 * 60


@pytest.mark.long
def test_a_plan_of_a_table(checkout, monkeypatch):
    monkeypatch.chdir(checkout)
    targets, config = ["results/tables/lrtl_table4.csv"], ["preset=cpu", "sequences=dog,goat"]
    table = estimate([*targets, "--config", *config]).set_index("rule")
    jobs = {
        "prepare": 2,
        "flow": 2,
        "tracks": 2,
        "train": 4,
        "components": 5,  # with those of proposals, which choose the foreground
        "merge": 8,
        "score": 8,
    }
    assert table["jobs"].groupby(level=0).sum()[list(jobs)].to_dict() == jobs
    assert set(table["device"]) == {"CPU"}
    assert table["hours"][list(jobs)].notna().all() and table["hours"][["fetch"]].isna().all()
    assert table["hours"]["train"] == table["hours"].max()
    hours = float(as_text(table.reset_index()).split("the call needs about ")[1].split(" CPU")[0])
    assert hours == pytest.approx(table["hours"].sum(), abs=0.06)
    (checkout / "my weights").mkdir()
    mirrored = estimate([*targets, "--config", *config, "mirror=my weights"])
    assert mirrored.equals(table.reset_index())
    split = estimate([*targets, "--config", *config, "split=2"]).set_index("rule")
    assert split["jobs"]["flow_part"] == 4 and "flow" not in split.index
    starts = 2 * read_costs()["flow", "start", "CPU"].seconds / 3600  # of the two further jobs
    assert split["hours"]["flow_part"] == pytest.approx(table["hours"]["flow"] + starts)


def test_costs_are_of_what_there_is():
    costs = read_costs()
    assert {verb for verb, _, _ in costs} <= {*USER_COMMANDS, *RULES}
    methods = {
        *ESTIMATORS,
        *TRACKERS,
        *NETWORKS,
        *ARCHIVES,
        *WEIGHTS,
        "any",
        "start",
        "update",
        "second_look",
        "checkpoint",
        "pixels",
        "1080p",
        "fixed_camera",
        "tracks",
    }
    assert {method for _, method, _ in costs} <= methods.union(*MERGING.values())
    for (verb, _, device), cost in costs.items():
        assert verb == "fetch" or cost.seconds > 0
        assert cost.source.startswith("estimate") == (device == "GPU")  # no GPU was ever measured


@pytest.mark.long
@pytest.mark.parametrize(("preset", "hours"), [("paper", (150, 300)), ("gpu", (1, 25))])
def test_the_default_table_has_no_unknown_gpu_row(checkout, monkeypatch, preset, hours):
    monkeypatch.chdir(checkout)
    table = estimate(["results/davis_table.csv", "--config", f"preset={preset}"])
    on_gpu = table[table["device"] == "GPU"]
    assert {"flow", "tracks", "train", "components", "merge"} <= set(on_gpu["rule"])
    assert on_gpu[["hours", "gpu_memory_gb"]].notna().all(axis=None)
    assert hours[0] < on_gpu["hours"].sum() <= hours[1] and on_gpu["gpu_memory_gb"].max() <= 10


@pytest.mark.long
def test_targets_that_cannot_be_made_are_named(checkout, monkeypatch):
    monkeypatch.chdir(checkout)
    with pytest.raises(ValueError, match=r"(?s)cannot plan results/tables/none.csv.*none.csv"):
        estimate(["results/tables/none.csv"])
    with pytest.raises(ValueError, match=r"(?s)cannot plan demo.*unknown preset 'tpu'"):
        estimate(["demo", "--config", "preset=tpu"])
    with pytest.raises(ValueError, match=r"sequences 'dog' .*comet"):
        estimate(["results/demo_table.csv", "--config", "sequences=dog"])


def test_a_plan_is_made_in_a_checkout():
    with pytest.raises(ValueError, match=r"Snakefile.*`lrtl init`"):
        estimate(["demo"])
