"""What a table says about pretrained networks, and about the rows that it lacks."""

import shlex

import pytest

from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import merged_as_papers
from lrtl.workflow.inputs.diagnosis import Diagnoses
from lrtl.workflow.inputs.params import Wildcards
from lrtl.workflow.inputs.paths import Paths
from lrtl.workflow.inputs.remarks import ATTENTION, Row, describe_pretrained
from lrtl.workflow.inputs.tables import Tables

DAVIS = Wildcards(dataset="davis")


def read_config(**settings):
    config = layered(ROOT, overrides=settings)
    config["experiments"] |= merged_as_papers(config)
    return config


def values(flags, name="remarks"):
    words = [word.partition("=") for word in shlex.split(flags)]
    return [value for flag, _, value in words if flag == f"--{name}"]


@pytest.mark.parametrize(
    ("preset", "experiment", "verbs"),
    [
        ("laptop", "tracks_only", "choose and redraw"),
        ("paper", "lrtl", "choose"),
        ("cpu", "lrtl_probed", "choose and redraw"),
        ("laptop", "proposals", "predict"),
        ("laptop", "self_trained_alone", "teach"),
        ("short", "lrtl", ""),
    ],
)
def test_the_remark_follows_the_settings(preset, experiment, verbs):
    said = " ".join(
        describe_pretrained(read_config(preset=preset), [Row("A", "davis", experiment)])
    )
    assert f"pretrained networks {verbs} the masks of A." in said if verbs else not said
    assert ("above the best union" in said) == ("redraw" in verbs)


def test_a_row_of_sam_says_that_it_had_labels():
    *_, last = describe_pretrained(
        read_config(preset="laptop"), [Row("A", "davis", "segment_sam2")]
    )
    assert "annotated masks" in last


@pytest.mark.long
def test_every_kind_of_table_gets_the_remarks_on_its_own_columns():
    paths = Paths(read_config(preset="laptop"))
    tables, table4 = Tables(paths), Wildcards(table="lrtl_table4")
    for flags in (tables.origins(DAVIS), tables.labels(table4)):
        assert ATTENTION in values(flags) and "choose and redraw" in " ".join(values(flags))
    assert values(tables.protocol_labels(table4)) == [ATTENTION]
    for run, count in (("seed0", 2), ("motion", 0)):
        job = Wildcards(dataset="davis", experiment="lrtl", run=run)
        assert len(values(Diagnoses(paths).remarks(job))) == count
    assert ATTENTION not in values(Tables(Paths(read_config(preset="paper"))).origins(DAVIS))


@pytest.mark.long
def test_tables_of_sequences_and_of_still_images_name_the_rows_that_they_lack(
    tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    own = {"datasets": ["davis"], "rows": {"A": "proposals", "B": "cotracker"}, "each": "sequence"}
    config = read_config(preset="fast", paper_tables={"own": own}, tables={"davis": ["proposals"]})
    tables = Tables(Paths(config))
    (row,) = values(tables.origins(Wildcards(table="own")), "left-out")
    assert row.startswith("cotracker/davis=")
    rows = values(tables.stills_left_out(DAVIS), "left-out")
    assert [row.partition("=")[0] for row in rows] == [f"proposals/{n}" for n in config["stills"]]
