"""What every loss asks of the tensors that it is given."""

from itertools import permutations

from torch import Tensor


def check_shapes(**tensors: tuple[Tensor, str]) -> None:
    """Stop where tensors do not fit together.

    Args:
        tensors: each by its name, with its axes, as in `points=(points, "B 2 N")`: a letter is one
            size in all of them, a number that size.

    Raises:
        ValueError: with the tensor's name, its shape and the one expected.
    """
    sizes: dict[str, int] = {}
    for name, (tensor, form) in tensors.items():
        axes, shape = form.split(), tuple(tensor.shape)
        expected = [int(axis) if axis.isdigit() else sizes.get(axis) for axis in axes]
        fits = len(shape) == len(axes) and all(
            size in (None, found) for size, found in zip(expected, shape, strict=True)
        )
        if not fits:
            known = [str(size or axis) for axis, size in zip(axes, expected, strict=True)]
            said = f"({', '.join(axes)})" + f" = ({', '.join(known)})" * (known != axes)
            raise ValueError(f"{name} are {shape}, expected {said}{_remedy(name, shape, expected)}")
        sizes |= dict(zip(axes, shape, strict=True))


def _remedy(name: str, shape: tuple[int, ...], expected: list[int | None]) -> str:
    """Suggest the first order of axes in which a shape fits."""
    for order in permutations(range(len(shape))) if len(shape) == len(expected) else ():
        if all(size in (None, shape[axis]) for size, axis in zip(expected, order, strict=True)):
            return f"; if the axes are swapped, pass {name}.permute{order}"
    return ""
