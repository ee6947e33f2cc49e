"""A project in which a job of every rule fails."""

import os
import re
import subprocess
import sysconfig
import time
import venv
from pathlib import Path

import numpy as np

from lrtl.files.images import write_mask
from lrtl.workflow.joint.jobs import SET, for_sequence
from tests.conftest import command_line

KILLED = "#!/usr/bin/env bash\necho begun $1\nkill -KILL $$\n"  # in the place of `lrtl`
ALONE = "paper_tables={gwm_table3: {rows: {GWM: gwm}}}"  # trained on DAVIS, not on others, too
SEQUENCES = "dog,bear,birdfall,bear01,bear02,cars1,cars2,cars3,cars4,cats01,cats03,comet,005a527edd"
MINE = "datasets={mine: {folder: mine}}"
CONFIG = ["preset=cpu", "split=2", f"sequences={SEQUENCES},walk", ALONE, MINE, "movi_source=movi"]
# A product of every rule that runs a command; none is made from another one.
TARGETS = {
    "fetch": "resources/archives/SegTrackv2.zip",
    "prepare": "results/datasets/fbms59/bear01",
    "prepare_1080p": "results/datasets/davis/@1080p/dog",
    "annotated_frames": "results/datasets/fbms59/@annotated/cars1",
    "excerpts": "results/excerpts/fbms59/cars1/3x0-1-5-6.json",
    "excerpt_sheet": "results/pictures/fbms59/excerpts/cars2/3x0-1-5-6.png",
    "condense": "results/datasets/mine/@condensed8/walk",
    "corrected_frames": "results/datasets/mine/@corrected/walk",
    "predict": "results/predicted/davis/videos/dog/objects.csv",
    "predicted": "results/predicted/segtrackv2/objects.csv",
    "teaching_clips": "results/datasets/fbms59/@clips8/cars3",
    "teaching_frames": "results/datasets/fbms59/@frames8/cars4",
    "flow_part": "results/flow/fbms59/bear02/raft_refined.part1",
    "flow": "results/flow/fbms59/cars1/raft_refined.zarr",
    "tracks_part": "results/tracks/fbms59/cars2/chained_flow.part1",
    "tracks": "results/tracks/fbms59/cars3/chained_flow.zarr",
    "features": "results/features/fbms59/cars4/dinov2-280x504.zarr",
    "diagnose": "results/diagnosis/fbms59/flow_only/motion/cats01.csv",
    "motion_sheet": "results/pictures/fbms59/motion/cats03.png",
    "train": "results/runs/demo/rank_3/seed0/weights.safetensors",
    "self_train": "results/runs/demo/lrtl_self_trained/seed0/weights.safetensors",
    "train_synthetic": "results/runs/synthetic/proposals/seed1/weights.safetensors",
    "adapt": "results/runs/demo/ar_corrector/seed0/weights.safetensors",
    "components": "results/components/demo/rank_4/seed0/comet.zarr",
    "merge": "results/masks/demo/rec3/seed0/comet",
    "foreground": "results/foreground/demo/rank_6/seed0.csv",
    "objects": "results/objects/demo/components_2/seed0/comet",
    "pictures": "results/pictures/demo/components_3/seed0/comet.mp4",
    "curves": "results/pictures/demo/components_5/seed0_curves.png",
    "score": "results/scores/demo/rec5/seed0.csv",
    "score_snapshots": "results/learning/demo/rec5/seed0.csv",
    "convert_checkpoint": "results/converted/gwm_davis",
    "score_checkpoint": "results/authors/demo/davis_best_ckpt.csv",
    "speed": "results/speed/demo/perspective/seed0.csv",
    "table": "results/demo_table.csv",
    "diagnosis_table": "results/diagnosis/demo/lrtl/motion.csv",
    "comparison": "results/pictures/demo_comparison.png",
    "paper_comparison": "results/pictures/demo/ar_table13.png",
    "refinement_sheet": "results/pictures/demo/refined/seed0/refinement/comet.png",
    "paper_table": "results/tables/lrtl_table10.csv",
    "paper_protocol": "results/tables/lrtl_table10_as_paper.csv",
    "paper_sequences": "results/tables/gwm_table10.csv",
    "paper_stills": "results/tables/gwm_table3.csv",
    "paper_objects": "results/tables/ar_table4.csv",
    "paper_selection": "results/tables/ar_table12.csv",
    "paper_masks": "results/pictures/demo/lrtl_table10_masks.png",
    "lrtl_table1": "results/tables/lrtl_table1.csv",
    "speed_table": "results/tables/lrtl_speed.csv",
    "stills": "results/stills/ecssd/demo/perspective/seed0.csv",
    "stills_table": "results/demo_stills.csv",
    "score_objects": "results/object_scores/demo/rank_6/seed0.csv",
    "score_selection": "results/selection/demo/refined/seed0.csv",
    "objects_table": "results/demo_objects.csv",
    "exact_video": "results/movi/movi/9.npz",
    "exact_segment": "results/movi/movi/kmeans/8.npz",
    "exact_table": "results/movi_mini_table.csv",
    "feasibility": "results/pictures/movi_mini_feasibility.png",
}
# These are made from the other targets, so they fail in a call of their own.
PAPERS = {f"{name}_paper": f"results/{name}_paper.html" for name in ("lrtl", "gwm", "ar")}
PRODUCTS = TARGETS | PAPERS


def run_targets(folder: Path, rules, *flags: str) -> subprocess.CompletedProcess:
    """Snakemake on the targets of some rules, with an `lrtl` that is killed."""
    targets = [PRODUCTS[rule] for rule in rules]
    flags += ("--rerun-triggers=mtime",)  # the empty inputs have no records
    command = command_line(*flags, "--keep-going", *targets, config=CONFIG)
    command[0] = str(folder / "killed/bin/python")  # beside which jobs find their `lrtl`
    return subprocess.run(command, cwd=folder, capture_output=True, text=True)


def lay_out_rest(folder: Path, targets: dict[str, str] = TARGETS) -> None:
    """Have all products but the targets, empty ones, and an environment whose `lrtl` is killed."""
    for name in ("JPEGImages/walk/0.png", "JPEGImages/walk/1.png", "Corrections/walk/1.png"):
        write_mask(folder / "mine" / name, np.zeros((8, 8), np.uint8))
    # These decide which rows the papers' tables have, so they come before the plan.
    for name in ("movi/video.npz", "resources/weights/dino_vitbase8_pretrain.pth"):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).touch()
    venv.create(folder / "killed", symlinks=True)
    paths = sysconfig.get_paths(vars={"base": str(folder / "killed")})
    packages = f"import site; site.addsitedir({sysconfig.get_path('purelib')!r})\n"
    Path(paths["purelib"], "tests.pth").write_text(packages)
    program = folder / "killed/bin/lrtl"
    program.write_text(KILLED)
    program.chmod(0o755)
    plan = run_targets(folder, targets, "-n", "-p")
    assert plan.returncode == 0, plan.stdout + plan.stderr
    lines = re.findall(r"^    output: (.*)$", plan.stdout, re.MULTILINE)
    outputs = [name for line in lines for name in line.split(", ") if not SET.search(name)]
    for out, names in re.findall(r"--out (\S+scored\S*) .*?--each=(\S+)", plan.stdout, re.S):
        outputs += [for_sequence(out, name) for name in names.split(",")]
    now = time.time()
    for path in (folder / name for name in outputs):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
        os.utime(path, (now, now))
    for name in targets.values():
        (folder / name).unlink()


def assert_failed(folder: Path, rules, run: subprocess.CompletedProcess) -> None:
    """The jobs of some rules failed, with rule and log named, and no product is there."""
    said = run.stdout + run.stderr
    assert run.returncode != 0
    assert "completed successfully" not in said
    for rule in rules:
        error = re.search(
            rf"^ *(?:Error in )?rule {rule}:\n(?: +\w.*\n)* +log: (.*?)[, ]", said, re.M
        )
        assert error, f"{rule} did not fail:\n{said}"
        assert "begun" in (folder / error[1]).read_text()
        assert not (folder / PRODUCTS[rule]).exists()
