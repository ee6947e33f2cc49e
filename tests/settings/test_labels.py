"""The papers' tables say what a preset ran, and which of their scores follow the paper."""

import pandas as pd
import pytest

from lrtl.settings.labels import NAMED, row_labels, with_paper_merging
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import merged_as_papers, resolve
from lrtl.settings.stages import MergeConfig
from tests.small import read_config


def test_the_papers_preset_keeps_every_label():
    config = read_config(preset="paper")
    assert NAMED.keys() <= config["paper_tables"].keys()
    for name, table in config["paper_tables"].items():
        assert row_labels(config, name) == [*table["rows"]]


@pytest.mark.parametrize("table", ["lrtl_table5", "lrtl_table6", "lrtl_table7", "gwm_table2"])
def test_laptop_varies_what_these_tables_name(table):
    config = read_config(preset="laptop")
    rows = config["paper_tables"][table]["rows"]
    assert row_labels(config, table) == [*rows]
    settings = pd.json_normalize([resolve(config, "davis", name) for name in rows.values()])
    assert not settings.astype(str).duplicated().any()


@pytest.mark.parametrize(
    ("preset", "table", "first"),
    [
        ("laptop", "gwm_table5", "gwm with dino_decoder"),
        ("laptop", "gwm_table6", "gwm with dino_decoder"),
        ("cpu", "lrtl_table5", "rank_3 with 3 fixed polynomials"),
        ("cpu", "lrtl_table7", "context_10 with shortened windows of at most 10 frames"),
    ],
)
def test_a_replaced_row_says_what_was_run(preset, table, first):
    labels = row_labels(read_config(preset=preset), table)
    assert labels[0] == first and len(set(labels)) == len(labels)


@pytest.mark.long
def test_the_papers_merging_has_no_post_processing_at_any_preset():
    for preset in read_config()["presets"]:
        config = layered(ROOT, overrides={"preset": preset})
        config["experiments"] |= merged_as_papers(config)
        name = with_paper_merging(config, "davis", "lrtl")
        merge = MergeConfig(**resolve(config, "davis", name)["merge"])
        affinity = "dinov2_contrast" if preset == "laptop" else "dino_vits8"
        steps = "none", "components", 0, 0.0
        assert merge == MergeConfig(affinity, 1e-6, "normalised_cut", "frame", *steps)


def test_a_stated_affinity_is_kept_at_laptop():
    config = layered(
        ROOT, overrides={"preset": "laptop", "paper_merge": {"affinity": "dino_vitb8"}}
    )
    assert merged_as_papers(config)["lrtl_as_paper"]["merge"]["affinity"] == "dino_vitb8"


@pytest.mark.parametrize(
    ("settings", "experiment", "expected"),
    [
        ({"preset": "laptop"}, "kmeans_4", "kmeans_4"),
        ({"preset": "cpu"}, "kmeans_4", ""),  # it compares colours
        ({"preset": "laptop"}, "lrtl_plain", ""),
        ({"preset": "laptop"}, "proposals", ""),
        ({"preset": "laptop", "paper_merge": None}, "lrtl", ""),
    ],
)
def test_our_own_merging_is_never_reported_as_the_papers(settings, experiment, expected):
    assert with_paper_merging(read_config(**settings), "davis", experiment) == expected
