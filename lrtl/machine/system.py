"""Tell the operating systems apart, where lrtl has to."""

import platform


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
