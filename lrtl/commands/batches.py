"""`lrtl.training_batches`: the batches of a project's training run, for a loop of one's own."""

import json
import logging
import shlex
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, get_origin, get_type_hints

from torch import Tensor
from torch.utils.data import Dataset, default_convert, get_worker_info

from lrtl.commands.plan import read_dry_run
from lrtl.settings.stages import SECTIONS
from lrtl.train.motions import held, open_motions
from lrtl.train.samples import Quads
from lrtl.workflow.jobs import Command

FILES = ("sequences", "flow", "tracks", "targets", "features", "positions")

logger = logging.getLogger(__name__)


def training_batches(
    dataset: str,
    experiment: str = "lrtl",
    *,
    seed: int = 0,
    project: str | Path = ".",
    **config: Any,
) -> Dataset[dict[str, Tensor]]:
    """Open the batches on which the workflow trains an experiment, with one item for each step.

    An item is a whole batch, so give a `DataLoader` the argument `batch_size=None`. Its B images
    form quads of the frames t, t + gap, t + offset and t + offset + gap. Images 0 and 2 of a quad
    are partners, and so are 1 and 3. Motion is in pixels of an 854 x 480 frame, with x before y.

    - `frames` (B, 3, h, w) uint8, and `keys` (B, 384, h / 8, w / 8) int8 on stored features
    - `flow` (B, 2, H, W)
    - `tracks` (B, T, 2, N), and `valid` (B, T - 1, N) for their visible steps
    - `points` and `later_points` (B, 2, N), the tracks in the image and its partner, from -1 to 1
    - `visible` (B, N), whether a track is visible in both
    - `tracked` (n,), the indices of the images with tracks, only if some have none

    An experiment without a loss of tracks gets only frames, keys and flow.

    Args:
        dataset: a dataset of the project, such as `davis`.
        experiment: the experiment whose settings and stores apply.
        seed: decides the samples, as it does in the workflow.
        project: a folder of `lrtl init`, or a checkout.
        **config: settings as for `snakemake --config`, such as `preset="laptop"`. A setting that
            the preset overrides gets a warning.

    Raises:
        ValueError: a store is missing or out of date. The message has the command that computes it.
    """
    folder = Path(project).resolve()
    if not (folder / "Snakefile").is_file():
        raise ValueError(f"{folder} has no Snakefile; pass a folder of `lrtl init` as project")
    target = f"results/runs/{dataset}/{experiment}/seed{seed}/weights.safetensors"
    stated = {key: json.loads(json.dumps(value, default=_plain)) for key, value in config.items()}
    words = [
        f"{k}={v if isinstance(v, str) else json.dumps(v)}"
        for k, v in stated.items()
        if v is not None
    ]
    settings = ["--config", *words] if words else []
    with TemporaryDirectory() as temporary:  # unlike `--config`, a file keeps the types of values
        (file := Path(temporary, "config.json")).write_text(json.dumps(stated), "utf-8")
        where = ["--snakefile", str(folder / "Snakefile"), "--directory", str(folder)]
        planned, notices = read_dry_run(
            [target, "--force", *where, "--configfile", str(file)], folder
        )
    for line in (line for notice in notices for line in notice.splitlines()):
        if line.lstrip("- ").startswith("Your setting"):
            logger.warning(line)
    jobs = {job.name: job for job in planned}
    if (job := jobs.pop(target)).step.learns_from != "motion":
        raise ValueError(f"{experiment} is not trained on motion; name another, such as lrtl")
    if jobs or not all((folder / path).exists() for path in job.inputs):
        call = shlex.join(["snakemake", "--cores=all", target, "--omit-from=train", *settings])
        raise ValueError(f"the stores of {dataset} are not current; in {folder}, run: {call}")
    return Batches(job.command, folder)


def _plain(value: Any) -> Any:
    """Convert a path, a set or a NumPy value for JSON."""
    if isinstance(value, Path):
        return str(value.absolute())
    return value.tolist() if hasattr(value, "tolist") else [*value]


class Batches(Dataset[dict[str, Tensor]]):
    """The batches of a command `lrtl train`, whose paths are relative to a folder."""

    def __init__(self, command: Command, folder: Path) -> None:
        self.command, self.folder = command, folder

    def __len__(self) -> int:
        return self.command.number("steps")

    def __getitem__(self, index: int) -> dict[str, Tensor]:
        step = range(len(self))[index]
        return default_convert(self._quads.batch(self.command.number("seed"), step))

    def __reduce__(self) -> tuple:
        """Have a spawned worker open the stores itself, because they cannot be pickled."""
        return Batches, (self.command, self.folder)

    @cached_property
    def _quads(self) -> Quads:
        flags = self.command.flags
        samples, network, losses = map(self._section, ("samples", "network", "losses"))
        if network.backbone_weights:
            network = replace(network, backbone_weights=self.folder / network.backbone_weights)
        files = {name: [self.folder / path for path in flags.get(name, [])] for name in FILES}
        motions = open_motions(samples, network, gaps=flags.get("gaps"), **files)
        samples = replace(samples, augment=False) if files["features"] else samples
        worker = get_worker_info()
        motions = held(motions, samples, len(self))
        return Quads(motions, samples, losses, worker.num_workers if worker else 0)

    def _section(self, name: str) -> Any:
        flags, types = self.command.flags, get_type_hints(SECTIONS[name])
        values: dict[str, Any] = {
            key: flags[key] if get_origin(types[key]) is tuple else flags[key][0]
            for key in types.keys() & flags.keys()
        }
        return SECTIONS[name](**values)
