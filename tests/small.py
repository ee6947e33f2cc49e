"""The small settings, which the tests share with the benchmarks."""

from bench.shared.small import LOSSES, NETWORK, SAMPLES, TRAINING, read_config

__all__ = ["LOSSES", "NETWORK", "SAMPLES", "TRAINING", "read_config"]
