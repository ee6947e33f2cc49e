"""Find the foreground of the intervals of a shot in which the camera stands.

`stretches` finds those intervals. `choice` gives each one of three methods, which `step` applies:

- `arena` finds plain animals by their contrast with the empty scene, without flow or a network.
- `background` combines a background model with the motion masks.
- `network` applies the network for fixed cameras that a run has trained.
"""
