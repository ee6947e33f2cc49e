import numpy as np
import pytest

from lrtl.tracker.zoom import CROP, ZOOMED, worst_box, zoom_in


@pytest.mark.parametrize(("top", "left"), [(0, 0), (130, 250), (270, 518)])
def test_the_crop_holds_the_inconsistent_flow(top, left):
    variances = np.zeros((2, 320, 568), np.float32)
    variances[:, top : top + 50, left : left + 50] = 9
    crop = variances[0][worst_box(variances)]
    assert crop.shape == CROP and crop.sum() == variances[0].sum()


def test_specks_and_narrow_frames_get_no_crop():
    specks = np.zeros((2, 320, 568), np.float32)
    specks[:, ::10, ::10] = 99
    assert worst_box(specks) is None and worst_box(np.full((2, 64, 2000), 9)) is None


def test_only_flow_that_stays_in_the_crop_is_replaced():
    flows = [np.full((320, 568, 2), (step, 0), np.float32) for step in (50, -50)]

    def estimate(crops):
        assert [crop.shape for crop in crops] == [(*ZOOMED, 3)] * 2
        return [np.full((*CROP, 2), (step, 0)) for step in (52, -52)]

    box = np.s_[100 : 100 + CROP[0], 200 : 200 + CROP[1]]
    zoom_in(flows, np.zeros((2, 320, 568, 3), np.uint8), box, estimate)
    there, back = (flow[170, [150, 220, 380, 450], 0].tolist() for flow in flows)
    assert there == [50, 52, 50, 50] and back == [-50, -50, -52, -50]
