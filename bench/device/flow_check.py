"""A job's check of float16, with RAFT-small's pretrained weights on DAVIS's training videos.

    python -m bench.device.flow_check DAVIS-data.zip raft-small.pth

Without a GPU, products of float16 are summed in float32 and then rounded, as tensor cores do.
"""

import sys
from contextlib import nullcontext
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import torch
from torch.utils._python_dispatch import TorchDispatchMode

from bench.device.paper import settings
from lrtl.datasets import davis
from lrtl.datasets.layout import Sequence
from lrtl.machine.compute import Compute
from lrtl.motion.flow import compare_precisions

TRAINING = [name for name in davis.SEQUENCES if name not in davis.SCORED]
PRODUCTS = "aten::conv2d", "aten::convolution", "aten::matmul", "aten::bmm"


class TensorCores(TorchDispatchMode):
    """Compute products of float16 by the kernels of float32, which a CPU runs much faster."""

    def __torch_dispatch__(self, operation: Any, _: Any, args: Any = (), kwargs: Any = None) -> Any:
        if operation.name() not in PRODUCTS or args[0].dtype != torch.float16:
            return operation(*args, **kwargs or {})
        widened = (one.float() if torch.is_tensor(one) else one for one in args)
        return operation(*widened, **kwargs or {}).half()


def main(archive: str, weights: str) -> None:
    config = settings("flow", estimator="raft_small", weights=Path(weights))
    compute, passed = Compute.start("float32"), 0
    for name in TRAINING:
        with TemporaryDirectory() as folder, nullcontext() if compute.is_gpu else TensorCores():
            davis.prepare(name, Path(archive), Path(folder, name))
            video = Sequence.open(Path(folder, name))
            found = compare_precisions(video, video, config, config.size, compute)
        passed += found.agrees
        print(f"{name}: {found.describe()}", flush=True)
    print(f"Float16 passes on {passed} of {len(TRAINING)} videos, on {compute.device}.")


if __name__ == "__main__":
    main(*sys.argv[1:])
