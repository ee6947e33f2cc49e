"""Scenes, settings and models that both the benchmarks and the tests use."""
