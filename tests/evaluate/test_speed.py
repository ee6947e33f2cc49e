"""Frames per second of a network that was never trained."""

from dataclasses import asdict
from types import SimpleNamespace

import pandas as pd

from lrtl.evaluate.speed import measure_speed, write_speed_table
from lrtl.files.tables import write_csv
from lrtl.files.whole import check_file
from lrtl.settings.methods import NETWORKS
from lrtl.train.runs import save_run, settings_text
from tests.small import NETWORK


def test_a_run_is_timed_beside_the_paper(comet, tmp_path, monkeypatch):
    ticks = iter((0, 9, 10, 12))  # a first pass does not count
    monkeypatch.setattr("lrtl.evaluate.speed.time", SimpleNamespace(perf_counter=ticks.__next__))
    run = tmp_path / "run"
    model = NETWORKS[NETWORK.network](NETWORK)
    save_run(run, model, settings_text({"network": asdict(NETWORK)}))
    out = tmp_path / "speed.csv"
    measure_speed(run / "weights.safetensors", comet.folder, out, "lrtl")
    rows = pd.read_csv(tmp_path / "speed.csv")
    assert rows["experiment"].tolist() == ["lrtl"]
    assert set(rows["fps"]) == {len(comet.frames) / 2} and set(rows["frames"]) == {
        len(comet.frames)
    }
    assert set(rows["parameters"]) == {sum(p.numel() for p in model.parameters())}
    assert set(rows["fps_paper"]) == {6.4}


def test_speeds_stand_in_a_table_and_as_text(tmp_path):
    rows = []
    for name, fps, published in (("unet", 130.5, 6.4), ("maskformer_swin", 2.0, None)):
        row = {"experiment": name, "device": "cpu", "fps": fps, "fps_paper": published}
        rows.append(tmp_path / f"{name}.csv")
        write_csv(pd.DataFrame([row]), rows[-1])
    write_speed_table(rows, tmp_path / "lrtl_speed.csv")
    table = (tmp_path / "lrtl_speed.csv").read_text()
    assert (
        table == "experiment,device,fps,fps_paper\nunet,cpu,130.5,6.4\nmaskformer_swin,cpu,2.0,\n"
    )
    lines = (tmp_path / "lrtl_speed.md").read_text().splitlines()
    cells = [[cell.strip() for cell in line.strip("|").split("|")] for line in lines]
    assert cells[0] == ["Method", "Device", "Frames per second", "In the paper"]
    assert cells[2:] == [line.split(",") for line in table.splitlines()[1:]]
    latex = (tmp_path / "lrtl_speed.tex").read_text()
    assert r"maskformer\_swin & cpu & 2.0 &  \\" in latex
    assert r"unet & cpu & \textbf{130.5} & \textbf{6.4} \\" in latex
    for name in ("lrtl_speed.csv", "lrtl_speed.md", "lrtl_speed.tex"):
        check_file(tmp_path / name)
