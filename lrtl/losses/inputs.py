"""Refuse inputs whose shapes fit a loss, but whose values would make it meaningless.

Reading a value makes a GPU wait. So tensors on a GPU are checked only in some calls.
"""

from collections import Counter
from collections.abc import Iterator
from contextlib import suppress

import torch
from torch import Tensor

from lrtl.losses.shapes import check_shapes

GPU_INTERVAL = 100  # calls from one check to the next, starting with the first
SAMPLED_POINTS = 512
MAX_NEGATIVE = 0.05  # fraction of the masks' mass; bicubic resizing leaves less
FAR = 4.0  # a coordinate that lies one and a half frames beyond the edge
MAX_FAR_RATIO = 10  # far points for each one inside the frame
MIN_CORRELATION = 0.999  # of the points with their tracks, in the frame that they share

_calls = Counter[tuple]()


def check_inputs(**tensors: tuple[Tensor, str]) -> None:
    """Apply `check_shapes`, and check the values of `masks`, `later` and their points.

    Raises:
        ValueError: with the tensor's name and the remedy.
    """
    check_shapes(**tensors)
    masks, problem = tensors["masks"][0], None
    if torch.compiler.is_compiling() or masks.is_meta:
        return
    kind = (*tensors, masks.device, masks.shape[1])
    if masks.is_cpu or not (_calls[kind] % GPU_INTERVAL or _is_capturing(masks)):
        with suppress(RuntimeError):  # traced or vectorised tensors have no values to read
            problem = next(_problems({k: v.detach() for k, (v, _) in tensors.items()}), None)
    if problem:
        raise ValueError(problem)
    _calls[kind] += 1


def _is_capturing(tensor: Tensor) -> bool:
    return bool(tensor.is_cuda and torch.version.cuda and torch.cuda.is_current_stream_capturing())


def _problems(given: dict[str, Tensor]) -> Iterator[str]:
    for name in sorted(given.keys() & {"masks", "later"}, reverse=True):
        yield from _mask_problems(name, given[name].float())
    if "points" not in given:
        return
    some = ..., slice(None, None, 1 + given["points"].shape[-1] // SAMPLED_POINTS)
    counted = given["visible"][some].bool() if "visible" in given else True
    for name in sorted(given.keys() & {"points", "later_points"}, reverse=True):
        reach = given[name][some].abs().amax(1) * counted  # zeros may be padding
        if (reach > FAR).sum() > MAX_FAR_RATIO * ((reach > 0) & (reach <= 1)).sum():
            yield (
                f"{name} reach {reach.max():.0f}, like pixel coordinates; normalise them to -1..1 "
                f"with (2 * {name} + 1) / torch.tensor([[width], [height]]) - 1"
            )
    masks, points = given["masks"], given["points"][some]
    if "tracks" in given and _are_swapped(masks, points, given["tracks"][some]):
        yield "points are (y, x), while tracks are (x, y); swap their axes with points.flip(1)"


def _mask_problems(name: str, masks: Tensor) -> Iterator[str]:
    low, high = masks.amin(), masks.amax()
    is_negative = low < 0 and -masks.clamp(max=0).sum() > MAX_NEGATIVE * masks.abs().sum()
    if low > 1 or (is_negative and not _sums_to_one(masks, 1)):
        yield (
            f"{name} range from {low:.3g} to {high:.3g}, like logits; pass probabilities from 0 to "
            "1, such as logits.softmax(1)"
        )
    if _sums_to_one(masks[:1], 3) and not _sums_to_one(masks[:1], 1) and low < high:
        yield (
            f"{name} sum to one along their last axis, expected (B, K, H, W); use "
            f"logits.softmax(1), or {name}.permute(0, 3, 1, 2) if K is last"
        )


def _sums_to_one(masks: Tensor, axis: int) -> bool:
    return bool((masks.sum(axis) - 1).abs().amax() < 0.02)


def _are_swapped(masks: Tensor, points: Tensor, tracks: Tensor) -> bool:
    """Tell whether points and tracks differ in their order of x and y, and the points are wrong.

    Tracks in the order (y, x) give the same loss. The longer side of the masks tells them apart.
    One frame must match almost exactly, because displacements can also correlate with an axis.
    """
    steps = torch.cat([points[:1].flip(1).float(), tracks[0].float()]).cpu()  # (1 + T, 2, N)
    steps = steps - steps.mean(2, keepdim=True)
    matches = torch.cosine_similarity(steps[:1], steps[1:], 2).amin(1)
    if steps.shape[2] < 16 or not matches.max() > MIN_CORRELATION:
        return False
    both = torch.cat([steps[0].flip(0), steps[1 + matches.argmax()]])
    first, second, of_second, of_first = both.std(1).tolist()
    height, width = masks.shape[2:]
    is_line = torch.corrcoef(both[:2])[0, 1] > 0.5  # x and y cannot be told apart along a diagonal
    return not is_line and (of_first / first - of_second / second) * (width - height) < 0
