"""The bundled LRTL network: its origin, and `lrtl predict` without a run."""

from pathlib import Path
from zipfile import ZipFile

import cv2
import numpy as np
import pytest
from PIL import Image

import lrtl
from lrtl.clips.prediction import has_seen_close_ups
from lrtl.commands import predict, python_api
from lrtl.commands.command_line import parse
from lrtl.datasets import davis
from lrtl.evaluate.metrics import jaccard
from lrtl.files.images import read_mask
from lrtl.settings.comparing import TRAINED_BY, changed_settings
from lrtl.settings.layers import ROOT, layered, read_yaml
from lrtl.settings.methods import PHOTO_NETWORK, PRETRAINED
from lrtl.settings.pretrained import fine_tunes, pretrained_network
from lrtl.settings.resolve import resolve


def call(line):
    function, given = parse(["predict", *line.split()])
    function(*given.args, **given.kwargs)


@pytest.mark.parametrize("folder", [PRETRAINED, PHOTO_NETWORK])
def test_the_recipe_is_that_of_the_weights(folder):
    recipe = layered(ROOT, [ROOT / "workflow/pretraining.yaml"])
    run, wanted = read_yaml(folder / "config.yaml"), resolve(recipe, "davis", folder.parent.name)
    for section in TRAINED_BY:
        assert not changed_settings(section, run[section], wanted[section])
    credited_to_others = {"dog-agility", "drift-turn", "motocross-bumps"}
    allowed = {*davis.SEQUENCES} - {*davis.SCORED} - credited_to_others
    assert {*run["sequences"]} == {*recipe["sequences"]} == allowed
    assert sum(path.stat().st_size for path in folder.iterdir()) < 2e6


@pytest.mark.parametrize("folder", [PRETRAINED, PHOTO_NETWORK])
def test_the_settings_of_a_run_decide_on_the_second_look(folder, tmp_path):
    settings = (folder / "config.yaml").read_text()
    (tmp_path / "config.yaml").write_text(settings)
    assert has_seen_close_ups(tmp_path)
    (tmp_path / "config.yaml").write_text(settings.replace("augment: true", "augment: false"))
    assert not has_seen_close_ups(tmp_path)


@pytest.fixture
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("a.JPG", "b.png", "photos/deep/c.png", "run/curves.png"):
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Image.new("RGB", (64, 48)).save(name)
    Path("run/weights.safetensors").touch()
    Path("unfinished").mkdir()


@pytest.mark.usefixtures("files")
@pytest.mark.parametrize(
    ("line", "run", "inputs"),
    [
        ("a.JPG", PHOTO_NETWORK, 1),
        ("a.JPG b.png", PHOTO_NETWORK, 2),
        ("photos b.png", PHOTO_NETWORK, 2),
        ("--paths b.png", PHOTO_NETWORK, 1),
        ("run b.png", "run", 1),
        ("run/weights.safetensors b.png", "run", 1),
        ("unfinished b.png", "unfinished", 1),
        ("mistyped b.png", "mistyped", 1),
    ],
)
def test_the_first_argument_is_a_network_unless_it_holds_images(monkeypatch, line, run, inputs):
    used = []
    monkeypatch.setattr(predict, "Predictor", lambda folder, *_: folder)
    monkeypatch.setattr(
        predict,
        "segment_paths",
        lambda paths, _, by, *__, **___: used.extend([by.network] * len(paths)),
    )
    call(f"{line} -o out")
    assert used == [Path(run)] * inputs


@pytest.mark.usefixtures("files")
@pytest.mark.parametrize(
    ("line", "error"),
    [("b.png", "output folder"), ("run -o out", "an image"), ("typo -o out", "no typo")],
)
def test_a_missing_argument_is_named(line, error):
    with pytest.raises(ValueError, match=error):
        call(line)


@pytest.mark.usefixtures("files")
@pytest.mark.parametrize("value", ["false", "No"])
def test_one_key_leaves_the_network_out_of_every_call(monkeypatch, value):
    Path("config.yaml").write_text(f"pretrained_lrtl: {value}\n")
    for refused in (lambda: call("b.png -o out"), lambda: lrtl.predict("b.png")):
        with pytest.raises(ValueError, match="has pretrained_lrtl: false"):
            refused()
    monkeypatch.setattr(python_api, "_collect", lambda *arguments: arguments[-1])
    options = lrtl.segment(np.zeros((3, 48, 64, 3), np.uint8), refine=True)
    assert options.flat_settings["pretrained_lrtl"] is False


@pytest.mark.usefixtures("files")
def test_a_syntax_error_does_not_bring_the_network_back():
    Path("config.yaml").write_text("pretrained_lrtl: false\nseeds: [0")
    with pytest.raises(ValueError, match="not valid YAML"):
        lrtl.predict("b.png")


def test_only_a_network_of_its_shape_is_fine_tuned():
    config, network = layered(ROOT), pretrained_network()
    assert fine_tunes(config, "lrtl_self_trained", network)
    assert not fine_tunes(config, "lrtl_self_trained", network | {"components": 3})
    assert not fine_tunes(config, "lrtl", network)


@pytest.mark.long
@pytest.mark.usefixtures("dinov2_weights")
def test_it_finds_an_unseen_car_in_any_kind_of_photo(mirror, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with ZipFile(mirror / davis.ARCHIVE) as archive:
        photo = np.array(Image.open(archive.open(f"{davis.FRAMES}/car-roundabout/00000.jpg")))
        mask = Image.open(archive.open(f"{davis.MASKS}/car-roundabout/00000.png"))
        truth = np.atleast_3d(mask)[..., 0] > 0
    x, y, width, height = cv2.boundingRect(truth.astype(np.uint8))
    dim = np.repeat(np.uint8(0.3 * photo.mean(2, keepdims=True)), 3, 2)
    upright, close_up = np.s_[:, x : x + 270], np.s_[y : y + height, x : x + width]
    for picture, part in ((dim, ...), (photo, upright), (photo, close_up)):
        assert jaccard(lrtl.predict([picture[part]])[0], truth[part]) > 0.8
    Image.fromarray(photo).save("car.png")
    call("car.png -o out")
    (written,) = map(read_mask, Path("out/car").glob("*.png"))
    assert jaccard(written > 0, truth) > 0.8
    np.testing.assert_array_equal(lrtl.predict("car.png")[0], written > 0)
