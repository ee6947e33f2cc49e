# .ci/run with real data and CoTracker. checks.yml and weekly.yml call it.
name: tests
on:
  workflow_call:
    inputs:
      arguments: {type: string, description: The arguments of .ci/run}

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    env:
      ARGUMENTS: ${{ inputs.arguments }}
      CI_MINUTES: ${{ inputs.arguments == 'all' && 160 || 85 }}
      LRTL_LONG: ${{ inputs.arguments == 'all' && '1' || '' }}
      LRTL_LONG_SEQUENCES: dog,goat,surf
      LRTL_MIRROR: ${{ github.workspace }}/resources/mirror
      LRTL_MIRROR_TRAIN: ${{ github.workspace }}/resources/mirror
      PIP_EXTRA_INDEX_URL: https://download.pytorch.org/whl/cpu
    steps:
      - uses: actions/checkout@v6
        with: {fetch-depth: 0}  # `changed` needs the history
      - uses: actions/setup-python@v6
        with: {python-version: "3.15"}  # for the demo; the next one becomes the default
      - uses: actions/setup-python@v6
        with: {python-version-file: .python-version}
      - uses: actions/setup-node@v6  # for Biome
        with: {node-version-file: .node-version}
      - run: make .venv/installed
      - uses: actions/cache@v5
        id: mirror
        with: {path: resources/mirror, key: davis-and-raft-small}
      - if: steps.mirror.outputs.cache-hit != 'true'
        run: |
          for name in DAVIS-data.zip raft-small.pth; do
            .venv/bin/lrtl fetch --name "$name" --out "$LRTL_MIRROR/$name"
          done
      # Only root can mount small file systems and start Slurm.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run $ARGUMENTS
