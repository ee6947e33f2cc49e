# Other versions than those pinned in envs/constraints.txt, and the whole workflow on real data.
name: weekly
on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:

env:
  PIP_EXTRA_INDEX_URL: https://download.pytorch.org/whl/cpu

jobs:
  versions:
    name: ${{ matrix.name }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          - {name: newest allowed, python: "3.x", change: ""}
          - {name: oldest torch, python: "3.11", change: "torch==2.10.*"}
          # A pass shows that a cap in pyproject.toml can be raised.
          - {name: beyond the caps, python: "3.x", change: "av cyclopts huggingface-hub snakemake transformers zarr"}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: {python-version: "${{ matrix.python }}"}
      - run: pip install --editable '.[dev,crf,rerun]'
      - if: matrix.change != ''
        run: pip install --upgrade ${{ matrix.change }}
      - run: pip freeze
      - run: pytest --numprocesses auto --dist loadfile --max-worker-restart 0 -m "not faults and not slurm"

  real-data:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    env:
      LRTL_LONG: "1"
      LRTL_LONG_SEQUENCES: dog,goat,surf
      LRTL_MIRROR: ${{ github.workspace }}/mirror
      LRTL_MIRROR_TRAIN: ${{ github.workspace }}/mirror
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: {python-version: "3.11"}
      - run: make .venv/installed
      - run: |
          for name in DAVIS-data.zip raft-small.pth; do
            .venv/bin/lrtl fetch --name "$name" --out "mirror/$name"
          done
      - run: .venv/bin/pytest -m real_data
