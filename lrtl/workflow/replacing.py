"""Announce the flow, tracks and trained networks that a call replaces, and keep the old ones."""

import os
import shutil
from collections import defaultdict
from collections.abc import Mapping
from pathlib import Path

RESULTS = Path("results")
REPLACED = RESULTS / "replaced"
LISTED = 5  # paths per reason


def replacement_notice(reasons: Mapping[Path, str], dry_run: bool) -> str:
    """Say which finished outputs a call replaces, why, and how to keep them."""
    groups = defaultdict(list)
    for path, reason in sorted(reasons.items()):
        groups[reason, path.parts[1]].append(path)
    verb = "would replace" if dry_run else "replaces"
    lines = [f"This call {verb} finished flow, tracks or trained networks:"]
    for (reason, _), paths in groups.items():
        lines.append(f"- Because {reason}:")
        lines += [f"    {path}" for path in paths[:LISTED]]
        lines += [f"    and {len(paths) - LISTED} more"] if len(paths) > LISTED else []
    lines += [
        "  To keep them, restore the earlier settings. `snakemake --rerun-triggers mtime` uses",
        "  them as they are. If you go on, the old ones stay in this folder until you delete it:",
        f"    {REPLACED.absolute()}",
    ]
    return "\n".join(lines)


def keep_copy(output: Path) -> None:
    """Keep a store or a run under `REPLACED`, in place of an earlier copy.

    The files are hard links where the file system has them, so this takes no time and no space.
    """
    copy = REPLACED / output.relative_to(RESULTS)
    partial = copy.with_name(f"{copy.name}.partial")
    shutil.rmtree(partial, ignore_errors=True)
    shutil.copytree(output, partial, copy_function=_link_or_copy)
    shutil.rmtree(copy, ignore_errors=True)
    partial.rename(copy)


def _link_or_copy(source: str, target: str) -> None:
    try:
        os.link(source, target)
    except OSError:
        shutil.copy2(source, target)
