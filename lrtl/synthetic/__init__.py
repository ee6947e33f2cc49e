"""Synthetic scenes with exact masks, for the networks that are trained without real video."""
