"""Grouping components into a foreground: affinities and graph partitioning."""
