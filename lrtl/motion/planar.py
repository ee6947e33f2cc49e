"""The flow of a plane under a moving camera, which stands for the background's."""

from functools import lru_cache

import numpy as np

NOISE_FLOOR = 0.4 / 854  # of the longer side; networks do not scale up a smaller residual
FIT_ROUNDS, FIT_STRIDE = 8, 4  # of the planar fit


def fit_planar_flow(flow: np.ndarray) -> np.ndarray:
    """Fit the flow (2, h, w) of a plane with a moving camera to a flow.

    Iteratively reweighted least absolute residuals limit the influence of moving objects.
    """
    basis, sparse, products = _plane_basis(*flow.shape[1:])
    target = flow[:, ::FIT_STRIDE, ::FIT_STRIDE].ravel().astype(np.float64)
    count = len(target) // 2
    moments = (sparse * target).reshape(8, 2, count).sum(1)
    weights, parameters, ridge = np.ones(count), np.zeros(8), 1e-9 * np.eye(8)
    for _ in range(FIT_ROUNDS):
        normal = (products @ weights).reshape(8, 8) + ridge
        parameters = np.linalg.solve(normal, moments @ weights)
        squares = np.square(target - parameters @ sparse)
        weights = 1 / (np.sqrt(squares[:count] + squares[count:]) + 1e-4 * flow.shape[2])
    return (parameters.astype(np.float32) @ basis).reshape(flow.shape)


@lru_cache(maxsize=8)
def _plane_basis(height: int, width: int) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Return the flow (8, 2hw) of each parameter of a planar motion, and that at n sparse pixels.

    The third result (64, n) has what each of those pixels adds to the normal equations.
    """
    y, x = np.mgrid[:height, :width] / width - 0.5
    one, none = np.ones_like(x), np.zeros_like(x)
    u = [one, x, y, none, none, none, x * x, x * y]
    v = [none, none, none, one, x, y, x * y, y * y]
    basis = np.stack([np.stack(u), np.stack(v)], 1)  # (8, 2, h, w)
    sparse = basis[..., ::FIT_STRIDE, ::FIT_STRIDE].reshape(8, 2, -1)
    products = np.einsum("ian,jan->ijn", sparse, sparse).reshape(64, -1)
    return basis.reshape(8, -1).astype(np.float32), sparse.reshape(8, -1), products
