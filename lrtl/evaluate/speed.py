"""Frames per second of a trained network, beside the paper's (LRTL, Appendix B; AR, Table 14)."""

import time
from collections import deque
from pathlib import Path

import pandas as pd
import torch

from lrtl.datasets.layout import Sequence
from lrtl.evaluate import legends
from lrtl.evaluate.versions import write_versions
from lrtl.files.tables import read_csv, write_csv
from lrtl.files.text_tables import Score
from lrtl.inference.runs import load_run, predict_components
from lrtl.machine.device import device
from lrtl.models.interface import Inputs
from lrtl.settings.left_out import describe_left_out

PUBLISHED = {"unet": 6.4, "maskformer_dino": 3.3}  # "during DAVIS evaluation", device not stated
REFINING, ADAPTING = 0.098, 2.03  # s a frame as published, without and with learning from it


def measure_speed(
    weights: Path,
    sequence: Path,
    out: Path,
    experiment: str,
    backbone_weights: Path | None = None,
    masks: Path | None = None,
    adapt: int = 0,
) -> None:
    """Write the frames per second of a run's network on a sequence, from files to soft masks.

    Columns: `experiment, network, parameters, device, threads, frames, seconds_per_frame, fps,
    fps_paper`. The second of two passes is timed; merging and writing masks are no part of it, nor
    is finding the masks that a network refines.

    Args:
        weights: the weights file in a run's folder.
        sequence: the prepared sequence to segment.
        out: the CSV file to write.
        experiment: the experiment's name, which is recorded in the CSV file.
        backbone_weights: the pretrained weights of the backbone, if the network has one.
        masks: the folder of the sequence's object masks, if the network is a refiner.
        adapt: steps of a refiner's test-time adaptation to those masks, which are timed too.

    Raises:
        ValueError: the network sees flow, or masks that are not given.
    """
    model, network = load_run(weights, backbone_weights)
    if "flow" in network.reads or ("masks" in network.reads and not masks):
        raise ValueError(
            f"{weights} is a {network.network}; time an image network, or pass --masks"
        )
    opened, published = Sequence.distinct(sequence), PUBLISHED.get(network.network)
    frames = range(len(opened.frames))
    if "masks" in network.reads:
        published = round(1 / (ADAPTING if adapt else REFINING), 2)
    for _ in range(2):
        start = time.perf_counter()
        deque(
            predict_components(model, network, Inputs(opened, masks=masks, adapt=adapt), frames), 0
        )
        seconds = time.perf_counter() - start
    where = device()
    row = {
        "experiment": experiment,
        "network": network.network,
        "parameters": sum(p.numel() for p in model.parameters()),
        "device": torch.cuda.get_device_name(where) if where.type == "cuda" else where.type,
        "threads": torch.get_num_threads(),
        "frames": len(frames),
        "seconds_per_frame": round(seconds / len(frames), 4),
        "fps": round(len(frames) / seconds, 2),
        "fps_paper": published,
    }
    write_csv(pd.DataFrame([row]), out)


def write_speed_table(rows: list[Path], out: Path, *, left_out: list[str] | None = None) -> None:
    """Collect files of `measure_speed` as CSV, a short version in .md and .tex, and a page.

    Args:
        rows: the CSV files from `lrtl speed`.
        out: the CSV file to write. Markdown, LaTeX and HTML versions are written beside it.
        left_out: EXPERIMENT/DATASET=REASON for each row that could not be made.
    """
    table = pd.concat(map(read_csv, rows), ignore_index=True)
    write_csv(table, out)
    text = {
        "Method": table["experiment"],
        "Device": table["device"],
        "Frames per second": table["fps"].map(Score),
        "In the paper": table["fps_paper"].map(Score),
    }
    legend = legends.legend(out, "Inference speed", legends.SPEED)
    write_versions(pd.DataFrame(text), out, legend, describe_left_out(left_out))
