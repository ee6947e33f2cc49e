"""Let `python -m tests.benchmarks.NAME`, as earlier manuals have it, run `bench.NAME`."""

import bench

__path__.extend(bench.__path__)
