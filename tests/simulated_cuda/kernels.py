"""CUDA kernels that check CUDA's rules, and then run the CPU's kernel on the same memory."""

import warnings
from collections.abc import Callable, Sequence
from functools import cache, partial
from typing import Any

import torch
from torch import Tensor, UntypedStorage
from torch._ops import OpOverload

from tests.simulated_cuda import log, rules

CPU = torch.device("cpu")
# These only change a tensor's metadata, so their CPU kernels suit any device.
METADATA = {
    *("as_strided", "view", "_reshape_alias", "unfold", "view_as_real", "view_as_complex"),
    "is_set_to",
}
# torch has one kernel for all devices here, which would call into CUDA's libraries.
ALSO_REPLACED = ("copy_", "convolution", "convolution_backward")
OTHER_PRODUCTS = {"convolution_backward", "_addmm_activation"}

relabel, attach = torch.ops.simulated.relabel.default, torch.ops.simulated.attach.default


class Kernels:
    """A CUDA kernel for each operation that has one for CPUs. They last as long as this object."""

    def __init__(self, current_device: Callable[[], int], generator: torch.Generator) -> None:
        self.current_device, self.generator = current_device, generator
        self.registered = torch.library.Library("aten", "IMPL")
        names = _with_kernel("CPU") | {*ALSO_REPLACED}
        with warnings.catch_warnings(action="ignore"):  # that a CUDA build's kernels are replaced
            for name in _with_kernel("CUDA") - names:
                self.registered.impl(name, partial(_run_generic, name), "CUDA")
            for name in names:
                self.registered.impl(name, partial(self._run, name), "CUDA")

    def _run(self, name: str, /, *arguments: Any, **options: Any) -> Any:
        (base, operation), current = _operation(name), self.current_device()
        if base in METADATA:
            return _run_generic(name, *arguments, **options)
        schema = operation._schema.arguments
        named = dict(zip((one.name for one in schema), arguments, strict=False)) | options
        written = {one.name for one in schema if one.alias_info and one.alias_info.is_write}
        tensors = [one for _, one in rules.tensors_of(named)]
        device = next((one.device for one in tensors if one.is_cuda), named.get("device"))
        device = torch.device("cuda", current) if device.index is None else device
        rules.check(operation, named, written, device)
        log.record(str(device), base, str(tensors[0].dtype) if tensors else "")
        if base == "set_" and "source" in named:
            return _set(named.pop("self"), **named)

        compute: Callable = operation
        is_unwrapped = isinstance(named.get("other"), int | float)  # it was a scalar tensor
        if is_unwrapped and not torch._C._should_allow_numbers_as_tensors(base):
            compute = operation.overloadpacket
        if base == "_linalg_svd":
            options.pop("driver", None)  # the CPU has no choice
        if base in rules.PRODUCTS | OTHER_PRODUCTS and not written:
            compute = partial(_accumulate_in_float, operation)
        if torch.Tag.nondeterministic_seeded in operation.tags:
            compute = partial(self._draw, operation)
        return _on_host(compute, arguments, options, device, bool(written))

    def _draw(self, operation: OpOverload, *arguments: Any, **options: Any) -> Any:
        """Draw random numbers from the devices' generator, and leave the CPU's as it is."""
        host = torch.default_generator
        before = host.get_state()
        host.set_state(self.generator.get_state())
        try:
            return operation(*arguments, **options)
        finally:
            self.generator.set_state(host.get_state())
            host.set_state(before)


def _with_kernel(backend: str) -> set[str]:
    """Name the operations that have a kernel of their own for a backend."""
    names = torch._C._dispatch_get_registrations_for_dispatch_key(backend)
    return {name.removeprefix("aten::") for name in names if name.startswith("aten::")}


def _run_generic(name: str, /, *arguments: Any, **options: Any) -> Any:
    """Run an operation whose kernel for CPUs suits any device."""
    keys = torch._C.DispatchKeySet(torch._C.DispatchKey.CPU)
    return _operation(name)[1].redispatch(keys, *arguments, **options)


@cache
def _operation(name: str) -> tuple[str, OpOverload]:
    base, _, overload = name.partition(".")
    return base, getattr(getattr(torch.ops.aten, base), overload or "default")


def _on_host(
    compute: Callable, arguments: tuple, options: dict, device: torch.device, is_in_place: bool
) -> Any:
    """Call a function on CPU aliases of its arguments, and label its results with a device."""
    originals: dict[int, tuple[Tensor, Tensor]] = {}
    to_host = partial(_to_host, originals=originals)
    results = compute(*to_host(arguments), **{key: to_host(one) for key, one in options.items()})
    return _to_device(results, device, originals if is_in_place else {})


def _to_host(value: Any, originals: dict[int, tuple[Tensor, Tensor]]) -> Any:
    if isinstance(value, list | tuple):
        return [_to_host(one, originals) for one in value]
    if isinstance(value, torch.device):
        return CPU
    if not isinstance(value, Tensor):
        return value
    alias = relabel(value, CPU) if value.is_cuda else value
    originals[id(alias)] = alias, value
    return alias


def _to_device(
    value: Any, device: torch.device, originals: dict[int, tuple[Tensor, Tensor]]
) -> Any:
    if isinstance(value, list | tuple):
        return type(value)(_to_device(one, device, originals) for one in value)
    if not isinstance(value, Tensor):
        return value
    if id(value) not in originals:
        return relabel(value, device)
    _, original = originals[id(value)]
    before, after = ((one.shape, one.stride(), one.data_ptr()) for one in (original, value))
    return original if before == after else _set(original, relabel(value, device))  # resized


def _set(
    tensor: Tensor,
    source: Tensor | UntypedStorage,
    storage_offset: int = 0,
    size: Sequence[int] | None = None,
    stride: Sequence[int] = (),
) -> Tensor:
    """Let a tensor share the memory of a storage or of another tensor."""
    if isinstance(source, Tensor):
        layout = source.storage_offset(), source.shape, source.stride()
        attach(tensor, source.untyped_storage(), *layout)
        return tensor
    size = [source.nbytes() // tensor.itemsize] if size is None else size
    attach(
        tensor, source, storage_offset, size, stride or torch.empty(size, device="meta").stride()
    )
    return tensor


def _accumulate_in_float(operation: OpOverload, *arguments: Any, **options: Any) -> Any:
    """Multiply half precision as tensor cores do. A CPU is slow at it."""
    types = {one.dtype for one in arguments if isinstance(one, Tensor)}
    if types not in ({torch.bfloat16}, {torch.float16}):
        return operation(*arguments, **options)
    wide = [one.float() if isinstance(one, Tensor) else one for one in arguments]
    out, (half,) = operation(*wide, **options), types
    if isinstance(out, tuple):
        return tuple(one if one is None else one.to(half) for one in out)
    return out.to(half)
