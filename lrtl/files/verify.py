"""Checking a folder of products against the checksums they were written with."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

from tqdm import tqdm

from lrtl.files.whole import RECORD, STAMP, SUMS, WARNINGS, check_record, sum_of

UNFINISHED = (".partial", ".whole", ".checkpoint")


class Finding(NamedTuple):
    """The state of one file."""

    path: Path
    fault: str | None  # "damaged", "missing", "unrecorded", or None if it is intact
    remedy: str = ""


def verify(results: Path, checked: Mapping[Path, Iterable[Finding]] = {}) -> Counter:
    """Print every damaged, missing and unrecorded file of a folder, and their numbers.

    `checked` has the findings of products that their owner checks, in place of the usual ones.
    What is still being made, partial stores and checkpoints, is left out, and what is hidden.

    Returns:
        The number of files by what is wrong with them; None stands for nothing.

    Raises:
        ValueError: there is no such folder.
    """
    if not results.is_dir():
        raise ValueError(f"{results} is not a folder")
    counts: Counter = Counter()
    bar = tqdm([*dict.fromkeys([*products(results), *checked])], "verify", unit="product")
    for product in bar:
        for path, fault, remedy in checked[product] if product in checked else _findings(product):
            counts[fault] += 1
            if fault:
                bar.write(f"{fault}: {path}; {remedy}")
    faults = ", ".join(f"{counts[fault]} {fault}" for fault in ("damaged", "missing", "unrecorded"))
    print(f"{results}: {counts.total()} files, {faults}")
    return counts


def _findings(product: Path) -> Iterator[Finding]:
    for path, fault in faults_of(product):
        remedy = f"delete {product} and make it again, unless you changed it"
        is_unrecorded = path == product and fault == "unrecorded"
        yield Finding(path, fault, "it has no checksum" if is_unrecorded else remedy)


def products(folder: Path, editable: bool = False) -> Iterator[Path]:
    """List folders with checksums and single files below a folder, missing files included.

    In the `editable` output of `lrtl segment`, pictures and records have no checksum on purpose.
    """
    editable = (
        editable or any(folder.glob("pipeline/*/.lrtl")) or any(folder.glob("pipeline/shots.*"))
    )
    if (folder / SUMS).exists():
        yield folder
        return
    for path in sorted(folder.iterdir()):
        if path.name.endswith(UNFINISHED) or path.name.startswith("."):  # as Snakemake's own
            continue
        if (folder.name, path.name) == ("results", "replaced"):  # damaged outputs are kept there
            continue
        if path.is_dir():
            yield from products(path, editable and path.name != "results")
        elif path.suffix != ".sha256":
            if not editable or sum_of(path).exists():
                yield path
        elif not path.with_suffix("").exists():
            yield path.with_suffix("")


def faults_of(product: Path) -> Iterator[tuple[Path, str | None]]:
    """Check the files of a product: path and "damaged", "missing", "unrecorded" or None."""
    if product.is_dir():
        record = product / SUMS
        files = {path for path in product.rglob("*") if path.is_file()}
        files -= {product / STAMP, product / RECORD, product / WARNINGS}
    else:
        record, files = sum_of(product), {product}
    found = dict(check_record(record)) if record.exists() else {}
    if len(found) > 1:  # the first release listed the record in itself
        found.pop(record, None)
    yield from found.items()
    if record not in found:  # it could be read
        for path in sorted(files - found.keys() - {record}):
            yield path, "unrecorded"
