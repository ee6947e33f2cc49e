"""Tests of device placement. `python -m tests.device`, as earlier manuals have it, still works."""

import bench.device

__path__.extend(bench.device.__path__)
