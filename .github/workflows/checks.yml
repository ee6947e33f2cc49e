name: checks
on:
  push:
    branches: [main]
  pull_request:

env:
  PIP_EXTRA_INDEX_URL: https://download.pytorch.org/whl/cpu

jobs:
  tests:
    uses: ./.github/workflows/tests.yml
    with:
      arguments: ${{ github.base_ref && format('changed origin/{0}', github.base_ref) || '' }}

  wheel:  # installed as people install it: without constraints, and used away from the checkout
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, macos-latest, windows-latest]
        python: ["3.14", "3.15"]
    defaults:
      run: {shell: bash}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with: {python-version: "${{ matrix.python }}"}
      - run: pip wheel --no-deps --wheel-dir dist . && pip install dist/lrtl-*.whl
      - run: python tests/portability/first_use.py ${{ runner.os != 'Windows' && '--demo' || '' }}
      - uses: actions/upload-artifact@v5
        if: matrix.python == '3.14' && runner.os == 'Linux'
        with: {name: wheel, path: dist}
