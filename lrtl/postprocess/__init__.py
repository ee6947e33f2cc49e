"""Post-processing of foreground probabilities into masks; start at `chain.py`."""
