"""Configs and stored data of earlier releases; see docs/upgrading.md."""
