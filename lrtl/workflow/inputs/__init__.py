"""The inputs, params and resources of the workflow's rules."""
