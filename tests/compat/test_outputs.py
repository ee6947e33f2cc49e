"""Output folders of every release are adopted.

The first two releases wrote `data/outputs.tar.xz` from a synthetic clip. Its pictures are emptied,
and its work folders hold only the files that describe the run. See record.py for the later ones.
"""

import json
import shutil
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from lrtl.clips.networks import run_in
from lrtl.clips.qualities import Options
from lrtl.commands import workflow_run
from lrtl.commands.command_line import app
from lrtl.commands.segment import segment_clips, segment_paths
from lrtl.files.verify import verify
from tests.clips.fakes import clip_at, contents, segmented  # noqa: F401
from tests.compat.fixtures import releases_with, unpack
from tests.compat.helpers import unpack_outputs

pytestmark = pytest.mark.usefixtures("segmented")

CLIP = [Path("ball.mp4")]
TRAINED_WITH = {
    "network": {"components": 6, "width": 4},
    "training": {"steps": 4, "decay_steps": 4},
    "flow": {"size": [48, 64]},
    "tracks": {"size": [48, 64], "stride": 2},
}
SAME_CALL = {
    "v1": Options("fast", {"network": TRAINED_WITH["network"]}),
    "v2_trained": Options("fast", TRAINED_WITH),
    "v2_instant": Options(),
}


@pytest.fixture(autouse=True)
def _old_folders(tmp_path, monkeypatch):
    unpack_outputs(tmp_path)
    monkeypatch.setattr(workflow_run, "plan_training", lambda *_: pytest.fail("it trains again"))
    for name in ("v1", "v2_trained"):  # the archive leaves their networks out
        (
            run := run_in(
                tmp_path / name / "pipeline/together", "lrtl" if name == "v1" else "taught"
            )
        ).mkdir(parents=True)
        (run / "weights.safetensors").touch()


def outputs(out):
    return {path: data for path, data in contents(out).items() if "ball" in path.parts[1]}


@pytest.mark.long
@pytest.mark.parametrize("name", SAME_CALL)
def test_the_same_call_keeps_everything_and_another_replaces_it(name, caplog):
    out = Path(name)
    before = outputs(out)
    for keep_work in (True, False):  # otherwise the deleted network would be trained again
        segment_paths(CLIP, out, replace(SAME_CALL[name], keep_work=keep_work))
        shutil.rmtree(out / "pipeline/together", ignore_errors=True)
    assert outputs(out) == before and "is moved" not in caplog.text
    assert (
        set(verify(out / "ball")) == {None} and '"name":"ball"' in (out / "index.html").read_text()
    )
    assert json.loads((out / "pipeline/format.json").read_text()) == {"format": 2}
    segment_clips(CLIP, out=out, refine=True)
    assert outputs(out) != before and f"{out / 'ball'} is moved" in caplog.text


@pytest.mark.long
@pytest.mark.parametrize("release", releases_with("segment"))
def test_a_later_folder_is_kept_and_exported_and_another_call_replaces_it(
    release, tmp_path, caplog
):
    unpack(release, tmp_path, "segment")
    clip, out = [Path("square")], Path("out")
    before = {name: contents(out / name) for name in ("square", "square_objects")}
    segment_clips(clip, out=out)
    assert {name: contents(out / name) for name in before} == before
    assert "is moved" not in caplog.text and set(verify(out / "square")) == {None}
    words = ["export", "out", "--to", "coco", "-o", "coco.json"]
    assert app.meta(words, result_action="return_value") == 0
    exported = json.loads(Path("coco.json").read_text())
    objects = [np.array(Image.open(path)) for path in (out / "square_objects").glob("*.png")]
    areas = [annotation["area"] for annotation in exported["annotations"]]
    assert sum(areas) == np.count_nonzero(objects) > 0 and len(exported["images"]) == 8
    segment_clips(clip, out=out, refine=True)
    assert f"{out / 'square'} is moved" in caplog.text


def test_the_default_quality_of_the_first_release_was_fast():
    out = Path("v1")
    (out / "pipeline/together/clips.yaml").write_text("datasets: {clips: {network: {}}}")
    before = outputs(out)
    segment_clips(CLIP, out=out)
    assert outputs(out) == before
    segment_clips(CLIP, out=out, quality="instant")
    assert outputs(out) != before


def test_another_clip_is_not_taken_for_that_of_the_first_release(caplog):
    frames = Path("v1/pipeline/together/results/datasets/clips/ball/frames")
    Image.new("RGB", (128, 96)).save(frames / "00011.jpg")
    Path("v1/pipeline/together/clips.yaml").write_text("datasets: {clips: {network: {}}}")
    segment_clips(CLIP, out=Path("v1"))
    assert "is moved" in caplog.text


def test_a_clip_keeps_the_name_that_an_earlier_release_gave_it():
    out, old = Path("v2_instant"), "ब_ल_ल_"  # vowel signs were dropped
    for path in [*out.glob("ball*"), out / "pipeline/instant/ball.json"]:
        path.rename(path.with_name(path.name.replace("ball", old)))
    index = out / "pipeline/shots.json"
    index.write_text(index.read_text().replace('"ball"', json.dumps(old)).replace("ball", "बिल्ली"))
    before = contents(out / old)
    segment_clips([Path(shutil.copy("ball.mp4", "बिल्ली.mp4"))], out=out)
    assert contents(out / old) == before and not (out / "बिल्ली").exists()
