"""What the workflow refuses and repeats for a user's folder."""

import json
from types import SimpleNamespace

import pytest

from lrtl.datasets.folder_rules import annotation_warnings
from lrtl.files.digests import digest_of
from lrtl.files.images import write_mask
from lrtl.files.whole import RECORD, write_sums
from lrtl.settings.loading import load_config
from lrtl.workflow.inputs.paths import Paths
from tests.datasets.helpers import IDS, save
from tests.dry_runs import dry_run

OUT = "results/datasets/mine/a"


@pytest.fixture
def root(tmp_path):
    for name in ("a/1.jpg", "a/2.jpg", "short/1.jpg", "b,{c}/1.jpg"):
        save(tmp_path / "JPEGImages" / name)
    write_mask(tmp_path / "Annotations/a/1.png", IDS)
    return tmp_path


def test_a_call_refuses_only_what_it_needs(root, caplog):
    config = load_config() | {"datasets": {"mine": {"folder": root}, "gone": {"folder": "~no/x"}}}
    assert Paths(config).sequences("demo")
    assert "~no/x" in caplog.text
    for dataset, named in (("mine", "b,"), ("gone", "~no/x")):
        with pytest.raises(ValueError, match=named):
            Paths(config).sequences(dataset)
    paths = Paths(config | {"sequences": "a"})
    assert paths.sequences("mine") == ["a"]
    assert len(paths.archive(SimpleNamespace(dataset="mine", sequence="a"))) == 2
    with pytest.raises(ValueError, match="JPEGImages/short"):
        paths.archive(SimpleNamespace(dataset="mine", sequence="short"))


@pytest.mark.long
def test_a_sequence_follows_its_annotations_and_the_reader(root):
    (root / "config.yaml").write_text("preset: fast\ndatasets: {mine: {folder: .}}")
    out = root / OUT

    def as_earlier_release():
        about, record = (json.loads((out / n).read_text()) for n in ("sequence.json", RECORD))
        about["source"] = {kind: {"sha256": one["sha256"]} for kind, one in about["source"].items()}
        (out / "sequence.json").write_text(json.dumps(about))
        write_sums(out)
        del record["settings"]["reader"]
        (out / RECORD).write_text(json.dumps(record | {"outputs": {"": digest_of(out).data}}))

    write_sums(root / "Annotations/a")
    assert dry_run(root, OUT, really=True).jobs == {"prepare": 1}
    assert "2 frames, 1 annotation, 2 objects" in (root / "logs/prepare/mine/a.log").read_text()
    as_earlier_release()
    assert not dry_run(root, OUT, really=True).jobs
    assert not annotation_warnings(out)

    write_mask(root / "Annotations/a/2.png", IDS)
    assert dry_run(root, OUT).jobs == {"prepare": 1}
    (root / "Annotations/a/2.png").unlink()

    write_mask(out / "masks/1.png", IDS == 0)
    as_earlier_release()
    planned = dry_run(root, OUT)
    assert planned.jobs == {"prepare": 1} and "Annotations/a/1.png" in planned.text

    (root / "Annotations/a/1.png").rename(root / "Annotations/a/1_mask.png")
    refused = dry_run(root, OUT)
    assert refused.status and "1_mask.png" in refused.text and "Traceback" not in refused.text
