"""Appearance-based refinement (Xie et al. 2024), and OCLR, whose masks that paper refines.

`refiner.py` has the paper's selector and corrector, and `cue_refiner.py` a small pair for a CPU.
`layered.py` is OCLR. Each has a module for inference and a task for pretraining. Their scores are
in `lrtl.evaluate`, which alone reads ground truth.
"""
