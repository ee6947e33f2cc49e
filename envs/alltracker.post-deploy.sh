#!/usr/bin/env bash
# Snakemake runs this in the new environment. The Snakefile sets LRTL_PYTHON.
set -euo pipefail
"$LRTL_PYTHON" -m lrtl.workflow.conda "$CONDA_PREFIX" --torchvision
code="$CONDA_PREFIX/share/alltracker"
git clone https://github.com/aharley/alltracker "$code"
git -C "$code" checkout c1ed462b7cfe9b4c6d07d8880ae5ed103b0848e0
echo "$code" > "$(python -c 'import sysconfig; print(sysconfig.get_path("purelib"))')/alltracker.pth"
