name: checks
on:
  push:
    branches: [main]
  pull_request:

jobs:
  lint-and-test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: {python-version: "3.11"}
      - run: make lint
      # The miniature of the default preset, and the comparisons with its authors' code, need CoTracker.
      - run: .venv/bin/pip install "$(grep -o 'git+.*' envs/cotracker.yaml)"
      - run: make test
      - run: make test-long

  wheel:  # installed as people install it, away from the checkout
    runs-on: ubuntu-latest
    strategy:
      matrix:
        python: ["3.11", "3.12", "3.13", "3.14"]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: {python-version: "${{ matrix.python }}"}
      - run: pip install torch --index-url https://download.pytorch.org/whl/cpu
      - run: pip wheel --no-deps --wheel-dir dist . && pip install dist/lrtl-*.whl
      - run: lrtl segment "$GITHUB_WORKSPACE/lrtl/datasets/data/box.mp4" -o out --frames 0:24
        working-directory: /tmp
      - uses: actions/upload-artifact@v5
        if: matrix.python == '3.11'
        with: {name: wheel, path: dist}
