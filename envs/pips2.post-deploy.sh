#!/usr/bin/env bash
# Snakemake runs this in the new environment. The Snakefile sets LRTL_PYTHON.
set -euo pipefail
"$LRTL_PYTHON" -m lrtl.workflow.conda "$CONDA_PREFIX"
code="$CONDA_PREFIX/share/pips2"
git clone https://github.com/aharley/pips2 "$code"
git -C "$code" checkout 8b5bd9ecb27274f76f75fcaeff0dbdf13de0b977
echo "$code" > "$(python -c 'import sysconfig; print(sysconfig.get_path("purelib"))')/pips2.pth"
