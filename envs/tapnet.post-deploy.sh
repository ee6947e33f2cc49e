#!/usr/bin/env bash
# Snakemake runs this in the new environment. The Snakefile sets LRTL_PYTHON.
set -euo pipefail
"$LRTL_PYTHON" -m lrtl.workflow.conda "$CONDA_PREFIX"
pip install --no-deps \
    git+https://github.com/google-deepmind/tapnet@c2cbab81cc06092b5f05bfe2da7bfec54e2079c9
