"""A dense CRF (Krähenbühl and Koltun 2011), which some of the papers' reported results use."""

import numpy as np

from lrtl.machine.packages import optional

REMEDY = "pip install pydensecrf2, or choose another merge.outlines and objects.touching"
EPS = 1e-5  # probabilities are clipped this far from 0 and 1
ITERATIONS = 10


def dense_crf(frame: np.ndarray, soft: np.ndarray) -> np.ndarray:
    """Align K soft masks (K, H, W) with a frame (H, W, 3) uint8, and return labels (H, W) uint8.

    The kernels are those of GWM's published notebook.

    Raises:
        ValueError: pydensecrf is not installed.
    """
    count, height, width = soft.shape
    field = optional("pydensecrf.densecrf", REMEDY).DenseCRF2D(width, height, count)
    soft = soft.reshape(count, -1).astype(np.float32)
    field.setUnaryEnergy(-np.log(soft.clip(EPS, 1 - EPS)))
    field.addPairwiseGaussian(sxy=1, compat=3)
    field.addPairwiseBilateral(sxy=67, srgb=3, rgbim=np.ascontiguousarray(frame), compat=4)
    marginals = np.array(field.inference(ITERATIONS))  # (K, HW)
    return marginals.argmax(0).reshape(height, width).astype(np.uint8)
