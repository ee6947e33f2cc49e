"""Give torch, in a CPU or a CUDA build, two simulated CUDA devices that compute real values.

    python -m tests.simulated_cuda snakemake --cores 1 results/davis_table.csv
    python -m tests.simulated_cuda python -m bench.device --short

The command and all its Python subprocesses see the devices, and a mock of `nvidia-smi`. This needs
Linux, and g++ for a small library that is compiled once, into ~/.cache/lrtl-simulated-cuda.

Tensors have torch's real CUDA dispatch key, but their memory is the host's. So torch itself applies
CUDA's autocast lists, refuses `.numpy()`, runs backward passes in its device threads, and chooses
the `foreach` optimisers. Each kernel checks CUDA's rules (`rules.py`), and then calls the CPU's
kernel (`kernels.py`). A process that was forked after CUDA had started cannot use a device.

`cuda:1` has more free memory than `cuda:0`, which exposes code that assumes the first device.
Attention is not fused, so it takes more memory than on a GPU. docs/cluster.md lists what the
simulation cannot show.

Environment variables:
    SIMULATED_CUDA_FREE_MIB: each card's free memory, by default 20000,24000. A card with 0 fails.
    SIMULATED_CUDA_LOG: a file, to which each process appends the kernels that it uses.
    SIMULATED_CUDA_WAVES: a folder; see `waves.py`.
"""
