"""A model-based test of the workflow: whatever users did, a call ends like one in a fresh folder.

`actions` draws what users do, `project` does it and checks the promises, and `calls` runs the real
Snakefile and cache with the steps of `stand_ins`. `python -m tests.workflow.model` runs campaigns.
"""
