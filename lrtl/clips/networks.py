"""The networks in an output folder that belong to its last training command."""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from lrtl.clips.records import Record, read_json, write_json
from lrtl.compat.outputs import FIRST_RUN
from lrtl.datasets.clips import EXCERPT_MARK, Shot
from lrtl.inference.runs import WEIGHTS
from lrtl.settings.layers import read_yaml

INDEX = "networks.json"  # in the folder of the work folders: a `Record` for each finished run
SETTINGS = "clips.yaml"  # in a work folder: the settings of the last call
OF_SHOT = ("content", "frames", "every", "size", "damaged", "fps")  # keys of a shot's record


def run_in(work: Path, experiment: str | None) -> Path:
    """Name the folder of the run that a quality trains in a work folder."""
    return work / f"results/runs/clips/{experiment}/seed0"


def find_networks(work: Path) -> list[Path]:
    """List the runs of the last training command; if it has left none, any that there are."""
    found = sorted(path.parent for path in work.glob(str(run_in(Path("*"), "*") / WEIGHTS)))
    latest = read_json(work / INDEX).get("runs", {})
    return [run for run in found if run.relative_to(work).as_posix() in latest] or found


class Networks:
    """The networks that a call has to leave behind. Like masks, they are outputs.

    Args:
        work: the folder of the work folders.
        experiment: of the call's quality.
        groups: the shots of each network, by the name of its work folder.
        wanted: the records of those shots.
    """

    def __init__(
        self,
        work: Path,
        experiment: str,
        groups: Mapping[str, list[Shot]],
        wanted: Mapping[Shot, Record],
    ) -> None:
        self.work, self.groups = work, groups
        self.runs = {name: run_in(Path(name), experiment).as_posix() for name in groups}
        self.wanted = {name: _of_network(wanted[shots[0]]) for name, shots in groups.items()}
        self.current = {*filter(self._is_current, groups)}

    def save(self, current: set[str]) -> None:
        """Note the runs of this call, and the groups whose run is current."""
        self.current = current
        runs = {
            run: self.wanted[name]._asdict() if name in self.current else None
            for name, run in self.runs.items()
        }
        write_json(self.work / INDEX, {"runs": runs})

    def _is_current(self, name: str) -> bool:
        # The first release had another name for the run.
        runs = self.work / self.runs[name], self.work / name / "results/runs" / FIRST_RUN
        if not any((run / WEIGHTS).exists() for run in runs):
            return False
        if (self.work / INDEX).exists():
            stored = read_json(self.work / INDEX).get("runs", {}).get(self.runs[name])
            return bool(stored) and not Record(**stored).difference(self.wanted[name])
        with suppress(OSError, ValueError):  # releases before 0.5.0 kept no index
            clips = read_yaml(self.work / name / SETTINGS).get("clips", ())
            return {c for c in clips if EXCERPT_MARK not in c} == {
                s.name for s in self.groups[name]
            }
        return False


def _of_network(shot: Record) -> Record:
    chosen = [key for key in shot.chosen if key not in OF_SHOT]
    return Record({key: shot.settings.get(key) for key in chosen}, chosen)
