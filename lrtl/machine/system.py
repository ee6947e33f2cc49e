"""Tell the operating systems apart, where lrtl has to."""

import ctypes
import platform
import sys


def is_macos() -> bool:
    """Tell whether this is macOS."""
    return platform.system() == "Darwin"


def require_unix(feature: str) -> None:
    """Check that this is Linux or macOS. Training and the workflow use bash and POSIX signals.

    Args:
        feature: what the user asked for, such as `--quality fast`.

    Raises:
        ValueError: this is another system.
    """
    system = platform.system()
    if system not in ("Linux", "Darwin"):
        remedy = "WSL" if system == "Windows" else "a Linux container"
        raise ValueError(
            f"{feature} needs Linux or macOS, and this is {system}; run it in {remedy}. "
            "The qualities that do not train, such as the default, work here."
        )


def release_memory() -> None:
    """Return freed memory to the system. Otherwise glibc's heap grows over a long recording."""
    if sys.platform == "linux" and (trim := getattr(ctypes.CDLL(None), "malloc_trim", None)):
        trim(0)
