"""Write the fixtures of this folder with the releases: `python -m tests.compat.make_fixtures`.

Each archive is a working folder after a tiny run on a synthetic sequence, with the release's own
config.yaml and Snakemake's metadata. `extra/` holds an unfinished flow store, a checkpoint, and the
command of every job. The first release also needs the package scenedetect.
"""

import json
import os
import shlex
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import yaml

RELEASES = {1: "199347e", 2: "4562a2a"}
HERE = Path(__file__).parent
TARGETS = (
    "results/demo_table.csv",
    "results/landscape/demo/comet.csv",
    "results/objects/demo/lrtl/seed0/comet",
)
SMALL = {
    "flow": {"size": [48, 80]},
    "tracks": {"size": [48, 80], "stride": 4},
    "network": {"width": 2, "input_size": [32, 48]},
    "training": {
        "steps": 60,
        "checkpoint_every": 58,
        "learning_rate": 0.02,
        "warmup_steps": 2,
        "precision": "float32",
    },
    "merge": {"affinity": "motion"},
}
KEEP_CHECKPOINT = """
import sys, pathlib, lrtl.__main__
unlink = pathlib.Path.unlink
pathlib.Path.unlink = lambda path, **k: path.suffix == ".checkpoint" or unlink(path, **k)
sys.exit(lrtl.__main__.main())
"""


def make(version, commit, folder):
    source = subprocess.check_output(["git", "archive", commit], cwd=HERE.parents[1])
    subprocess.run(["tar", "-x", "-C", folder], input=source, check=True)
    demo = folder / "lrtl/datasets/demo.py"
    demo.write_text(demo.read_text().replace("= 48", "= 14"))  # frames
    config = yaml.safe_load((folder / "config.yaml").read_text())
    own = config["datasets"]["demo"]
    config["datasets"]["demo"] = own | {key: own.get(key, {}) | SMALL[key] for key in SMALL}
    config |= {"preset": "cpu", "sequences": "comet"}
    config["tables"]["demo"] = ["lrtl"]
    (folder / "config.yaml").write_text(yaml.safe_dump(config, sort_keys=False))
    paths = {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
    paths["PYTHONPATH"] = f"{folder}:{os.environ.get('PYTHONPATH', '')}"

    def run(*words):
        subprocess.run([sys.executable, *words], cwd=folder, env=os.environ | paths, check=True)

    run("-m", "snakemake", "--cores", "1", *TARGETS)
    records = [json.loads(p.read_text()) for p in (folder / ".snakemake/metadata").iterdir()]
    commands = {
        record["rule"]: shlex.split(record["shellcmd"].replace("\\\n", "").partition("2>&1")[0])[1:]
        for record in records
    }
    (folder / "extra").mkdir()
    (folder / "extra/commands.json").write_text(json.dumps(commands, indent=1, sort_keys=True))
    run("-m", "lrtl", *with_out(commands["flow"], "extra/flow.zarr"), "--part", "1/2")
    run("-c", KEEP_CHECKPOINT, *with_out(commands["train"], "extra/run"))
    shutil.rmtree(folder / "extra/run")
    kept = ["config.yaml", "results", "extra", ".snakemake/metadata"]
    kept += ["Snakefile", "workflow", "envs", "profiles"] if version == 2 else []  # `lrtl init`
    with tarfile.open(HERE / f"format{version}.tar.xz", "w:xz") as archive:
        for name in kept:
            archive.add(folder / name, name)


def with_out(words, out):
    """The same arguments with another --out."""
    place = words.index("--out") + 1
    return [*words[:place], out, *words[place + 1 :]]


if __name__ == "__main__":
    for version, commit in RELEASES.items():
        with tempfile.TemporaryDirectory() as temporary:
            make(version, commit, Path(temporary))
