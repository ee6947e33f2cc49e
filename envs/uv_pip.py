"""Run `uv pip` with the package indexes and certificates that pip is configured with.

python envs/uv_pip.py install PACKAGE

uv reads neither pip's files nor its variables. The Makefile runs this with the Python of an
environment that has only pip and uv.
"""

import os
import ssl
import subprocess
import sys
from ast import literal_eval
from collections.abc import Mapping
from pathlib import Path

SECTIONS = ("global", "install", ":env:")  # a later one overrides an earlier one
VARIABLES = {  # pip's setting: the variables that uv reads
    "index-url": ["UV_INDEX_URL"],
    "extra-index-url": ["UV_EXTRA_INDEX_URL"],
    "trusted-host": ["UV_INSECURE_HOST"],
    "client-cert": ["SSL_CLIENT_CERT"],
    "proxy": ["HTTP_PROXY", "HTTPS_PROXY"],
}
CERTIFICATE_VARIABLES = ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE")  # pip reads these too
TRUE = {"1", "y", "yes", "t", "true", "on"}


def pip_settings() -> dict[str, str]:
    """Ask pip for the settings that `pip install` would use."""
    listed = subprocess.check_output([sys.executable, "-m", "pip", "config", "list"], text=True)
    stated = dict(line.split("=", 1) for line in listed.splitlines())
    return {
        key.removeprefix(f"{section}."): literal_eval(value)
        for section in SECTIONS
        for key, value in stated.items()
        if key.startswith(f"{section}.")
    }


def bundle_certificates(files: list[str]) -> Path:
    """Join certificates with the system's. pip trusts both, and uv only one file."""
    paths = [Path(file).expanduser() for file in files]
    if system := ssl.get_default_verify_paths().cafile:
        paths.append(Path(system))
    members = [one for path in paths for one in (path.iterdir() if path.is_dir() else [path])]
    bundle = Path(sys.prefix, "certificates.pem")
    bundle.write_bytes(b"\n".join(one.read_bytes() for one in members if not one.is_dir()))
    return bundle


def uv_variables(settings: Mapping[str, str]) -> dict[str, str]:
    """Translate pip's settings."""
    # Like pip, uv then takes the best version of all indexes, and trusts the system's certificates.
    variables = {"UV_INDEX_STRATEGY": "unsafe-best-match", "UV_SYSTEM_CERTS": "1"}
    for setting in settings.keys() & VARIABLES:
        variables |= dict.fromkeys(VARIABLES[setting], " ".join(settings[setting].split()))
    if seconds := settings.get("timeout") or settings.get("default-timeout"):
        variables["UV_HTTP_TIMEOUT"] = f"{float(seconds):.0f}"
    if settings.get("keyring-provider") in ("import", "subprocess"):
        variables["UV_KEYRING_PROVIDER"] = "subprocess"
    if "no-cache-dir" in settings:
        variables["UV_NO_CACHE"] = "1"
    certificates = [settings.get("cert"), *map(os.environ.get, CERTIFICATE_VARIABLES)]
    if files := [*filter(None, certificates)]:
        variables["SSL_CERT_FILE"] = str(bundle_certificates(files))
    return variables


def install_flags(settings: Mapping[str, str]) -> list[str]:
    """Translate pip's folders of wheels. pip ignores a missing one, and uv would stop."""
    links = map(os.path.expanduser, settings.get("find-links", "").split())
    flags = [f"--find-links={link}" for link in links if "://" in link or os.path.exists(link)]
    if settings.get("no-index", "").lower() in TRUE:
        flags.append("--no-index")
    return flags


def main(subcommand: str, *arguments: str) -> None:
    """Replace this process by `uv pip`."""
    settings, uv = pip_settings(), Path(sys.prefix, "bin/uv")
    flags = install_flags(settings) if subcommand == "install" else []
    variables = os.environ | uv_variables(settings) | {"UV_PYTHON": sys.executable}
    os.execve(uv, [uv, "pip", subcommand, *flags, *arguments], variables)


if __name__ == "__main__":
    main(*sys.argv[1:])
