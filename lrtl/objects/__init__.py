"""Splitting a foreground into objects with ids that last; start at `linking.py`."""
