"""The errors of stored results that cannot be used."""

from pathlib import Path

from lrtl.clips.clip_masks import SUMMARY, collection_around


class DamageError(ValueError):
    """A file of an output folder is missing, or is not as it was written."""

    def __init__(self, out: Path, path: Path) -> None:
        self.path, self.fault = path, "damaged" if path.exists() else "missing"
        self.remedy = remedy_in(out)
        super().__init__(f"{path} is {self.fault}; {self.remedy}")


class UnfinishedError(ValueError):
    """An earlier release was killed while it wrote a shot."""


def remedy_in(out: Path) -> str:
    """Say how to mend a file of an output folder."""
    again = "repeat the command that wrote it"
    if collection_around(out):
        again = f"delete {out / SUMMARY} and run snakemake again"
    return f"restore it, or {again}, which mends it and keeps all repairs"
