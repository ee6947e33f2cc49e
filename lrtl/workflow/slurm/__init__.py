"""Submitting jobs to a cluster, and following them on Slurm."""
