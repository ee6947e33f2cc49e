"""The workflow as its users run it: dry runs, errors, reruns and kills on the demo."""

import os
import re
import shutil
import subprocess
from itertools import product
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from lrtl.commands.plan import dry_run
from lrtl.datasets import fbms59
from lrtl.datasets.layout import Sequence
from lrtl.models.components import ComponentStore
from tests.conftest import command_line, edit, snakemake
from tests.datasets.helpers import colour, grey
from tests.datasets.images import box, write_archive
from tests.helpers import jobs
from tests.small import read_config

ROWS = f"davis: [{', '.join(read_config()['tables']['davis'])}]"


@pytest.mark.long
def test_a_dry_run_of_every_dataset(checkout):
    config = ["preset=cpu", "sequences=dog,birdfall,cars1,comet"]  # one of each dataset
    run = snakemake(checkout, "-n", "davis", "segtrackv2", "fbms59", "demo", config=config)
    assert run.returncode == 0, run.stderr
    assert {"flow", "tracks", "train", "components", "merge", "score", "table"} <= jobs(run.stdout)
    for dataset in ("davis", "segtrackv2", "fbms59", "demo"):
        assert f"results/{dataset}_table.csv" in run.stdout


@pytest.mark.long
def test_merging_fetches_its_weights(checkout):
    edit(checkout, "affinity: proposals,", "affinity: dino_vits8,")
    edit(checkout, "outlines: appearance,", "outlines: sam,")
    run = snakemake(checkout, "-n", "-p", "results/demo_table.csv")
    assert run.returncode == 0, run.stderr
    assert "fetch" in jobs(run.stdout)
    folder, printed = "resources/weights", run.stdout + run.stderr
    assert f"--affinity-weights={folder}/dino_deitsmall8_pretrain.pth" in printed
    assert f"--outline-weights={folder}/sam_vit_huge.safetensors" in printed


@pytest.mark.long
def test_a_dry_run_over_backbones(checkout):
    """Their weights are fetched once and given to training and segmentation."""
    edit(checkout, ROWS, "davis: [unet, maskformer_swin]")
    run = snakemake(checkout, "-n", "-p", "results/davis_table.csv", config=["sequences=dog"])
    assert run.returncode == 0, run.stderr
    name = "swin_tiny_patch4_window7_224.pth"
    assert run.stdout.count(f"--name {name}") == 1
    assert run.stdout.count(f"--backbone-weights=resources/weights/{name}") == 2 * 3  # seeds
    assert run.stdout.count("--learning-rate=6e-05 --weight-decay=0.01") == 3


HOSTILE = "Tom & Co; $HOME 'x' \"y\" {z}"


@pytest.mark.long
@pytest.mark.fresh_processes
def test_folders_of_any_name_are_searched(checkout, monkeypatch):
    """By jobs, with `lrtl` found beside the Python that runs Snakemake, and by plans."""
    (checkout / HOSTILE).mkdir()
    archive = write_archive(checkout / HOSTILE / "DAVIS-data.zip", {"a": "file"})
    config = ["preset=cpu", f"mirror={HOSTILE}", f"movi_source={HOSTILE}"]
    command = command_line("resources/archives/DAVIS-data.zip", config=config)
    bare = os.environ | {"PATH": "/usr/local/bin:/usr/bin:/bin"}
    run = subprocess.run(command, cwd=checkout, env=bare, capture_output=True, text=True)
    assert run.returncode == 0, run.stdout + run.stderr
    assert (checkout / "resources/archives/DAVIS-data.zip").read_bytes() == archive.read_bytes()
    monkeypatch.chdir(checkout)
    (dry,) = dry_run(["results/movi/movi/0.npz", "--config", *config], checkout)
    assert dry.command.flags["source"] == [HOSTILE]


@pytest.mark.long
def test_another_folder_has_the_settings_of_the_checkout(checkout, tmp_path_factory):
    elsewhere = tmp_path_factory.mktemp("elsewhere")
    run = snakemake(checkout, f"--directory={elsewhere}", "-n", "demo")
    assert run.returncode == 0, run.stdout + run.stderr
    shutil.copy(checkout / "config.yaml", elsewhere)
    edit(elsewhere, "split: 1", "split: 0")
    run = snakemake(checkout, f"--directory={elsewhere}", "-n", "demo")
    assert "config.split is 0, expected greater than 0" in run.stdout + run.stderr


@pytest.mark.long
def test_every_table_of_a_paper_resolves(checkout):
    config = ["preset=paper", "seeds=0", "sequences=dog,bear,birdfall,cars1,bear01,005a527edd"]
    run = snakemake(checkout, "-n", "tables", config=config)
    assert run.returncode == 0, run.stderr
    assert {"tracks", "train", "merge", "score", "paper_table"} <= jobs(run.stdout)
    assert {"lrtl_paper", "gwm_paper", "ar_paper", "feasibility"} <= jobs(run.stdout)
    names = read_config()["paper_tables"]
    own = {"merging", "conventions", "transfer"}
    own |= {"proposers", "refining", "refining_dinov2", "additions"}
    own |= {"segment", "segment_supervised", "control", "plain", "no_motion", "maskformer_table4"}
    own.add("maskformer_tracks")
    own |= {"self_training"}
    numbers = {"lrtl": range(2, 11), "gwm": range(1, 13), "ar": {*range(1, 20)} - {16}}
    of_papers = {f"{paper}_table{n}" for paper, each in numbers.items() for n in each}
    assert set(names) == of_papers | own
    for name in [*names.keys() - {"control"}, "lrtl_table1", "lrtl_speed", "ar_speed"]:
        for suffix in ("csv", "md", "tex", "html"):
            assert f"results/tables/{name}.{suffix}" in run.stdout


@pytest.mark.long
def test_the_control_needs_no_download_and_no_learned_tracker(checkout):
    run = snakemake(checkout, "-n", "results/tables/control.csv", config=["paper_merge="])
    assert run.returncode == 0, run.stderr
    assert "rendered.zarr" in run.stdout and "fetch" not in jobs(run.stdout)


@pytest.mark.long
def test_a_table_of_single_sequences_has_those_of_its_own_rows(checkout):
    config = ["preset=cpu", "sequences=birdfall,bear,bear01", "paper_merge=", "stills=[ecssd]"]
    tables = "results/tables/gwm_table11.csv", "results/tables/gwm_table3.csv"
    run = snakemake(checkout, "-n", "-p", *tables, config=config)
    assert run.returncode == 0, run.stderr
    assert re.search(
        r"lrtl table +--dataset segtrackv2 +--scores results/scores/segtrackv2/gwm/seed0.csv +"
        r"--table results/tables/gwm_table11_means.csv +--sequences results/tables/gwm_table11.csv",
        run.stdout.replace("\\\n", ""),
    )
    scores = "results/stills/ecssd/davis/gwm_joint/seed0.csv"
    assert re.search(rf"--scores {scores} .*--out results/tables/gwm_table3.csv", run.stdout, re.S)


@pytest.mark.long
def test_a_network_is_trained_once_however_often_it_is_merged(checkout):
    edit(checkout, ROWS, "davis: [lrtl_frame, lrtl, lrtl_released_merge]")
    config = ["preset=cpu", "sequences=dog", "seeds=0,1"]
    run = snakemake(checkout, "-n", "-p", "davis", config=config)
    assert run.returncode == 0, run.stderr
    assert run.stdout.count("lrtl train ") == 2
    assert run.stdout.count("lrtl components ") == 3  # and proposals, which choose the foreground
    assert run.stdout.count("lrtl merge ") == run.stdout.count("lrtl pictures ") == 3 * 2
    store = "--components results/components/davis/lrtl/seed1/dog.zarr"
    assert run.stdout.count(store) == 3 * 2  # to draw and for shares
    assert run.stdout.count(store.replace("dog", "@scored")) == 3  # to merge


@pytest.mark.long
def test_an_experiment_is_trained_on_the_tracks_of_its_tracker(checkout):
    stores = {
        "lrtl": ("cotracker2", "cotracker2", 26),
        "tapir": ("tapir-20", "tapir", 20),
        "context_30": ("longer", "cotracker2", 36),
        "released": ("released", "cotracker2", 50),
    }
    runs = [f"results/runs/davis/{experiment}/seed0/config.yaml" for experiment in stores]
    dry = snakemake(checkout, "-n", "-p", *runs, config=["preset=paper", "sequences=dog"])
    assert dry.returncode == 0, dry.stderr
    commands = {kind: re.findall(rf"lrtl {kind} [^|]*", dry.stdout) for kind in ("train", "tracks")}
    read = {
        re.search(r"--out results/runs/davis/(\w+)/", command)[1]: re.findall(
            r"results/tracks/davis/dog/([\w-]+)\.zarr", command
        )
        for command in commands["train"]
    }
    assert read == {experiment: [store] for experiment, (store, _, _) in stores.items()}
    made = re.compile(
        r"--out \S+/([\w-]+)\.zarr.*--tracker=(\w+) --size \d+ \d+ --radius=(\d+)", re.S
    )
    found = {made.search(command).groups() for command in commands["tracks"]}
    assert found == {(store, tracker, str(radius)) for store, tracker, radius in stores.values()}


@pytest.mark.long
def test_an_experiment_without_losses_of_tracks_plans_no_tracker(checkout):
    edit(checkout, ROWS, "davis: [proposals, probed, flow_only]")
    config = ["preset=paper", "sequences=dog"]
    run = snakemake(checkout, "-n", "-p", "results/davis_table.csv", config=config)
    assert run.returncode == 0, run.stderr
    assert {"flow", "train", "merge", "score", "table"} <= jobs(run.stdout)
    assert "tracks" not in jobs(run.stdout) and "results/tracks" not in run.stdout
    assert "--tracks" not in run.stdout
    assert run.stdout.count("--refinement-weights=resources/weights/dinov2_small") == 3  # seeds
    assert run.stdout.count("--prior-weights") == 3  # of `probed` alone
    run = snakemake(
        checkout, "-np", "results/davis_table.csv", config=[*config, "pretrained_lrtl=false"]
    )
    assert "--refinement=probe" in run.stdout and "--prior-weights" not in run.stdout
    run = snakemake(checkout, "-n", "results/objects/davis/flow_only/seed0/dog", config=config)
    assert {"tracks", "objects"} <= jobs(run.stdout), run.stderr


@pytest.mark.long
def test_a_dry_run_of_videos_with_exact_trajectories(checkout):
    targets = "movi_mini", "results/movi_table.csv", "results/pictures/movi_feasibility.png"
    edit(checkout, "    movi:\n", "    feasibility: {video: 7}\n    movi:\n")
    run = snakemake(checkout, "-n", "-p", *targets, config=["movi_videos=2"])
    assert run.returncode == 0, run.stderr
    assert "exact_video" in jobs(run.stdout) and "movi_mini/7.npz" in run.stdout
    assert not {"flow", "train", "table"} & jobs(run.stdout)


COUNTING = """
import threading

rule small:
    output: touch("small/{number}")
    shell: "true"

onsuccess:
    print("timers:", sum(isinstance(one, threading.Timer) for one in threading.enumerate()))
"""


@pytest.mark.long
@pytest.mark.parametrize("limit", [[], ["--max-jobs-per-timespan=99/2s"]], ids=["usual", "asked"])
def test_finished_jobs_leave_no_timers_unless_a_limit_is_asked_for(checkout, limit):
    with (checkout / "Snakefile").open("a") as snakefile:
        snakefile.write(COUNTING)
    run = snakemake(checkout, *limit, *(f"small/{number}" for number in range(5)))
    assert run.returncode == 0, run.stdout + run.stderr
    assert ("timers: 0" in run.stdout) == (not limit)


@pytest.mark.long
def test_an_unknown_experiment_is_named(checkout):
    edit(checkout, "demo: [proposals, lrtl]", "demo: [ours]")
    run = snakemake(checkout, "-n", "results/demo_table.csv")
    assert run.returncode != 0
    assert "ours" in run.stdout + run.stderr


@pytest.mark.long
def test_a_missing_archive_without_network(checkout, nowhere):
    (checkout / "mirror").mkdir()
    config = ["preset=cpu", "sequences=dog", "mirror=mirror"]
    blocked = {"http_proxy": nowhere, "https_proxy": nowhere}
    os.environ.update(blocked)
    try:
        run = snakemake(checkout, "resources/archives/DAVIS-data.zip", "-T0", config=config)
    finally:
        for name in blocked:
            del os.environ[name]
    assert run.returncode != 0
    assert "cannot download DAVIS-data.zip" in run.stdout + run.stderr
    assert "mirror=FOLDER" in run.stdout + run.stderr


@pytest.mark.long
def test_a_job_that_failed_asks_for_more_memory(checkout):
    archive = checkout / "resources/archives/DAVIS-data.zip"
    archive.parent.mkdir(parents=True)
    archive.write_bytes(b"no archive")
    config = ["preset=cpu", "sequences=dog"]
    run = snakemake(checkout, "results/datasets/davis/dog", "--retries=2", config=config)
    assert run.returncode != 0
    asked = re.findall(r"resources: .*?mem_mb=(\d+)", run.stdout + run.stderr)
    assert [int(amount) for amount in asked] == [1500, 3000, 4500]


@pytest.mark.long
def test_sequences_of_one_dataset_come_from_two_archives(checkout):
    (checkout / "mirror").mkdir()
    masks = {"cars3": colour(), "cars1": grey("cars1", 1, (1, 10, 19), box(2, 4))}
    for sequence, files in masks.items():
        write_archive(checkout / "mirror" / Path(fbms59.archive_of(sequence)).name, files)
    prepared = [f"results/datasets/fbms59/{sequence}" for sequence in masks]
    run = snakemake(checkout, *prepared, config=["preset=cpu", "mirror=mirror"])
    assert run.returncode == 0, run.stdout + run.stderr
    for folder in prepared:
        assert len(Sequence.open(checkout / folder).annotated) == 3
    archives = sorted(p.name for p in (checkout / "resources/archives").glob("*.zip"))
    assert archives == ["FBMS_Testset.zip", "FBMS_Trainingset.zip"]


def best_union(project, experiment):
    """Try every sum of soft masks in each frame of the demo that counts."""
    video = Sequence.open(project / "results/datasets/demo/comet")
    store = ComponentStore.open(project / f"results/components/demo/{experiment}/seed0/comet.zarr")
    best = []
    for t in range(1, len(video.frames) - 1):
        soft, truth = store.enlarged(video.frames[t], video.size), video.mask(t) > 0
        unions = np.tensordot([*product((0, 1), repeat=len(soft))], soft, 1) > 0.5
        best.append(np.max((unions & truth).sum((1, 2)) / (unions | truth).sum((1, 2))))
    return 100 * np.mean(best)


@pytest.mark.long
def test_demo_from_frames_to_table(demo_run):
    table = pd.read_csv(demo_run / "results/demo_table.csv")
    assert table["experiment"].tolist() == ["proposals", "lrtl"]
    assert table["J"][0] > 90  # nothing was trained for it
    assert table["J"].between(0, 100).all()
    assert table["J_oracle"][0] > 80
    for row in table.itertuples():
        assert row.J_oracle == pytest.approx(best_union(demo_run, row.experiment), abs=0.1)
        frames = pd.read_csv(demo_run / f"results/scores/demo/{row.experiment}/seed0.csv")
        assert (frames["J_oracle"] >= frames["J_gt_choice"]).all()
    shares = (demo_run / "results/foreground/demo/lrtl/seed0.csv").read_text()
    assert (demo_run / "results/runs/demo/lrtl/seed0/foreground.csv").read_text() == shares
    own = pd.read_csv(demo_run / "results/tables/own.csv")
    assert own["as_paper"].fillna("").tolist() == ["", "lrtl_as_paper"]
    assert own["J_as_paper"].isna().tolist() == [True, False]
    made = {name: os.listdir(demo_run / f"results/{name}/demo") for name in ("runs", "components")}
    assert made["runs"] == ["lrtl"] and set(made["components"]) == {"proposals", "lrtl"}  # once,
    masks = os.listdir(demo_run / "results/masks/demo")
    assert set(masks) == {"proposals", "lrtl", "lrtl_as_paper"}
    assert own["row"].tolist() == ["Proposed", "All of it"]
    assert own["J"].tolist() == table["J"].tolist()
    text = (demo_run / "results/tables/own.md").read_text()
    assert text.count("|\n") == 4 and "predict the masks of Proposed." in text
    assert (demo_run / "results/pictures/demo_comparison.png").stat().st_size > 1000
    for name in ("comet.mp4", "comet.png"):
        assert (demo_run / "results/pictures/demo/lrtl/seed0" / name).stat().st_size > 1000
    for name in ("pictures/demo/motion/comet.png", "pictures/demo/lrtl/seed0_curves.png"):
        assert (demo_run / "results" / name).stat().st_size > 1000
    diagnosis = pd.read_csv(demo_run / "results/diagnosis/demo/lrtl/seed0.csv").iloc[0]
    assert diagnosis["J"] == pytest.approx(table["J"].iloc[-1], abs=0.02)
    assert diagnosis["flow_true"] < diagnosis[["flow_shifted", "flow_single"]].min()
    assert diagnosis["trajectory_true"] < diagnosis["trajectory_shifted"]


@pytest.mark.long
def test_what_reruns_after_a_change(demo_run, tmp_path):
    changed = shutil.copytree(demo_run, tmp_path / "changed")
    again = snakemake(changed, "-n", "results/demo_table.csv")
    assert "Nothing to be done" in again.stdout + again.stderr
    edit(changed, "smoothness_weight: 0.1", "smoothness_weight: 0.2")
    loss = jobs(snakemake(changed, "-n", "results/demo_table.csv").stdout)
    assert loss == {"train", "components", "merge", "score", "table"}
    edit(changed, "gaps: [-1, 1], updates", "gaps: [-1, 1, 2], updates")
    gap = jobs(snakemake(changed, "-n", "results/demo_table.csv").stdout)
    assert gap == {"flow", "tracks", "train", "components", "merge", "score", "table"}
