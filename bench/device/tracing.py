"""Peak memory and FLOPs of GPU code, traced on `meta` tensors, which have shapes but no values.

The peak is the sum of live tensors. It leaves out CUDA's context, the workspaces of cuDNN and
cuBLAS, and the allocator's fragmentation. FLOPs count matrix products, convolutions and attention.
An operation that is no view counts as one launch, which moves its inputs and outputs once.
"""

import weakref
from contextlib import ExitStack, contextmanager, nullcontext
from unittest.mock import patch

import torch
import torch.nn.functional as F
from torch import Tensor
from torch.fx.experimental import _config as meta_config
from torch.overrides import TorchFunctionMode
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves, tree_map_only
from torch.utils.flop_counter import flop_registry

META, GIB = torch.device("meta"), 2**30
# The operations of these networks that CUDA's autocast runs in half precision, and in float32.
IN_HALF = {
    *("linear", "conv2d", "conv_transpose2d", "matmul", "__matmul__", "bmm", "baddbmm", "einsum"),
    *("scaled_dot_product_attention", "multi_head_attention_forward"),
}
IN_FLOAT = {"layer_norm", "group_norm", "softmax", "log_softmax", "sum", "exp", "grid_sample"}
FLOPS = flop_registry | {torch.ops.aten._addmm_activation: flop_registry[torch.ops.aten.addmm]}
WITHOUT_KERNEL = {"empty", "empty_like", "empty_strided", "new_empty", "_unsafe_view"}
SAMPLING = {"gather", "index", "grid_sampler_2d"}  # these read as many values as they write


class Trace(TorchDispatchMode):
    """Counts the work on meta tensors while it is active, and the `peak` of their bytes."""

    def __init__(self):
        super().__init__()
        self.live, self.bytes, self.peak, self.flops = set(), 0, 0, 0
        self.moved, self.launches, self.copies = 0, 0, 0  # bytes, kernels, and copies from the host

    def __torch_dispatch__(self, function, types, arguments=(), options=None):
        options = options or {}
        count = FLOPS.get(function.overloadpacket)
        if count is None:
            with self:  # under inference_mode composite operations arrive whole
                out = function.decompose(*arguments, **options)
            if out is not NotImplemented:
                return out
        out = function(*arguments, **options)
        made = [each for each in tree_leaves(out) if isinstance(each, Tensor) and each.is_meta]
        if count and made:
            self.flops += count(*arguments, **options, out_val=out)
        if made:
            self._count_traffic(function, arguments, made)
        for tensor in made:
            self.hold(tensor)
        return out

    def _count_traffic(self, function, arguments, made):
        name = function.overloadpacket.__name__
        if function.is_view or name in WITHOUT_KERNEL:
            return
        read = [each for each in tree_leaves(arguments) if isinstance(each, Tensor)]
        if name in ("_to_copy", "copy_") and not read[-1].is_meta:
            self.copies += 1
        if name in SAMPLING:
            read = [*read[1:], made[0]]
        elif name == "copy_":
            read = read[1:]
        self.launches += 1
        self.moved += sum(each.numel() * each.element_size() for each in (*read, *made))

    def hold(self, *tensors):
        """Count tensors until their storage is freed."""
        for storage in (tensor.untyped_storage() for tensor in tensors):
            if id(storage) not in self.live:
                self.live.add(id(storage))
                self.bytes += storage.nbytes()
                weakref.finalize(storage, self._free, id(storage), storage.nbytes())
        self.peak = max(self.peak, self.bytes)

    def _free(self, key, size):
        self.live.remove(key)
        self.bytes -= size


class CudaAutocast(TorchFunctionMode):
    """CUDA's autocast rules on any device. Products accumulate in float32, as tensor cores do."""

    def __init__(self, precision):
        super().__init__()
        self.half, self.enabled = getattr(torch, precision), precision != "float32"

    def __torch_function__(self, function, types, arguments=(), options=None):
        name, inputs = getattr(function, "__name__", ""), (arguments, options or {})
        if self.enabled and name in IN_HALF:
            inputs = _cast(inputs, self.half)
            if not any(getattr(each, "is_meta", False) for each in tree_leaves(inputs)):
                arguments, options = _cast(inputs, torch.float32)  # a CPU's half precision is slow
                return _cast(function(*arguments, **options), self.half)
        elif self.enabled and name in IN_FLOAT:
            inputs = _cast(inputs, torch.float32)
        return function(*inputs[0], **inputs[1])


def _cast(values, dtype):
    return tree_map_only(Tensor, lambda x: x.to(dtype) if x.is_floating_point() else x, values)


@contextmanager
def cuda_autocast(_device, precision):
    """Replace `lrtl.machine.precision.autocast` where there is no GPU."""
    mode = CudaAutocast(precision)

    def nested(*_, enabled):
        return patch.object(mode, "enabled", enabled)

    with mode if mode.enabled else nullcontext(), patch.object(torch, "autocast", nested):
        yield


def _fused_attention(query, key, value, attn_mask=None, dropout_p=0.0, is_causal=False, **_):
    """Attend by CUDA's memory-efficient kernel, which stores no attention matrix."""
    kernel = torch.ops.aten._scaled_dot_product_efficient_attention
    return kernel(query, key, value, None, query.requires_grad)[0]


@contextmanager
def traced(*models):
    """Yield a `Trace` that includes the weights of models on the meta device.

    Values that the code asks for are made up: conditions hold, masks select everything, and copies
    to the host are zeros.
    """
    to_host, truth, attend = Tensor.cpu, Tensor.__bool__, F.scaled_dot_product_attention

    def cpu(tensor):
        return torch.zeros(tensor.shape, dtype=tensor.dtype) if tensor.is_meta else to_host(tensor)

    def attention(*arguments, **options):
        fused = arguments[0].is_meta and arguments[0].ndim == 4
        return (_fused_attention if fused else attend)(*arguments, **options)

    with ExitStack() as stack:
        stack.enter_context(meta_config.patch(meta_nonzero_assume_all_nonzero=True))
        stack.enter_context(patch.object(Tensor, "cpu", cpu))
        stack.enter_context(patch.object(Tensor, "__bool__", lambda x: x.is_meta or truth(x)))
        stack.enter_context(patch.object(F, "scaled_dot_product_attention", attention))
        trace = stack.enter_context(Trace())
        for model in models:
            trace.hold(*model.parameters(), *model.buffers())
        yield trace
