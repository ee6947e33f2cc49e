"""`lrtl init`: a project folder whose Snakefile includes the rules of the installed lrtl."""

import shlex
import shutil
from pathlib import Path

from lrtl.files.whole import whole_folder
from lrtl.settings.layers import CONFIG, ROOT

PROFILES = ("slurm", "profiles")
SNAKEFILE = """\
# This includes the rules of the installed lrtl, so an upgrade reaches this project too.
# Your settings are in config.yaml. Add rules of your own at the end of this file.
from lrtl.workflow import SNAKEFILE


include: SNAKEFILE
"""


def init(folder: Path) -> None:
    """Create a project folder with a Snakefile, a config.yaml and the Slurm profile.

    Args:
        folder: the folder to create.
    """
    if folder.exists():
        raise ValueError(f"{folder} already exists; remove it, or choose another path")
    with whole_folder(folder, record=False) as project:
        (project / "Snakefile").write_text(SNAKEFILE)
        shutil.copy(ROOT / CONFIG, project)
        for name in PROFILES:
            shutil.copytree(ROOT / name, project / name)
    print(f"Created {folder}. Its settings are in {folder / CONFIG}, over the defaults in")
    print(f"{ROOT / 'workflow/defaults.yaml'}. To run the demo:\n")
    print(f"  cd {shlex.quote(str(folder))} && snakemake --cores 2 demo --config preset=cpu")
