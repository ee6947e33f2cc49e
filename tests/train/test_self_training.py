"""The stage `self_train`, and the calls and config keys by which 0.9.0 reached it."""

import shlex
from dataclasses import asdict

import numpy as np
import pytest
import torch

from lrtl.commands.command_line import parse
from lrtl.files.images import write_mask
from lrtl.files.runs import FIXED_CAMERA, WEIGHTS, read_settings
from lrtl.inference.runs import load_run
from lrtl.losses.supervised import foreground_of
from lrtl.settings.config import check
from lrtl.settings.flags import to_flags
from lrtl.settings.resolve import SELF_TRAINED, has_teachers, resolve
from lrtl.train.self_training import self_train
from tests.train.helpers import load, small_stages, two_squares


@pytest.mark.long
def test_the_function_and_the_subcommand_train_the_same_weights(tmp_path):
    video, teacher, *_ = two_squares(tmp_path)
    stages = small_stages()
    self_train([video.folder], tmp_path / "new", 0, **stages, targets=[teacher])
    stated = {k: v for one in stages.values() for k, v in asdict(one).items() if v is not None}
    files = {"sequences": video.folder, "targets": teacher, "out": tmp_path / "c"}
    words = ["self-train", "--seed=0", *shlex.split(to_flags(stated | files))]
    function, given = parse(words)
    function(*given.args, **given.kwargs)
    assert len({(tmp_path / run / WEIGHTS).read_bytes() for run in ("new", "c")}) == 1
    assert "self_training" not in read_settings(tmp_path / "new")
    assert (tmp_path / "new" / FIXED_CAMERA).exists()


def test_a_network_for_fixed_cameras_needs_its_footage(tmp_path):
    video, teacher, *_ = two_squares(tmp_path)
    with pytest.raises(ValueError, match="needs --footage and --footage-masks"):
        self_train(
            [video.folder], tmp_path, 0, **small_stages(), targets=[teacher], fixed_camera_steps=1
        )


@pytest.mark.long
def test_the_config_keys_of_0_9_0_keep_their_meaning():
    listed = {"targets": ["segment"], "losses": resolve(load(), "davis", SELF_TRAINED)["losses"]}
    config = load(
        datasets={"davis": {"samples": {"excerpts": 5}}},
        experiments={
            SELF_TRAINED: {"targets": ["segment"]},
            "self_trained_on_refine": {"samples": {"excerpts": 16}},
            "self_trained_on_lrtl": {"targets": "proposals"},
            "own": listed,
            "own_at_preset": listed | {"presets": {"laptop": {"samples": {"excerpts": 2}}}},
        },
    )
    check(config)  # a second check changes nothing
    clips = {SELF_TRAINED: 8, "self_trained_on_refine": 16, "own": 5, "own_at_preset": 2}
    for name, number in clips.items():
        settings = resolve(config, "davis", name)
        assert settings["self_training"]["clips"] == settings["samples"]["excerpts"] == number
    assert config["experiments"][SELF_TRAINED]["teachers"] == ["segment"]
    assert not has_teachers(config["experiments"]["self_trained_on_lrtl"])


@pytest.mark.full_training
@pytest.mark.parametrize("meant", ["blue", "both", "nothing"])
def test_corrections_outrank_the_teacher_on_its_other_frames(tmp_path, meant):
    video, teacher, red, blue = two_squares(tmp_path)
    truth = {"blue": blue, "both": red | blue, "nothing": 0 * red}[meant]
    for t in (1, 4):
        write_mask(tmp_path / f"corrected/{t:03}.png", truth[t])
    given = {"corrections": sorted(tmp_path.glob("corrected/*.png")), "videos": [video.folder]}
    self_train([video.folder], tmp_path / "run", 0, **small_stages(100), targets=[teacher], **given)
    assert read_settings(tmp_path / "run")["corrected"] == {"squares": ["001", "004"]}
    others = [0, 2, 3, 5]
    frames = torch.tensor(np.stack([video.frame(t) for t in others])).permute(0, 3, 1, 2).float()
    model = load_run(tmp_path / "run" / WEIGHTS, None)[0]
    found = foreground_of(model(frames).softmax(1)).detach().numpy() > 0.5
    assert (found != truth[others]).sum() < 0.25 * red[others].sum()
