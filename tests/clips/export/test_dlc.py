"""A row's number, divided by the printed rate, is its time."""

import json
import re

import numpy as np
import pandas as pd
import pytest

from lrtl.clips.clip_masks import TIMELINES
from lrtl.commands.export import export
from lrtl.files.images import write_mask

SPEED = 50  # pixels a second
EVEN = np.arange(0, 1600, 40)  # milliseconds
JITTER = np.random.default_rng(0).choice([0, 20], 40) * (np.arange(40) % 7 == 3)
CASES = {  # the times of a clip's frames, and the frames that are used
    "even": (EVEN, np.s_[:]),
    "every": (EVEN, np.s_[::2]),
    "every from an odd frame": (EVEN, np.s_[7::3]),
    "dropped": (np.delete(EVEN, np.s_[10:20]), np.s_[:]),
    "halved": (np.r_[0:640:40, 640:1920:80], np.s_[:]),
    "jitter": (EVEN + JITTER, np.s_[:]),
    "pause": (EVEN + 10_020 * (EVEN > 800), np.s_[:]),
    "hours": (EVEN + 36_000_000 * (EVEN > 800), np.s_[:]),
}


def walk(out, times, used):
    """Write a shot in which a square walks at `SPEED`; it starts again every five seconds."""
    names = [f"{number:05d}" for number in range(len(times))][used]
    for name, time in zip(names, times[used], strict=True):
        mask = np.zeros((8, 260), np.uint8)
        mask[2:6, time % 5000 * SPEED // 1000 :][:, :5] = 1
        write_mask(out / "a" / f"{name}.png", mask)
    (out / TIMELINES).mkdir(parents=True)
    timeline = {"frames": names, "times": (times[used] / 1000).tolist()}
    (out / TIMELINES / "a.json").write_text(json.dumps(timeline))
    (out / "pipeline/shots.json").write_text(json.dumps({"a": ["gone.mp4", ""]}))


@pytest.mark.parametrize("case", CASES)
def test_a_row_has_the_position_at_its_time(tmp_path, capsys, case):
    times, used = CASES[case]
    walk(tmp_path / "out", times, used)
    export(tmp_path / "out", to="dlc", out=tmp_path / "poses")
    tables = re.findall(r"from_dlc_file\('(.*)', fps=(.*)\)", capsys.readouterr().out)
    seen = 0
    for path, rate in tables:
        table = pd.read_csv(path, header=[0, 1, 2, 3], index_col=0)
        assert table.index.tolist() == [*range(len(table))] and len(table) < 400
        start = float(found[1]) if (found := re.search(r"_from_(.*)s\.csv", path)) else 0
        x = table.iloc[:, 0].dropna()
        assert x.tolist() == pytest.approx(
            2 + SPEED * ((start + x.index / float(rate)) % 5), abs=0.01
        )
        assert np.count_nonzero(np.diff(x.index) > 1) == (case == "pause")
        seen += len(x)
    assert len(tables) == 1 + (case == "hours") and seen >= len(times[used]) - 1


def test_rows_without_a_frame_are_less_likely(tmp_path):
    walk(tmp_path / "out", *CASES["dropped"])
    export(tmp_path / "out", to="dlc", out=tmp_path / "a.csv")
    table = pd.read_csv(tmp_path / "a.csv", header=[0, 1, 2, 3], index_col=0)
    assert table.iloc[:, 2].tolist() == [1] * 10 + [0.5] * 10 + [1] * 20


def test_one_file_cannot_hold_hours_of_pause(tmp_path):
    walk(tmp_path / "out", *CASES["hours"])
    with pytest.raises(ValueError, match=r"pauses.*-o "):
        export(tmp_path / "out", to="dlc", out=tmp_path / "a.csv")
