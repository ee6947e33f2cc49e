"""The flow loss of "Guess What Moves" (BMVC 2022), Eq. 3; in the LRTL paper Eq. 1 and 2."""

from functools import lru_cache

import torch
import torch.nn.functional as F
from torch import Tensor

from lrtl.losses.blocks import blocks, groups, in_float64
from lrtl.losses.inputs import check_inputs
from lrtl.losses.precision import in_float32

MODELS = {"constant": 1, "affine": 3, "quadratic": 6}  # leading polynomials of the basis
MAX_GAIN = 10.0  # of `equalise_flow`
RIDGE = 1e-9  # of normal equations: an empty segment has a model too


@in_float32
def flow_loss(
    masks: Tensor, flow: Tensor, model: str = "quadratic", convention: str = "released"
) -> Tensor:
    """Mean squared residual of the flow explained by a parametric motion model per segment.

    Args:
        masks: (B, K, h, w) soft masks that sum to one; upsampled bilinearly to the flow's size.
        flow: (B, 2, H, W) in pixels of a 854 x 480 frame.
        model: `constant`, `affine` or `quadratic`.
        convention: for soft masks m, `released`, as the code: models fitted to squared residuals
            weighted by m^2, and the residual of their sum, weighted by m; `paper`, Eq. 2 of LRTL:
            the residuals of each segment, their squares weighted by m^2 in fit and loss and summed
            over K; `gwm_paper`, Eq. 3 of GWM: the same weighted by m.

    Returns:
        Scalar, squared pixels; for `paper` and `gwm_paper` too a mean over pixels and directions.
        It has a gradient by the masks and by the flow.

    Raises:
        ValueError: the masks are logits, or the axes do not fit.

    >>> import torch
    >>> from lrtl.losses import flow_loss
    >>> flow = torch.zeros(1, 2, 480, 854)
    >>> flow[:, 0, :, 427:] = 10                        # the right half moves by 10 px
    >>> halves = torch.zeros(1, 2, 96, 160)
    >>> halves[:, 0, :, :80] = halves[:, 1, :, 80:] = 1  # and is a segment, or not
    >>> [round(flow_loss(masks, flow).item(), 1) for masks in (halves, halves * 0 + 0.5)]
    [0.0, 3.1]
    """
    check_inputs(masks=(masks, "B K h w"), flow=(flow, "B 2 H W"))
    basis = quadratic_basis(*flow.shape[-2:], masks.device)[: MODELS[model]]  # (P, HW)
    flow = flow.to(masks.dtype).contiguous()
    if convention == "released":
        return F.mse_loss(_Explained.apply(masks, flow, basis), flow)
    power = 2 if convention == "paper" else 1
    sums = (_separate(*images, basis, power).sum() for images in groups(masks, flow))
    return sum(sums, flow.new_zeros(())) / flow.numel()


@torch.no_grad()
def flow_residuals(masks: Tensor, flow: Tensor, model: str, convention: str) -> Tensor:
    """Split `flow_loss` of one image into pixels (H, W), whose mean is that loss.

    The masks are (K, h, w), and the flow is (2, H, W).
    """
    height, width = flow.shape[1:]
    basis = quadratic_basis(height, width, masks.device)[: MODELS[model]]
    if convention == "released":
        return (_Explained.apply(masks[None], flow[None], basis)[0] - flow).square().mean(0)
    weighted = _separate(masks[None], flow[None], basis, 2 if convention == "paper" else 1)
    return weighted[0].sum(0).view(height, width) / len(flow)


@torch.no_grad()
def equalise_flow(flow: Tensor, model: str, loss: float) -> Tensor:
    """Scale each image's flow (B, 2, H, W) to a given `flow_loss` as one segment.

    This weighs all images equally. Without it, the few fastest videos decide what is learned. Flow
    grows by at most `MAX_GAIN`, so that the noise of a still image does not become a signal.
    """
    basis = quadratic_basis(*flow.shape[-2:], flow.device)[: MODELS[model]].to(flow.dtype)
    values = flow.flatten(2)
    whole = (values - values @ basis.T @ basis / basis.shape[1]).square().mean((1, 2))
    return flow * (loss / whole).sqrt().clamp(max=MAX_GAIN)[:, None, None, None]


def _upsample(masks: Tensor, size: tuple[int, ...]) -> Tensor:
    """Bring masks (B, K, h, w) to a size (H, W), as (B, K, HW)."""
    return F.interpolate(masks.contiguous(), size, mode="bilinear", align_corners=False).flatten(2)


def _separate(masks: Tensor, flow: Tensor, basis: Tensor, power: int) -> Tensor:
    """Each segment's own squared residuals (B, K, HW), weighted by m^power as in its fit."""
    weights = _upsample(masks, flow.shape[-2:]).pow(power)
    return weights * _residuals_at_fit(weights.detach(), flow.flatten(2), basis)


@lru_cache(maxsize=2)
def quadratic_basis(height: int, width: int, device: torch.device) -> Tensor:
    """Orthonormal basis (6, HW) float64 of the polynomials [1, x, y, x^2, xy, y^2] on the grid.

    It spans what the papers' basis of raw monomials spans, so fits and residuals are the same; the
    products of its rows average to the identity over the frame, so its normal equations are well
    posed. Its first row is constant, the first three affine.
    """
    y, x = (torch.linspace(-1, 1, n, dtype=torch.float64, device=device) for n in (height, width))
    y, x = y[:, None].expand(height, width), x[None].expand(height, width)
    orthonormal, _ = torch.linalg.qr(monomials(x, y).flatten(1).T)  # (HW, 6)
    return orthonormal.T * (height * width) ** 0.5


def monomials(x: Tensor, y: Tensor) -> Tensor:
    """The polynomials 1, x, y, x^2, xy, y^2, stacked in front: (6, ...)."""
    return torch.stack([torch.ones_like(x), x, y, x * x, x * y, y * y])


@torch.no_grad()
def squared_residuals(weights: Tensor, target: Tensor, basis: Tensor) -> Tensor:
    """Squared residuals (..., K, N) of K models, each fitted to all of the target by its weights.

    As the models minimise the weighted sum of these, its derivative by the weights is these alone:
    they need no gradient of their own.

    Args:
        weights: (..., K, N) of the squared residuals.
        target: (..., 2, N).
        basis: (..., P, N) float64.
    """
    return _residuals_at_fit(weights, target, basis)


def _residuals_at_fit(weights: Tensor, target: Tensor, basis: Tensor) -> Tensor:
    """Compute `squared_residuals` with a gradient by the target that holds the models fixed.

    That gradient is exact for the weighted sum which the models minimise.
    """
    _, theta = _fit(weights, target.detach(), basis)  # (..., K, P, 2)
    residuals = torch.zeros_like(weights)
    for direction in range(2):
        models = (theta[..., direction] @ basis).to(weights.dtype)  # (..., K, N)
        residuals += (target[..., direction, None, :] - models).square_()
    return residuals


def normal_equations(weights: Tensor, target: Tensor, basis: Tensor) -> tuple[Tensor, Tensor]:
    """Both sides of weighted least squares, sum_n w_n |f_n - theta^T p_n|^2, in float64.

    Returns:
        Matrices (..., K, P, P) and moments (..., K, P, 2) for weights (..., K, N), a target
        (..., 2, N) and a basis (..., P, N) float64.
    """
    segments, terms = weights.shape[-2], basis.shape[-2]
    normal = moments = basis.new_zeros(())
    target, basis = (x[(None,) * (weights.ndim - x.ndim)] for x in (target, basis))
    for block in blocks(weights, target, basis, rows=weights[..., 0].numel() * terms):
        weight, flow, rows = map(in_float64, block)
        weighted = (weight[..., None, :] * rows[..., None, :, :]).flatten(-3, -2)  # (..., KP, C)
        normal = normal + (weighted @ rows.mT).sum(0)
        moments = moments + (weighted @ flow.mT).sum(0)
    return normal.unflatten(-2, (segments, terms)), moments.unflatten(-2, (segments, terms))


def _fit(weights: Tensor, target: Tensor, basis: Tensor) -> tuple[Tensor, Tensor]:
    """The matrices (..., K, P, P) of `normal_equations` and their solutions (..., K, P, 2)."""
    normal, moments = normal_equations(weights, target, basis)
    ridge = RIDGE * torch.eye(basis.shape[-2], dtype=normal.dtype, device=normal.device)
    solution, _ = torch.linalg.solve_ex(normal + ridge, moments)
    return normal + ridge, solution


class _Explained(torch.autograd.Function):
    """Sum over K of m_k theta_k^T P, models fitted with squared residuals weighted by m^2.

    The backward pass upsamples the masks again, so nothing of the flow's size is kept per segment.
    """

    @staticmethod
    def forward(ctx, masks: Tensor, flow: Tensor, basis: Tensor) -> Tensor:
        explained, fits, rows = torch.empty_like(flow), [], basis.to(masks.dtype)
        for mask, target, out in groups(masks, flow, explained):
            weights, target = _upsample(mask, flow.shape[-2:]), target.flatten(2)
            fits.append(_fit(weights.square(), target, basis))
            models = fits[-1][1].mT.contiguous().to(masks.dtype) @ rows  # (B, K, 2, HW)
            out.copy_(models.mul_(weights[:, :, None]).sum(1).view_as(out))
        ctx.save_for_backward(masks, flow, rows, *map(torch.cat, zip(*fits, strict=True)))
        return explained

    @staticmethod
    def backward(ctx, *gradients: Tensor):
        (gradient,), (masks, flow, rows, normal, theta) = gradients, ctx.saved_tensors
        needs_flow = ctx.needs_input_grad[1]
        parts = groups(masks, flow, gradient, normal, theta)
        found = [_explain_backward(*part, rows=rows, needs_flow=needs_flow) for part in parts]
        by_masks, *by_flow = map(torch.cat, zip(*found, strict=True))
        return by_masks, by_flow[0].reshape(flow.shape) if needs_flow else None, None


def _explain_backward(*images: Tensor, rows: Tensor, needs_flow: bool) -> list[Tensor]:
    """Turn a gradient (B, 2, H, W) by what is explained into one by the masks, and by the flow.

    Both sides of P diag(m^2) P^T theta = P diag(m^2) F^T depend on m: with the solution l of the
    same equations for the gradient by theta, that by m_n is 2 m_n l^T p_n (f_n - theta^T p_n)^T
    through the fit, and theta^T p_n times the given gradient beside it. That by the flow f_n is
    the sum of m_n^2 l^T p_n over the segments.
    """
    masks, flow, gradient, normal, theta = images
    with torch.enable_grad():
        masks = masks.detach().requires_grad_()
        upsampled = _upsample(masks, flow.shape[-2:])  # (B, K, HW)
    weights = upsampled.detach()
    flow, gradient = flow.flatten(2)[:, None], gradient.flatten(2)[:, None]  # (B, 1, 2, HW)
    by_theta = (gradient * weights[:, :, None]) @ rows.mT  # (B, K, 2, P)
    adjoint, _ = torch.linalg.solve_ex(normal, by_theta.double().mT)  # (B, K, P, 2)
    # As (2, B, K, P) they make one product with the basis, which is not repeated for each image.
    theta, adjoint = (x.movedim(-1, 0).contiguous().to(weights.dtype) for x in (theta, adjoint))
    through_fit, by_weights = torch.zeros_like(weights), torch.zeros_like(weights)
    for direction in range(2):
        models = theta[direction] @ rows  # (B, K, HW)
        by_weights.addcmul_(models, gradient[:, :, direction])
        residuals = torch.sub(flow[:, :, direction], models, out=models)
        through_fit.addcmul_(residuals, adjoint[direction] @ rows)
    by_weights.addcmul_(through_fit, weights, value=2)
    by_flow = [((adjoint @ rows) * weights.square()).sum(2).transpose(0, 1)] if needs_flow else []
    return [*torch.autograd.grad(upsampled, masks, by_weights), *by_flow]
