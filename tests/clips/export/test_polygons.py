"""Polygons, filled as their consumers fill them, give the masks back."""

import cv2
import numpy as np
import pytest
from pycocotools import mask as coco

from lrtl.clips.export.polygons import coco_polygons, yolo_polygon


def masks():
    rng = np.random.default_rng(0)
    yield cv2.circle(np.zeros((40, 50), np.uint8), (25, 20), 15, 1, 4)
    for where in (np.s_[:, :], np.s_[0, 0], np.s_[3, 2:7], np.s_[2:7, 9], np.s_[::9, ::9]):
        mask = np.zeros((10, 10), np.uint8)
        mask[where] = 1
        yield mask
    yield np.eye(6, dtype=np.uint8)
    for blur in (1, 2, 3, 5) * 5:
        yield np.uint8(cv2.blur(rng.random((24, 31)), (blur, blur)) > rng.uniform(0.4, 0.55))


def test_coco_polygons_are_exact():
    for mask in masks():
        polygons = [part.ravel().tolist() for part in coco_polygons(mask)]
        filled = coco.decode(coco.merge(coco.frPyObjects(polygons, *mask.shape)))
        np.testing.assert_array_equal(filled, mask)


@pytest.mark.parametrize("connected", [True, False])
def test_yolo_polygons_add_only_the_seams_between_parts(connected):
    for mask in masks():
        _, parts, stats, _ = cv2.connectedComponentsWithStats(mask)
        mask = np.uint8(parts == stats[1:, -1].argmax() + 1) if connected else mask
        polygon = yolo_polygon(mask)
        assert len(polygon) >= 3 and np.ptp(polygon, axis=0).all()
        assert (polygon > 0).all() and (polygon < mask.shape[::-1]).all()
        filled = cv2.fillPoly(np.zeros_like(mask), [polygon.astype(np.int32)], 1)
        assert (filled >= mask).all()
        seams = filled - mask
        assert not (seams if connected else cv2.erode(seams, np.ones((3, 3)), borderValue=0)).any()
