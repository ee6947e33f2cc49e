"""The preset `laptop` on a user's folder, in a project of `lrtl init`."""

import cv2
import numpy as np
import pytest
import yaml
from snakemake.iocontainers import Wildcards

from lrtl.commands.init import init
from lrtl.commands.predict import predict_paths
from lrtl.files.images import read_mask, write_mask
from lrtl.files.tables import read_csv
from lrtl.settings.config import check
from lrtl.settings.layers import layered
from lrtl.settings.methods import AFFINITIES
from lrtl.settings.origin import BASELINE, MODIFIED, OURS, PAPERS, origin
from lrtl.settings.planned import check_run
from lrtl.settings.resolve import resolve
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.planning.costs import read_costs
from tests.conftest import ROOT, snakemake
from tests.short_dataset import write_short_dataset
from tests.small import read_config
from tests.workflow.helpers import SMALL, save_random_dinov2

SIZES = {"Tom's cat (1)": (180, 320), "007": (150, 100)}


@pytest.mark.long
@pytest.mark.usefixtures("small_networks")
def test_a_folder_gets_masks_and_later_scores_from_one_training_run(comet, tmp_path):
    def table():
        targets = "results/mine_table.csv", "results/runs/mine/lrtl/seed0/foreground.csv"
        run = snakemake(project, *targets, config=["preset=laptop"])
        assert run.returncode == 0, run.stdout + run.stderr
        return read_csv(project / targets[0]).set_index("experiment")

    project, data = tmp_path / "project", tmp_path / "my data"
    init(project)
    config = {"datasets": {"mine": {"folder": "../my data", **SMALL}}}
    config["tables"] = {"mine": ["proposals", "lrtl"]}  # test_annotations_only_score.py has all
    (project / "config.yaml").write_text(yaml.safe_dump(config))
    save_random_dinov2(project)
    for name, size in SIZES.items():
        (data / "JPEGImages" / name).mkdir(parents=True)
        for t in range(30 if name == "007" else 8):  # only the longer video has excerpts
            frame = cv2.resize(comet.frame(t)[..., ::-1], size[::-1])
            cv2.imwrite(data / "JPEGImages" / name / f"{t}.jpg", frame)

    assert table().empty
    for name, size in SIZES.items():
        assert read_mask(project / "results/masks/mine/lrtl/seed0" / name / "7.png").shape == size
    run = project / "results/runs/mine/lrtl/seed0"
    assert "of 38 frames to train on" in (project / "logs/train/mine/lrtl/seed0.log").read_text()
    trained = (run / "weights.safetensors").stat().st_mtime_ns

    annotation = data / "Annotations" / next(iter(SIZES)) / "3.png"
    write_mask(annotation, comet.mask(3))
    scores = table()
    assert scores["origin"].to_dict() == {"proposals": OURS, "lrtl": PAPERS}
    assert scores.loc["proposals", "J"] > 80
    cv2.imwrite(annotation, 1 - comet.mask(3))  # in place, so its folder keeps its date
    assert table().loc["proposals", "J"] < 5
    assert (run / "weights.safetensors").stat().st_mtime_ns == trained

    predict_paths(run, [data / "JPEGImages/007"], tmp_path / "out")
    assert read_mask(tmp_path / "out/007/0.png").shape == SIZES["007"]


@pytest.mark.long
@pytest.mark.usefixtures("small_networks")
def test_the_refiner_is_pretrained_and_reads_the_stored_features(checkout, comet):
    small = {"network": {"input_size": [64, 96]}, "training": {"steps": 20, "warmup_steps": 0}}
    config = {"experiments": {"refined_dinov2": {"presets": {"laptop": small}}}}
    config["datasets"] = {"short": write_short_dataset(checkout, comet)}
    (checkout / "brief.yaml").write_text(yaml.safe_dump(config))
    save_random_dinov2(checkout)
    run = "short/refined_dinov2_adapted/seed0"
    targets = f"results/object_scores/{run}.csv", f"results/selection/{run}.csv"
    settings = ["preset=laptop", "sequences=comet"]
    done = snakemake(checkout, *targets, "--configfile=brief.yaml", "-p", config=settings)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "--features results/features/short/comet/" in done.stdout + done.stderr
    assert read_csv(checkout / targets[0])["J"].min() > 0.6
    assert len(read_csv(checkout / targets[1])) == 1


def test_every_row_of_every_table_has_valid_settings():
    config = read_config(preset="laptop")
    for dataset, names in config["tables"].items():
        for name in names:
            check_run(config, dataset, name)
    for table in config["paper_tables"].values():
        for name in table["rows"].values():
            check_run(config, table["datasets"][0], name)


def test_long_flow_reads_the_features_of_training():
    datasets = {"davis": {"tracks": {"tracker": "long_flow"}}}
    paths = Paths(read_config(preset="laptop", sequences="bear", datasets=datasets))
    job = Wildcards(fromdict={"dataset": "davis", "sequence": "bear", "tracks": "long_flow"})
    run = Wildcards(fromdict={"dataset": "davis", "experiment": "lrtl", "seed": "0"})
    pattern = "results/features/{dataset}/{sequence}/{features}.zarr"
    assert paths.features(pattern, learnt=True)(run) == [paths.matched(job)["features"]]
    assert paths.features(pattern)(run) == ["results/features/davis/bear/dinov2-420x756-0.12.zarr"]


def test_a_larger_inference_scale_reads_more_patches_only_in_inference():
    stated = {"preset": "laptop", "network": {"inference_scale": 2.0}, "sequences": "bear"}
    check(config := layered(ROOT, [], stated))
    paths = Paths(config)
    run = Wildcards(fromdict={"dataset": "davis", "experiment": "lrtl", "seed": "0"})
    assert paths.features("{features}")(run) == ["dinov2-560x1008-0.12"]
    assert paths.features("{features}", learnt=True)(run) == ["dinov2-280x504.3x0-1-5-6"]


def test_every_choice_of_foreground_has_a_cost():
    with_cost = {method for subcommand, method, _ in read_costs() if subcommand == "merge"}
    assert with_cost >= AFFINITIES.keys()


def test_only_a_network_with_stored_features_is_merged_by_attention():
    config = read_config(preset="laptop")
    for dataset, affinity in (("davis", "attention"), ("demo", "motion")):
        assert resolve(config, dataset, "lrtl_plain")["merge"]["affinity"] == affinity
    wrong = {"wrong": {"of": "unet", "merge": {"affinity": "attention"}}}
    with pytest.raises(ValueError, match="no stored features"):
        check_run(config | {"experiments": config["experiments"] | wrong}, "davis", "wrong")


@pytest.mark.parametrize("preset", ["paper", "laptop"])
def test_the_table_marks_our_additions(preset):
    config = read_config(preset=preset)
    for name in (*config["tables"]["davis"], "with_proposals", "lrtl_second_look"):
        of_paper = name in config["paper_tables"]["lrtl_table4"]["rows"].values()
        assert origin(config, "davis", name) == (PAPERS if of_paper else OURS)
    assert origin(config, "davis", "kmeans_4") == BASELINE
    assert origin(config, "davis", "lrtl_rescaled") == MODIFIED


@pytest.mark.parametrize("row", ["flow_only", "tracks_only", "flow_and_tracks", "lrtl"])
def test_the_recipe_on_stored_features_is_that_of_the_preset_paper(row):
    paper = resolve(read_config(preset="paper"), "davis", row)
    name = f"maskformer_dinov2_{row}".removesuffix("_lrtl")
    recipe = resolve(read_config(preset="laptop"), "davis", name)
    theirs, ours = (np.square(one["samples"]["quad_gaps"]).mean() for one in (paper, recipe))
    same_strength = pytest.approx(paper["losses"]["flow_weight"] * theirs / ours)
    assert recipe["losses"] == paper["losses"] | {"flow_weight": same_strength}
    laptop = resolve(read_config(preset="laptop"), "davis", row)
    ramp = (
        paper["losses"]["smoothness_ramp"]
        * laptop["training"]["steps"]
        / paper["training"]["steps"]
    )
    assert laptop["losses"] == paper["losses"] | {"smoothness_ramp": ramp}
    # The recipe keeps the precision of the figures that were measured with it.
    assert recipe["training"] == paper["training"] | {"workers": 0, "precision": "float32"}


@pytest.mark.parametrize("preset", ["paper", "gpu"])
def test_a_gpu_run_is_merged_with_proposals_and_attention(preset):
    paths = Paths(read_config(preset=preset, sequences="dog"))
    job = Wildcards(fromdict={"dataset": "davis", "experiment": "lrtl", "seed": "2"})
    assert paths.proposed("{run}")(job) == ["gap_proposals/seed0"]
    assert paths.features("{features}", merging=True)(job) == ["dinov2-420x756"]
    assert paths.features("{features}", learnt=True)(job) == []


@pytest.mark.long
def test_the_table_under_the_protocol_needs_no_proposer_and_merges_without_flow(tmp_path):
    init(project := tmp_path / "project")
    target, config = "results/tables/lrtl_table4_as_paper.csv", ["preset=laptop", "sequences=goat"]
    run = snakemake(project, "-np", target, config=config)
    assert run.returncode == 0, run.stdout + run.stderr
    merges = [text.partition("| tee")[0] for text in run.stdout.split("lrtl merge")[1:]]
    assert len(merges) == 4 and "proposals" not in run.stdout
    assert all("_as_paper/" in merge and "--flow" not in merge for merge in merges)
