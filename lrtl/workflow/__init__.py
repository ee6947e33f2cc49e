"""The Python side of the Snakemake workflow: its config, what it reuses, its costs and checks."""

from lrtl.settings.layers import ROOT

SNAKEFILE = str(ROOT / "Snakefile")  # a project of `lrtl init` includes it
