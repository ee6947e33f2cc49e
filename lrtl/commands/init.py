"""`lrtl init`: a project folder whose Snakefile includes the rules of the installed lrtl."""

import shlex
import shutil
from pathlib import Path

from lrtl.files.whole import check_free, new_path
from lrtl.settings.layers import CONFIG, ROOT

PROFILES = ("slurm", "profiles")
SNAKEFILE = """\
# This includes the rules of the installed lrtl, so an upgrade reaches this project too.
# Your settings are in config.yaml. Add rules of your own at the end of this file.
from lrtl.workflow import SNAKEFILE


include: SNAKEFILE
"""
GITIGNORE = """\
/results/
/resources/
/logs/
/benchmarks/
/.snakemake/
__pycache__/
"""


def init(folder: Path) -> None:
    """Create a project folder with a Snakefile, a config.yaml, a .gitignore and the Slurm profile.

    Args:
        folder: the folder to create.
    """
    check_free(folder, "choose another path")
    with new_path(folder) as project:
        project.mkdir()
        (project / "Snakefile").write_text(SNAKEFILE)
        (project / ".gitignore").write_text(GITIGNORE)
        shutil.copyfile(ROOT / CONFIG, project / CONFIG)
        for name in PROFILES:
            shutil.copytree(ROOT / name, project / name)
    print(f"Created {folder}. Its settings are in {folder / CONFIG}, over the defaults in")
    print(f"{ROOT / 'workflow/defaults.yaml'}. To train on your videos, state there:\n")
    print("  preset: laptop\n  datasets: {mine: {folder: /data/my-videos}}\n")
    print("Then train a network for more footage of the same scenes, and apply it to all videos.")
    print("Add -n to a command to estimate its time without running it.\n")
    print(f"  cd {shlex.quote(str(folder))}")
    print("  snakemake --cores 2 mine_network\n  snakemake --cores 2 mine_predicted\n")
    print("The network starts from weights that were trained on DAVIS, which may be unfit for")
    print("commercial use; `pretrained_lrtl: false` leaves them out. For masks of a few clips, or")
    print("with a moving camera, use lrtl segment --refine instead.")
