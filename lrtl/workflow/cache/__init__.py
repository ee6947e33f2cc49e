"""The cache: whether an output is current, and what becomes of one that is not."""
