"""The table of figures, written row by row."""

import csv
from collections.abc import Sequence
from pathlib import Path

COLUMNS = ["part", "name", "value", "unit", "bound", "reference", "device"]


class Rows:
    """A CSV file that a second call on the same device goes on with."""

    def __init__(self, path: Path, device: str) -> None:
        self.path, self.device = path, device
        path.parent.mkdir(parents=True, exist_ok=True)
        self.rows = []
        if path.exists():
            with path.open(newline="") as file:
                self.rows = list(csv.DictReader(file))

    def finished(self, part: str) -> bool:
        """Whether all of a part is there."""
        return any(row["name"] == "finished" for row in self._of(part))

    def passed(self, part: str) -> bool:
        """Whether a part is finished, and all its rows are within their bounds."""
        return self.finished(part) and not any(map(_is_above, self._of(part)))

    def begin(self, part: str) -> None:
        """Take off what an earlier call left of a part."""
        earlier = self._of(part)
        self.rows = [row for row in self.rows if row not in earlier]
        self._save()

    def write(self, part, name, value, unit, reference="", bound=None) -> None:
        """Add a row; `bound` is what the value is to stay below, if anything."""
        values = part, name, f"{value:.6g}", unit, "" if bound is None else bound, reference
        self.rows.append(dict(zip(COLUMNS, map(str, (*values, self.device)), strict=True)))
        self._save()
        print(f"{part}: {name} {value:.4g} {unit}", "" if bound is None else f"(bound {bound:g})")

    def summary(self, required: Sequence[str] = ()) -> int:
        """Judge this device's rows: 1 if one is above its bound or a required part unfinished."""
        own = [row for row in self.rows if row["device"] == self.device]
        above = [*filter(_is_above, own)]
        for row in above:
            print(f"ABOVE ITS BOUND: {row['name']} is {row['value']}, bound {row['bound']}")
        table = f"{len(own)} rows of {self.device} in {self.path}"
        if unfinished := [part for part in required if not self.finished(part)]:
            print(f"FAILED: {table}, with unfinished comparisons: {', '.join(unfinished)}")
        else:
            print(f"{'FAILED: ' if above else ''}{table}, {len(above)} above their bound")
        return int(bool(above or unfinished))

    def _of(self, part: str) -> list[dict]:
        return [row for row in self.rows if (row["part"], row["device"]) == (part, self.device)]

    def _save(self) -> None:
        with self.path.open("w", newline="") as file:
            writer = csv.DictWriter(file, COLUMNS)
            writer.writeheader()
            writer.writerows(self.rows)


def _is_above(row: dict[str, str]) -> bool:
    return bool(row["bound"]) and not float(row["value"]) <= float(row["bound"])
