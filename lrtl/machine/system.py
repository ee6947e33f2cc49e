"""Refuse work that needs Linux on other operating systems."""

import platform


def require_linux(feature: str) -> None:
    """Check that this is Linux. Training and the workflow use bash, `fork` and POSIX signals.

    Args:
        feature: what the user asked for, such as `--quality fast`.

    Raises:
        ValueError: this is another system.
    """
    system = platform.system()
    if system != "Linux":
        name = "macOS" if system == "Darwin" else system
        remedy = "WSL" if system == "Windows" else "a Linux container"
        raise ValueError(
            f"{feature} needs Linux, and this is {name}; run it in {remedy}. "
            "The qualities that do not train, such as the default, work here."
        )
