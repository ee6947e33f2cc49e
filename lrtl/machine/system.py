"""Tell the operating systems apart, where lrtl has to."""

import ctypes
import os
import platform
import sys

M_TRIM_THRESHOLD, M_MMAP_THRESHOLD = -1, -3  # parameters of glibc's `mallopt`


def is_macos() -> bool:
    """Tell whether this is macOS."""
    return platform.system() == "Darwin"


def require_unix(feature: str) -> None:
    """Check that this is Linux or macOS. Training and the workflow use bash and POSIX signals.

    Args:
        feature: what the user asked for, such as `The workflow`.

    Raises:
        ValueError: this is another system.
    """
    system = platform.system()
    if system not in ("Linux", "Darwin"):
        remedy = "WSL" if system == "Windows" else "a Linux container"
        raise ValueError(
            f"{feature} needs Linux or macOS, and this is {system}; run it in {remedy}. "
            "`lrtl segment` works here."
        )


def reuse_memory() -> None:
    """Let glibc keep some freed memory, which spares page faults, unless the user has tuned it."""
    is_tuned = any(name.startswith(("GLIBC_TUNABLES", "MALLOC_")) for name in os.environ)
    if not is_tuned and platform.libc_ver()[0] == "glibc":
        ctypes.CDLL(None).mallopt(M_MMAP_THRESHOLD, 32 * 2**20)
        ctypes.CDLL(None).mallopt(M_TRIM_THRESHOLD, 128 * 2**20)


def release_memory() -> None:
    """Return freed memory to the system. Otherwise glibc's heap grows over a long recording."""
    if sys.platform == "linux" and (trim := getattr(ctypes.CDLL(None), "malloc_trim", None)):
        trim(0)
