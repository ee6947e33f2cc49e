"""Output folders of every release are adopted.

The first two releases wrote `data/outputs.tar.xz` from a synthetic clip. Its pictures are emptied,
and its work folders hold only the files that describe the run. See record.py for the later ones.
"""

import json
import shutil
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from lrtl.clips.qualities import Options
from lrtl.commands.command_line import app
from lrtl.commands.predict import find_run
from lrtl.commands.segment import segment_clips, segment_paths
from lrtl.files.verify import verify
from tests.clips.fakes import clip_at, contents, segmented  # noqa: F401
from tests.compat.fixtures import releases_with, unpack
from tests.compat.helpers import unpack_outputs

pytestmark = pytest.mark.usefixtures("segmented")

CLIP = [Path("ball.mp4")]


@pytest.fixture(autouse=True)
def _old_folders(tmp_path):
    unpack_outputs(tmp_path)
    for name in ("v1", "v2_trained"):  # the archive leaves their networks out
        run = tmp_path / name / "pipeline/together/results/runs/clips/taught/seed0"
        run.mkdir(parents=True)
        (run / "weights.safetensors").touch()


def outputs(out):
    return {path: data for path, data in contents(out).items() if "ball" in path.parts[1]}


@pytest.mark.long
def test_the_same_call_keeps_everything_and_another_replaces_it(caplog):
    out = Path("v2_instant")
    before = outputs(out)
    for keep_work in (True, False):
        segment_paths(CLIP, out, Options(keep_work=keep_work))
    assert outputs(out) == before and "is moved" not in caplog.text
    assert (
        set(verify(out / "ball")) == {None} and '"name":"ball"' in (out / "index.html").read_text()
    )
    assert json.loads((out / "pipeline/format.json").read_text()) == {"format": 2}
    segment_clips(CLIP, out=out, refine=True)
    assert outputs(out) != before and f"{out / 'ball'} is moved" in caplog.text


@pytest.mark.long
@pytest.mark.parametrize("name", ["v1", "v2_trained"])
def test_a_folder_of_a_removed_quality_is_exported_and_keeps_its_masks_and_network(name):
    out = Path(name)
    masks, run = contents(out / "ball"), find_run(out)
    words = ["export", name, "--to", "csv", "-o", "objects.csv"]
    assert app.meta(words, result_action="return_value") == 0
    ids = [np.array(Image.open(path)) for path in (out / "ball_objects").glob("*.png")]
    assert pd.read_csv("objects.csv")["area"].sum() == np.count_nonzero(ids)
    segment_clips(CLIP, out=out, quality="instant")
    assert [*contents(out / "earlier.results/1/ball").values()] == [*masks.values()]
    assert find_run(out) == run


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
