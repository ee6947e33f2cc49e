#!/usr/bin/env bash
# Snakemake runs this in the new environment. The Snakefile sets LRTL_PYTHON.
set -euo pipefail
"$LRTL_PYTHON" -m lrtl.workflow.conda "$CONDA_PREFIX"
