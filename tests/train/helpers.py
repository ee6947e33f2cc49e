"""What several files of tests share."""

from dataclasses import replace

import numpy as np
import torch
from torch.utils.data import default_convert

from lrtl.datasets.corrections import Correction
from lrtl.datasets.layout import Sequence, write_sequence
from lrtl.files.images import encode_jpeg, write_mask
from lrtl.files.whole import whole_folder
from lrtl.motion.reading import REFERENCE
from lrtl.settings.config import check
from lrtl.settings.layers import ROOT, layered
from lrtl.settings.resolve import SELF_TRAINED, resolve
from lrtl.settings.stages import SECTIONS
from lrtl.train import segmenter
from lrtl.train.footage import Footage
from lrtl.train.track_batches import build_tracks, describe_tracks, pair_tracks, read_steps
from lrtl.workflow.jobs import Command, Job
from lrtl.workflow.planning.notices import warn_of_collapses
from tests.recordings import CAR, GREEN, RED, record


def warn_below_the_table(run):
    warn_of_collapses([Job("train", {}, {}, Command("train", {}), (), (f"{run}/weights",))])


def built_tracks(store, chosen, samples, columns=None):
    """Build some columns of a frame's tracks, by default all, with `points` in reference pixels."""
    columns = np.arange(chosen.ends[-1]) if columns is None else columns
    drawn = describe_tracks(
        [pair_tracks(chosen, columns, 0, samples, "paper")], [store], len(columns)
    )
    units = [default_convert(read_steps(store, source)) for source in chosen.sources]
    batch = build_tracks(default_convert(drawn), units, [False], torch.device("cpu"))
    image = {name: values[0].numpy() for name, values in batch.items()}
    points = ((image["points"].astype(float) + 1) * np.array(REFERENCE[::-1])[:, None] - 1) / 2
    return image | {"points": points, "usable": chosen.usable, "window": chosen.window}


def count_steps(monkeypatch, in_the_eighth) -> list[int]:
    """Grows by every step that is taken from here on; in the eighth something happens."""
    original, calls = segmenter.loss_terms, []

    def counted(*arguments):
        calls.append(1)
        if len(calls) == 8:
            in_the_eighth()
        return original(*arguments)

    monkeypatch.setattr(segmenter, "loss_terms", counted)
    return calls


def kill():
    raise KeyboardInterrupt


NONE = {f"{name}_weight": 0.0 for name in ("flow", "trajectory", "smoothness")}
STAGES = ("samples", "network", "losses", "training")
SIZE = 32, 64


def load(**stated):
    check(config := layered(ROOT, overrides={"preset": "laptop"} | stated))
    return config


def small_stages(steps=2):
    settings = resolve(load(), "davis", SELF_TRAINED)
    stages = {name: SECTIONS[name](**settings[name]) for name in STAGES}
    pace = {"steps": steps, "decay_steps": steps, "learning_rate": 0.1}
    return stages | {
        "network": replace(stages["network"], network="unet", width=4, input_size=SIZE),
        "training": replace(stages["training"], precision="float32", **pace),
    }


def two_squares(folder, count=6):
    """Write a video of a red and a blue square, and a teacher's masks of the red one."""
    frames, red, blue = (np.zeros((count, *SIZE, *more), np.uint8) for more in ([3], [], []))
    for t in range(count):
        red[t, 2:14, 6 * t : 6 * t + 12] = blue[t, 18:30, 48 - 6 * t : 60 - 6 * t] = 1
    frames[red > 0], frames[blue > 0] = (255, 0, 0), (0, 0, 255)
    jpegs = [(f"{t:03}", encode_jpeg(frame)) for t, frame in enumerate(frames)]
    write_sequence(folder / "squares", "mine", "squares", jpegs, [], {})
    with whole_folder(folder / "teacher") as masks:
        for t, mask in enumerate(red):
            write_mask(masks / f"{t:03}.png", mask)
    return Sequence.open(folder / "squares"), folder / "teacher", red, blue


def traffic(count=24, size=CAR):
    """A red car drives right, and a green one left."""
    return record(count, lambda t: [(40 + 10 * t, 130, size, RED), (280 - 10 * t, 90, size, GREEN)])


def footage(folder, frames, masks):
    jpegs = [(f"{t:03}", encode_jpeg(frame)) for t, frame in enumerate(frames)]
    write_sequence(folder / "clip", "mine", "clip", jpegs, [], {})
    (folder / "teacher").mkdir()
    for t, mask in enumerate(masks):
        write_mask(folder / f"teacher/{t:03}.png", mask)
    return Footage(Sequence.open(folder / "clip"), folder / "teacher", None, [])


def with_corrections(one, folder, frames, masks):
    """Add masks, given by their numbers among the frames of a whole video."""
    jpegs = [(f"{t:03}", encode_jpeg(frame)) for t, frame in enumerate(frames)]
    write_sequence(folder / "whole", "mine", "clip", jpegs, [], {})
    video = Sequence.open(folder / "whole")
    for t, mask in masks.items():
        write_mask(folder / f"{t:03}.png", mask)
    return one._replace(corrections=[Correction(video, folder / f"{t:03}.png") for t in masks])


def blind(frame):
    return np.zeros(frame.shape[:2], np.float32)
