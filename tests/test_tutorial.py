"""docs/tutorial.md, followed as written in an empty folder, with the installed wheel."""

import re

import numpy as np
import pytest

import lrtl
from bench.tutorial import follow, save_pictures
from lrtl.files.images import read_mask
from lrtl.files.tables import read_csv
from tests.test_wheel import install_wheel

pytestmark = pytest.mark.long


@pytest.mark.usefixtures("dinov2_weights")
def test_the_tutorial_gives_a_network_that_finds_the_box_again(mirror, tmp_path, tmp_path_factory):
    site = str(install_wheel(tmp_path_factory))
    variables = {"PYTHONPATH": site, "LRTL_TEST_COPY": site, "LRTL_FETCH_MIRROR": str(mirror)}
    for shown, printed in follow(tmp_path, **variables):
        for line in shown.splitlines():  # numbers may differ between processors
            assert re.search(re.sub(r"\d+", r"\\d+", re.escape(line)), printed), printed
    save_pictures(tmp_path, tmp_path)
    assert len(read_csv(tmp_path / "later.csv")) == 40
    found = np.stack([read_mask(path) > 0 for path in sorted(tmp_path.glob("new/later/*.png"))])
    moving = np.asarray(lrtl.segment(tmp_path / "later.mp4").masks)
    assert (found & moving).sum() > 0.75 * (found | moving).sum()
