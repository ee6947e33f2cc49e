# Other versions than those pinned in envs/constraints.txt, and all tests on the pinned ones.
name: weekly
on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:

env:
  PIP_EXTRA_INDEX_URL: https://download.pytorch.org/whl/cpu
  LRTL_REQUIRE_WEIGHTS: "1"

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
          - {name: oldest torch, python: "3.14", change: "torch==2.14.*"}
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

  all:
    uses: ./.github/workflows/tests.yml
    with: {arguments: all}
