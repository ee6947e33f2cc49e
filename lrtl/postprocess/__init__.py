"""Post-processing of foreground probabilities into masks and objects; see `chain.py`."""
